// SPDX-License-Identifier: BSD-3-Clause
// What a running node says about itself: metrics, health, the console.
#include "actors/members.hpp"
#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/command_line.hpp"
#include "runtime/edges/http/http_access.hpp"
#include "runtime/log/logging.hpp"
#include "runtime/observe/metrics_page.hpp"
#include "runtime/replica/machine_view.hpp"
#include "runtime/running_node.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <cstdio>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr auto loop_silent_max = 5s;
constexpr auto sync_max = 5s;
constexpr std::uint64_t behind_max = 10'000;  ///< batches
constexpr auto figures_fresh = 5s;
constexpr std::array<std::string_view, 5> level_names{"trace", "debug", "info", "warning", "error"};

std::int64_t now_ms() {
  return static_cast<std::int64_t>(wall_clock_ms());
}

double milliseconds(duration time) {
  return std::chrono::duration<double, std::milli>(time).count();
}

/// Events of roles that belong on a time line, and what that calls them.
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

std::uint64_t acknowledged_in(const std::map<errc, std::uint64_t>& outcomes) {
  const auto found = outcomes.find(errc::ok);
  return found == outcomes.end() ? 0 : found->second;
}

/// Probes do not verify certificates, so they would not notice that all other clients fail.
health_check certificate_check(const tls_watch& certificates) {
  const auto now = std::time(nullptr);
  for (const auto& one : certificates.expiries())
    if (one.ends <= now && one.role != certificate_role::users_ca) {
      auto sentence = one.warning(now) + ".";
      sentence.front() = static_cast<char>(std::toupper(sentence.front()));
      return {"certificate", std::move(sentence), errc::not_caught_up};
    }
  return {"certificate"};
}

}  // namespace

std::shared_ptr<measures_board> running_node::make_measures(std::shared_ptr<console_board> console) {
  return std::make_shared<measures_board>(
      [console = std::move(console)](std::string_view name, node_id about) {
        const auto shown =
            std::ranges::find(shown_events, name, &std::pair<std::string_view, std::string_view>::first);
        if (shown != shown_events.end())
          console->happened(now_ms(), shown->second, about);
      });
}

void running_node::show(const audit_entry& entry) const {
  constexpr std::string_view shown[] = {"/access/", "/cluster/", "/balancer", "/log_level"};
  const auto path =
      std::string_view{entry.action}.substr(std::min(entry.action.find(' ') + 1, entry.action.size()));
  if (entry.outcome == "ok" && !entry.action.starts_with("GET") && !path.starts_with("/access/login") &&
      std::ranges::any_of(shown, [&](std::string_view begin) { return path.starts_with(begin); }))
    console->happened(now_ms(), "admin", {},
                      (entry.principal.empty() ? "somebody" : entry.principal) + ": " + entry.action);
}

std::vector<health_check> running_node::checks(bool alive) const {
  return checks(alive, node->figures());
}

std::vector<health_check> running_node::checks(bool alive, const status_board::contents& board) const {
  if (alive) {
    const auto silent = std::chrono::steady_clock::now() - board.peers_at;
    const auto most = std::max<duration>(loop_silent_max, 3 * spec.timeouts.heartbeat);
    health_check loop{"node loop"};
    if (board.founded && board.peers_at.time_since_epoch().count() != 0 && silent > most)
      loop.fault = "The node's event loop has been stalled for " +
                   std::to_string(std::chrono::floor<std::chrono::seconds>(silent).count()) + " s.";
    return {{"client loop"}, loop};
  }
  std::vector<health_check> out;
  out.push_back({"running"});
  if (stopping)
    out.back() = {"running", "This node is stopping.", errc::shutting_down};
  if (certificates)
    out.push_back(certificate_check(*certificates));
  out.push_back({"cluster"});
  if (const auto health = health_of(board, self.id); !health.ok)
    out.back() = {"cluster", health.reason, health.why};
  std::uint64_t newest = 0;
  for (const auto& [other, next] : board.replica.others)
    newest = std::max(newest, next);
  out.push_back({"log"});
  if (newest > board.replica.next + behind_max)
    out.back() = {
        "log", "This node is " + std::to_string(newest - board.replica.next) + " batches behind the others.",
        errc::not_caught_up};
  out.push_back({"disk"});
  if (board.peers.disk >= disk_level::full)
    out.back() = {"disk", "This node's free disk space is below the reserve.", errc::disk_full};
  else if (journal->syncing_for() > sync_max)
    out.back() = {
        "disk",
        "The journal has waited for the disk for " +
            std::to_string(std::chrono::floor<std::chrono::seconds>(journal->syncing_for()).count()) + " s.",
        errc::not_caught_up};
  return out;
}

