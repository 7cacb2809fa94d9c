// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/console_feed.hpp"

#include "actors/members.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/observe/shard_pages.hpp"
#include "runtime/shards/map_identity.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <format>
#include <set>
#include <utility>

namespace quorate {

namespace {

constexpr std::chrono::seconds figures_fresh_for{5};
constexpr int transfers_max = 8;
/// With more peers than this, a sample has one entry for all non-voting nodes.
constexpr std::size_t sampled_peers_max = 16;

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

/// The names of voting and non-voting nodes. A node that is replacing another of its name is "NAME/DISK".
class node_labels {
public:
  explicit node_labels(const status_board::contents& board) {
    std::set<std::string_view> taken;
    for (const auto& one : board.members) {
      labels_[one.id] = one.name;
      taken.insert(one.name);
    }
    if (const auto* record = board.replica.epoch.get())
      for (const auto& observer : record->observers()) {
        const auto& node = observer.node();
        labels_.try_emplace(node_id{node.id()}, taken.insert(node.name()).second
                                                    ? node.name()
                                                    : node.name() + "/" + hexadecimal(node.disk()));
      }
  }

  [[nodiscard]] bool knows(node_id node) const { return labels_.contains(node); }
  [[nodiscard]] std::string of(node_id node) const {
    return knows(node) ? labels_.at(node) : name_of(node, {});
  }

private:
  std::map<node_id, std::string> labels_;
};

void add_traffic(wire::Figures& sum, const wire::Figures& one) {
  sum.set_writes(sum.writes() + one.writes());
  sum.set_reads(sum.reads() + one.reads());
  sum.set_etcd_requests(sum.etcd_requests() + one.etcd_requests());
  sum.set_refused(sum.refused() + one.refused());
  sum.set_p50_ms(std::max(sum.p50_ms(), one.p50_ms()));
  sum.set_p99_ms(std::max(sum.p99_ms(), one.p99_ms()));
  sum.set_gap_ms(std::max(sum.gap_ms(), one.gap_ms()));
}

nlohmann::ordered_json transfers_json(const wire::Figures& figures, const node_labels& labels,
                                      const shard_view* view) {
  auto out = nlohmann::ordered_json::array();
  for (const auto& one : figures.transfers()) {
    nlohmann::ordered_json entry{{"from", one.source() == 0 ? "" : labels.of(node_id{one.source()})},
                                 {"done_bytes", one.done_bytes()},
                                 {"total_bytes", one.total_bytes()},
                                 {"missing_bytes", one.missing_bytes()}};
    if (one.has_left_s())
      entry["remaining_s"] = one.left_s();
    if (one.group() != 0) {
      const auto row = view != nullptr ? view->map->find(group_id{one.group()}) : nullptr;
      if (!row)
        continue;
      entry["keyspace"] = row->keyspace();
      entry["shard"] = row->shard();
    }
    out.push_back(std::move(entry));
  }
  return out;
}

void add_node_details(nlohmann::ordered_json& entry, const wire::Figures& figures) {
  // A node without a report has none of these, which is not the same as zero.
  if (figures.version().empty())
    return;
  entry["version"] = figures.version();
  entry["uptime_s"] = figures.uptime_s();
  entry["disk_bytes"] = figures.disk_bytes();
  entry["free_bytes"] = figures.free_bytes();
  entry["data_bytes"] = figures.data_bytes();
  entry["reads"] = figures.reads();
  entry["etcd_requests"] = figures.etcd_requests();
  entry["watches"] = figures.watches();
  entry["applied"] = figures.applied();
}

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
  const auto depth = std::ranges::count(path, '/');
  const auto is_keyspace =
      path.starts_with("/keyspaces/") && (depth == 2 || (depth == 3 && path.ends_with("/split")));
  if (entry.outcome == "ok" && !entry.action.starts_with("GET") && !path.starts_with("/access/login") &&
      (is_keyspace ||
       std::ranges::any_of(shown, [&](std::string_view begin) { return path.starts_with(begin); })))
    console.happened(console_time(), "admin", {},
                     (entry.principal.empty() ? "an anonymous client" : entry.principal) + ": " +
                         entry.action);
}

void show_splits(console_board& console, const shard_map& map,
                 std::map<std::uint64_t, std::uint32_t>& known) {
  const auto before = std::exchange(known, {});
  for (const auto& [name, entry] : map.keyspaces()) {
    const auto id = identity_of(entry.settings);
    const auto shards = known[id] = entry.settings.shards();
    if (const auto earlier = before.find(id); earlier != before.end() && earlier->second < shards)
      console.happened(
          console_time(), "split", {},
          std::format("the keyspace {} was split from {} into {} shards", name, earlier->second, shards));
  }
}

void show_figures(console_board& console, const std::string& self, const wire::Figures& own,
                  const status_board::contents& board) {
  std::map<std::string, wire::Figures> all{{self, own}};
  const node_labels labels{board};
  const auto many = board.peers.peers.size() > sampled_peers_max;
  for (const auto& [other, peer] : board.peers.peers) {
    if (!peer.reachable || !peer.figures || peer.figures_age >= figures_fresh_for)
      continue;
    const auto is_summed = many && std::ranges::count(board.members, other, &member::id) == 0;
    add_traffic(all[is_summed ? "non-voting nodes" : labels.of(other)], *peer.figures);
  }
  console.sample(console_time(), all);
}

void add_transfers(wire::Figures& own, const sync_stats& of_group_0, const shard_board::contents& shards) {
  const auto add = [&](group_id group, const sync_stats& stats, bool snapshots) {
    const auto& progress = stats.snapshot;
    if (progress.active != snapshots || (!snapshots && stats.source == node_id{}) ||
        own.transfers_size() >= transfers_max)
      return;
    auto& out = *own.add_transfers();
    out.set_group(group.value);
    out.set_source(stats.source.value);
    if (!snapshots)
      return;
    out.set_done_bytes(progress.done_bytes);
    out.set_total_bytes(progress.total_bytes);
    out.set_missing_bytes(progress.missing_bytes);
    if (progress.left)
      out.set_left_s(static_cast<std::uint32_t>(progress.left->count()));
  };
  for (const auto snapshots : {true, false}) {
    add(group_id{}, of_group_0, snapshots);
    for (const auto& [group, local] : shards.replicas)
      add(group, local.sync, snapshots);
  }
}

std::string console_state(const console_board& console, std::uint64_t since, const page_facts& facts,
                          const status_board::contents& board, const std::vector<health_check>& health,
                          const wire::Figures& own, const measures_board::sums& measures,
                          const std::vector<std::pair<std::string, double>>& machine_figures) {
  const auto milliseconds = [](duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
  };
  const auto bad = std::ranges::find_if(health, [](const health_check& c) { return !c.fault.empty(); });
  nlohmann::ordered_json nodes = nlohmann::ordered_json::object();
  const node_labels labels{board};
  const auto add = [&](const std::string& name, node_id id, const wire::Figures& f, duration age) {
    const auto rtt = measures.find({"peer_rtt", id});
    auto& entry = nodes[name];
    entry = {{"age_ms", std::llround(milliseconds(age))},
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
    add_node_details(entry, f);
    if (f.transfers_size() > 0)
      entry["transfers"] = transfers_json(f, labels, facts.shards.view.get());
  };
  for (const auto& [other, peer] : board.peers.peers)
    if (peer.figures)
      add(labels.of(other), other, *peer.figures, peer.figures_age);
  add(labels.knows(facts.self) ? labels.of(facts.self) : facts.name, {}, own, duration{0});
  auto store = nlohmann::ordered_json::object();
  for (const auto& [name, value] : machine_figures)
    if (name == "kv_keys" || name == "kv_leases" || name == "kv_live_bytes")
      store[name.substr(3)] = value;
  return R"({"now_ms":)" + std::to_string(console_time()) + R"(,"boot":)" + std::to_string(facts.boot.value) +
         R"(,"health":)" +
         nlohmann::ordered_json{{"ok", bad == health.end()},
                                {"reason", bad == health.end() ? "" : bad->fault}}
             .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) +
         R"(,"cluster":)" + cluster_page(facts, board) + R"(,"nodes":)" +
         nodes.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + R"(,"store":)" +
         store.dump() + R"(,"keyspaces":)" +
         placement_json(facts.shards).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "," +
         (facts.has_pools ? R"("has_pools":true,)" : "") + console.news(since) + "}";
}

}  // namespace quorate
