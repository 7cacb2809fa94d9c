// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/health_checks.hpp"

#include "runtime/messages/lag_errors.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/shards/membership_guard.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::chrono::seconds loop_silent_max{5};
constexpr std::chrono::seconds journal_sync_max{5};

std::string whole_seconds(duration time) {
  return std::to_string(std::chrono::floor<std::chrono::seconds>(time).count()) + " s";
}

health_check shards_not_ready(std::string why, bool shared = false) {
  return {"shards", std::move(why), errc::not_caught_up, shared};
}

std::string missing_data_warning(const shard_map& map) {
  const auto count = std::ranges::count_if(
      map.rows(), [](const auto& row) { return !row->dropping() && (row->lost() || row->upload() != 0); });
  if (count == 0)
    return {};
  return std::to_string(count) + (count == 1 ? " shard is" : " shards are") +
         " waiting to be restored or recovered; see quorate doctor.";
}

}  // namespace

std::vector<health_check> liveness_checks(const status_board::contents& board, duration heartbeat,
                                          std::chrono::steady_clock::time_point now) {
  const auto silent = now - board.peers_at;
  health_check loop{"node loop"};
  if (board.founded && board.peers_at.time_since_epoch().count() != 0 &&
      silent > std::max<duration>(loop_silent_max, 3 * heartbeat))
    loop.fault = "The node's event loop has been stalled for " + whole_seconds(silent) + ".";
  return {{"client loop"}, loop};
}

std::vector<health_check> readiness_checks(const status_board::contents& board,
                                           const readiness_facts& facts) {
  std::vector<health_check> out;
  out.push_back({"running"});
  if (facts.stopping)
    out.back() = {"running", "This node is stopping.", errc::shutting_down};
  if (facts.certificate)
    out.push_back(*facts.certificate);
  out.push_back({"cluster"});
  if (const auto health = health_of(board, facts.self); !health.ok)
    out.back() = {"cluster", health.reason, health.why, health.why == errc::disk_full};
  out.push_back({"log"});
  const auto is_lagging = board.replica.lag.pace == member_pace::lagging;
  // A few large batches can take minutes to replace, and no read is answered meanwhile.
  if (board.sync.snapshot.active)
    out.back() = {"log", "This node is receiving a snapshot.", errc::not_caught_up};
  else if (board.founded && board.replica.epoch == nullptr)
    out.back() = {"log", "This node's replica is starting.", errc::not_caught_up};
  else if (board.replica.stalled_for.count() > 0)
    out.back() = {"log",
                  "This node is stalled: it has been executing one batch for " +
                      whole_seconds(board.replica.stalled_for) + ".",
                  errc::not_caught_up};
  else if ((is_lagging || board.replica.catching_up) && board.peers.disk >= disk_level::full)
    out.back() = {"log", "This node is behind, and its free disk space is below the reserve.",
                  errc::disk_full};
  else if (is_lagging)
    out.back() = {"log",
                  "This node is lagging by " + lag_errors::seconds_text(board.replica.lag.lag) +
                      "; check its disk and CPU.",
                  errc::not_caught_up};
  else if (board.replica.catching_up)
    out.back() = {"log", "This node is catching up after its start.", errc::not_caught_up};
  else if (board.replica.epoch && !board.replica.member && is_joining(*board.replica.epoch, facts.self))
    out.back() = {"log", "This node is joining and has no vote yet.", errc::not_caught_up};
  out.push_back({"disk"});
  const auto hangs = facts.journal_syncing_for > journal_sync_max;
  if (board.peers.disk >= disk_level::full)
    out.back() = {"disk", "This node's free disk space is below the reserve.", errc::disk_full,
                  !board.peers.takes_writes && !hangs};
  else if (hangs)
    out.back() = {"disk",
                  "The journal has waited for the disk for " + whole_seconds(facts.journal_syncing_for) + ".",
                  errc::not_caught_up};
  return out;
}

bool completes_start(const std::vector<health_check>& checks) {
  return std::ranges::none_of(checks, [](const health_check& one) {
    return !one.fault.empty() && (one.name == "log" || (one.name == "cluster" && !one.shared));
  });
}

health_check shard_readiness(const shard_view* view, node_id self) {
  return shard_probe{}.check(view, self);
}

health_check shard_probe::check(const shard_view* view, node_id self) {
  // A new node replays the log from before its admission, and perhaps from before the first keyspace.
  if (view == nullptr || !nodes_in(*view->record).contains(self))
    return shards_not_ready("This node has not caught up with the shard map.");
  // Until then, the majority may need every other voter.
  if (is_joining(*view->record, self))
    return shards_not_ready("This node is joining and has no vote yet.");
  auto out = check_replicas(*view, self);
  out.warning = missing_data_warning(*view->map);
  return out;
}

health_check shard_probe::check_replicas(const shard_view& view, node_id self) {
  // The first keyspace can put all running nodes into this state for a moment.
  if (!view.map->keyspaces().empty() &&
      (nodes_in(*view.record).at(self)->zone().empty() || !view.reports.contains(self)))
    return shards_not_ready("This node does not know yet which shard replicas it should hold.",
                            has_caught_up_);
  const auto awaited = replicas_awaited(view, self, awaited_by::readiness);
  // A node that has not reached the others yet awaits nothing, because no shard seems to have a majority.
  if (view.majority && awaited.count == awaited.stopped)
    has_caught_up_ = true;
  if (awaited.count == 0)
    return {"shards"};
  return shards_not_ready("This node has not caught up on " + std::to_string(awaited.count) +
                              (awaited.count == 1 ? " shard replica" : " shard replicas") +
                              "; see quorate keyspace show.",
                          has_caught_up_ && most_holders_are_impaired(view));
}

}  // namespace quorate