std::string running_node::metrics() const {
  metric_facts f;
  f.page = facts();
  f.board = node->figures();
  f.version = version;
  f.ready =
      std::ranges::all_of(checks(false, f.board), [](const health_check& c) { return c.fault.empty(); });
  f.http = http->traffic();
  f.client_commands = client_commands->get();
  f.measures = measures->get();
  f.journal_syncs = journal->syncs();
  f.journal_written = journal->written_bytes();
  f.state_flushes = state->flush_times();
  f.state = state->figures();
  for (const auto& [other, link] : links->others())
    f.peer_bytes[other] = accounts->bytes(other);
  for (const auto& one : certificates ? certificates->expiries() : std::vector<certificate_expiry>{}) {
    const auto end = static_cast<double>(one.ends);
    if (one.role == certificate_role::own) {
      f.certificate_end = end;
    } else {
      auto& first = f.authority_ends.try_emplace(std::string{one.label()}, end).first->second;
      first = std::min(first, end);
    }
  }
  const auto lines = logged_lines();
  for (std::size_t i = 0; i < lines.size(); ++i)
    f.log_lines[std::string{level_names[i]}] = lines[i];
  if (f.board.founded)
    f.machine = machine->figures(machine_view{state->recent_view()});
  f.process = read_process_figures();
  return metrics_page(f);
}

void running_node::sample(const http_traffic& now) {
  refresh_log_levels();
  node->set_trace(log_enabled(severity::trace));
  const auto at = std::chrono::steady_clock::now();
  const auto seconds = std::chrono::duration<double>(at - last.at).count();
  const auto is_first = last.at.time_since_epoch().count() == 0;
  const auto process = read_process_figures(false);
  const auto syncs = journal->syncs();
  const auto acknowledged = acknowledged_in(now.commands) + acknowledged_in(client_commands->get());
  if (!is_first) {
    const auto rate = [&](double more) { return static_cast<float>(more / seconds); };
    const auto took = now.writes.since(last.writes);
    auto& f = last.own;
    f.set_writes(rate(static_cast<double>(acknowledged - last.acknowledged)));
    f.set_p50_ms(static_cast<float>(milliseconds(took.quantile(0.5))));
    f.set_p99_ms(static_cast<float>(milliseconds(took.quantile(0.99))));
    f.set_refused(rate(static_cast<double>(now.refused - last.refused)));
    f.set_gap_ms(static_cast<float>(milliseconds(now.longest_gap)));
    f.set_sync_p99_ms(static_cast<float>(milliseconds(syncs.since(last.syncs).quantile(0.99))));
    f.set_processors(rate(process.cpu_seconds - last.cpu_seconds));
    f.set_memory_bytes(process.resident_bytes);
    f.set_certificate_days(
        certificates ? static_cast<std::int32_t>(
                           std::chrono::floor<std::chrono::days>(std::max(certificates->left(), 0s)).count())
                     : -1);
    node->tell_figures(f);
    std::map<std::string, wire::Figures> all{{self.name, f}};
    const auto board = node->figures();
    for (const auto& [other, peer] : board.peers.peers)
      if (peer.figures && peer.figures_age < figures_fresh)
        all[name_of(other, board.members)] = *peer.figures;
    console->sample(now_ms(), all);
  }
  last.at = at;
  last.writes = now.writes;
  last.syncs = syncs;
  last.acknowledged = acknowledged;
  last.refused = now.refused;
  last.cpu_seconds = process.cpu_seconds;
}

std::string running_node::console_state(std::uint64_t since) const {
  const auto board = node->figures();
  const auto health = checks(false, board);
  const auto bad = std::ranges::find_if(health, [](const health_check& c) { return !c.fault.empty(); });
  nlohmann::ordered_json nodes = nlohmann::ordered_json::object();
  const auto rtts = measures->get();
  const auto add = [&](const std::string& name, node_id id, const wire::Figures& f, duration age) {
    const auto rtt = rtts.find({"peer_rtt", id});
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
                   {"rtt_ms", rtt == rtts.end() ? 0.0 : milliseconds(rtt->second.times.quantile(0.5))}};
  };
  add(self.name, {}, last.own, duration{0});
  for (const auto& [other, peer] : board.peers.peers)
    if (peer.figures)
      add(name_of(other, board.members), other, *peer.figures, peer.figures_age);
  return R"({"now_ms":)" + std::to_string(now_ms()) + R"(,"boot":)" + std::to_string(disk->boot().value) +
         R"(,"health":)" +
         nlohmann::ordered_json{{"ok", bad == health.end()},
                                {"reason", bad == health.end() ? "" : bad->fault}}
             .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) +
         R"(,"cluster":)" + cluster_page(facts(), board) + R"(,"nodes":)" + nodes.dump() + "," +
         console->news(since) + "}";
}

