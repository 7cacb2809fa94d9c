// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/console_feed.hpp"

#include "actors/members.hpp"
#include "runtime/observe/shard_pages.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>

namespace quorate {

namespace {

constexpr std::chrono::seconds figures_fresh_for{5};

/// The role events that appear on the timeline, with their labels.
constexpr std::array<std::pair<std::string_view, std::string_view>, 10> shown_events{{
    {"peer_losses", "lost"},
    {"peer_returns", "back"},
    {"peer_restarts", "restart"},
    {"mencius_revocations", "revocation"},
    {"mencius_yields", "yield"},
    {"raft_elections", "election"},
    {"paxos_takeovers", "takeover"},
    {"snapshots_taken", "snapshot"},
    {"epochs_begun", "epoch"},
    {"quarantines", "quarantine"},
}};

}  // namespace

std::int64_t console_time() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

void show_event(console_board& console, std::string_view name, node_id about) {
  const auto shown =
      std::ranges::find(shown_events, name, &std::pair<std::string_view, std::string_view>::first);
  if (shown != shown_events.end())
    console.happened(console_time(), shown->second, about);
}

void show_audit_entry(console_board& console, const audit_entry& entry) {
  constexpr std::string_view shown[] = {"/access/", "/cluster/", "/balancer", "/log_level"};
  const auto path =
      std::string_view{entry.action}.substr(std::min(entry.action.find(' ') + 1, entry.action.size()));
  // A longer path is for the keyspace's data.
  const auto is_keyspace = path.starts_with("/keyspaces/") && std::ranges::count(path, '/') == 2;
  if (entry.outcome == "ok" && !entry.action.starts_with("GET") && !path.starts_with("/access/login") &&
      (is_keyspace ||
       std::ranges::any_of(shown, [&](std::string_view begin) { return path.starts_with(begin); })))
    console.happened(console_time(), "admin", {},
                     (entry.principal.empty() ? "somebody" : entry.principal) + ": " + entry.action);
}

void show_figures(console_board& console, const std::string& self, const wire::Figures& own,
                  const status_board::contents& board) {
  std::map<std::string, wire::Figures> all{{self, own}};
  for (const auto& [other, peer] : board.peers.peers)
    if (peer.figures && peer.figures_age < figures_fresh_for)
      all[name_of(other, board.members)] = *peer.figures;
  console.sample(console_time(), all);
}

std::string console_state(const console_board& console, std::uint64_t since, const page_facts& facts,
                          const status_board::contents& board, const std::vector<health_check>& health,
                          const wire::Figures& own, const measures_board::sums& measures) {
  const auto milliseconds = [](duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
  };
  const auto bad = std::ranges::find_if(health, [](const health_check& c) { return !c.fault.empty(); });
  nlohmann::ordered_json nodes = nlohmann::ordered_json::object();
  const auto add = [&](const std::string& name, node_id id, const wire::Figures& f, duration age) {
    const auto rtt = measures.find({"peer_rtt", id});
    nodes[name] = {{"age_ms", std::llround(milliseconds(age))},
                   {"writes", f.writes()},
                   {"p50_ms", f.p50_ms()},
                   {"p99_ms", f.p99_ms()},
                   {"refused", f.refused()},
                   {"gap_ms", f.gap_ms()},
                   {"sync_p99_ms", f.sync_p99_ms()},
                   {"cpu", f.processors()},
                   {"memory_bytes", f.memory_bytes()},
                   {"certificate_days", f.certificate_days()},
                   {"rtt_ms", rtt == measures.end() ? 0.0 : milliseconds(rtt->second.times.quantile(0.5))}};
  };
  add(facts.name, {}, own, duration{0});
  for (const auto& [other, peer] : board.peers.peers)
    if (peer.figures)
      add(name_of(other, board.members), other, *peer.figures, peer.figures_age);
  return R"({"now_ms":)" + std::to_string(console_time()) + R"(,"boot":)" + std::to_string(facts.boot.value) +
         R"(,"health":)" +
         nlohmann::ordered_json{{"ok", bad == health.end()},
                                {"reason", bad == health.end() ? "" : bad->fault}}
             .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) +
         R"(,"cluster":)" + cluster_page(facts, board) + R"(,"nodes":)" + nodes.dump() + R"(,"keyspaces":)" +
         placement_json(facts.shards).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "," +
         console.news(since) + "}";
}

}  // namespace quorate
