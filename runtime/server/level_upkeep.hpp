// SPDX-License-Identifier: BSD-3-Clause
// Raises the cluster's feature level once all nodes have supported it for long enough.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/members/level_schedule.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/storage/job_thread.hpp"

#include <expected>

namespace quorate {

/// Reads QUORATE_LEVEL_DELAY, by default 24 hours. Returns nothing for "never". It is no config key, because 0.6.0 would refuse the file.
[[nodiscard]] std::expected<std::optional<duration>, failure> read_level_delay();

/// This node's part in level_schedule.hpp. The delay begins again whenever a worker that cannot use task queues holds a lease.
/// Durability: the time at which it first saw the support of all nodes is saved, so a restart does not begin the delay again.
/// So is, to the minute, the time at which it last saw such a worker.
class level_upkeep {
public:
  /// The references must outlive the object.
  struct parts {
    node_host& host;
    admin_backend& admin;
    node_monitor& monitor;
    node_logger& log;
    node_id self;
    std::optional<duration> delay;
    std::function<std::uint64_t()> now_ms;  ///< since 1970
  };

  level_upkeep(parts node, const journal& saved, std::shared_ptr<job_thread> thread);

private:
  [[nodiscard]] duration advance();
  /// Returns this node's report. `next` is the level that all nodes support.
  [[nodiscard]] std::uint32_t own_wait_s(std::uint32_t present, std::uint32_t next);
  /// Updates `outdated_ms_`. Returns the obstacle of the outlook if such a worker still runs, or else an empty text.
  [[nodiscard]] std::string watch_outdated_workers();
  /// Returns how long the level must stay because such a worker has run, or may be about to renew its lease.
  [[nodiscard]] duration wait_for_workers(std::uint64_t now_ms) const;
  void save_times();

  parts node_;
  std::uint32_t supported_ = 0;  ///< by all nodes, ever since `since_ms_`
  std::uint64_t since_ms_ = 0;
  outdated_workers::sightings sightings_;
  std::uint64_t outdated_ms_ = 0;  ///< the last of them, by this node's clock; 0: there was none
  std::uint64_t saved_outdated_ms_ = 0;
  std::optional<std::chrono::steady_clock::time_point> serves_since_;  ///< with a majority, and caught up
  std::uint32_t announced_ = 0;
  std::optional<job_thread::job> job_;
};

}  // namespace quorate