namespace {

/// By how much the wall clock is ahead of the one that is measured by.
std::chrono::nanoseconds wall_ahead() {
  return std::chrono::system_clock::now().time_since_epoch() - account_now();
}

}  // namespace

void running_node::keep(std::vector<span> spans) const {
  traces->add(spans);
  if (collector)
    collector->add(std::move(spans));
}

void running_node::add_votes(const std::vector<traced_batch>& what) const {
  std::vector<span> out;
  const auto members = node->figures().members;
  for (const auto& one : what)
    if (auto vote =
            vote_span(one, name_of(one.from, members), stages->find(one.batch), self.name, wall_ahead()))
      out.push_back(std::move(*vote));
  if (!out.empty())
    keep(std::move(out));
}

void running_node::reported(const request_report& what) {
  const auto batch = stages->find(what.node.batch);
  const auto parts = stages_of(what, batch);
  if (!what.trace.empty()) {
    const auto owns_votes = traces->claim_votes(what);
    keep(spans_of(what, parts, self.name, wall_ahead(), owns_votes));
    if (owns_votes)
      node->tell_traced({what.trace, what.node.batch, self.id});
  }
  if (!what.slow)
    return;
  constexpr std::uint64_t lines_a_second = 10;
  const auto now = std::chrono::steady_clock::now();
  if (now - last.slow_since >= 1s) {
    if (last.slow > lines_a_second)
      log(severity::warning, "gateway",
          "slow: " + std::to_string(last.slow - lines_a_second) + " more requests in that second");
    last.slow_since = now;
    last.slow = 0;
  }
  if (++last.slow > lines_a_second)
    return;
  const auto text = [](duration time) {
    char digits[32];
    std::snprintf(digits, sizeof digits, "%.1f", milliseconds(time));
    return std::string{digits};
  };
  auto line = "slow: " + text(what.ended - what.began) + " ms " + what.page +
              (what.who.empty() ? "" : " by " + what.who) + ": read " + text(what.read);
  for (const auto& [name, took] : parts)
    line += ", " + std::string{name} + " " + text(took);
  if (batch) {
    const auto from = (*batch)[static_cast<std::size_t>(batch_stage::proposed)];
    const auto to = (*batch)[static_cast<std::size_t>(batch_stage::delivered)];
    if (const auto whom = stages->awaited(from, to))
      line += "; waited for " + name_of(*whom, node->figures().members);
  }
  if (!what.trace.empty())
    line += "; trace " + what.trace;
  log(severity::warning, "gateway", line);
}

void running_node::hear() {
  hear_log([to = console](severity level, const std::string& line) {
    to->logged(now_ms(), level_names[static_cast<std::size_t>(level)], line);
  });
}

namespace {

/// The first words of lines.
std::vector<std::string> log_areas() {
  std::vector<std::string> out{"transport"};
  for (auto role = role_kind::node; role <= role_kind::timekeeper;
       role = static_cast<role_kind>(static_cast<std::uint8_t>(role) + 1))
    out.emplace_back(to_string(role));
  std::ranges::sort(out);
  return out;
}

}  // namespace

status running_node::set_log(const log_request& wanted) {
  const auto level = log_level_of(spelling::folded(wanted.level));
  if (!level)
    return failure{errc::bad_config,
                   "The field \"level\" must be one of trace, debug, info, warn, error, off."};
  const auto areas = log_areas();
  if (!wanted.area.empty() && std::ranges::find(areas, wanted.area) == areas.end())
    return failure{errc::bad_config,
                   "Unknown log area \"" + wanted.area + "\"; known: " + listed(areas) + "."};
  set_log_level(*level, wanted.area, std::chrono::seconds{wanted.for_s});
  node->set_trace(log_enabled(severity::trace));
  return std::nullopt;
}

}  // namespace quorate
