// SPDX-License-Identifier: BSD-3-Clause
// Raises the cluster's feature level once all nodes have supported it for long enough.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/members/level_schedule.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/storage/job_thread.hpp"

#include <expected>

namespace quorate {

/// Reads QUORATE_LEVEL_DELAY, by default 24 hours. Returns nothing for "never". It is no config key, because 0.6.0 would refuse the file.
[[nodiscard]] std::expected<std::optional<duration>, failure> read_level_delay();

/// This node's part in level_schedule.hpp.
/// Durability: the time at which it first saw the support of all nodes is saved, so a restart does not begin the delay again.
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

  parts node_;
  std::uint32_t supported_ = 0;  ///< by all nodes, ever since `since_ms_`
  std::uint64_t since_ms_ = 0;
  std::uint32_t announced_ = 0;
  std::optional<job_thread::job> job_;
};

}  // namespace quorate
