// SPDX-License-Identifier: BSD-3-Clause
// What a node's pool service knows of one pool, singleton or partition, and how it reports that.
#pragma once

#include "runtime/framework/pools/pool_setup.hpp"
#include "runtime/messages/pools.pb.h"

#include <span>

namespace quorate {

struct hosted_pool {
  std::size_t index = 0;  ///< in pool_setup::pools
  const known_pool* known = nullptr;
  std::size_t unit = 0;  ///< its position in the service, which also names its lease
  std::size_t partition = 0;
  std::uint64_t term = 0;  ///< 0: no instance runs
  bool is_open = false;
  instance_counts counts = {};  ///< of the last term
  std::uint32_t load = 0;
  std::uint64_t completed = 0;
  std::uint64_t earlier_failures = 0;
  std::uint64_t terms = 0;
  std::size_t bytes = 0;           ///< of `load`
  std::uint32_t load_at_stop = 0;  ///< the calls that were open when the node began to stop, and still are
  std::uint32_t failed_calls_in_a_row = 0;             ///< the first partition counts for all
  time_point failed_at = long_ago;                     ///< of its last instance that has failed
  std::map<std::uint64_t, std::uint32_t> killed = {};  ///< instance_counts::killed by term
  bool has_other_node = false;
  std::optional<time_point> starting_since = {};  ///< see hosted_pool_figures::is_starting
  bool is_start_overdue = false;

  /// Whether so many instances are stuck in handlers that no further one starts.
  [[nodiscard]] bool is_stuck() const;
  [[nodiscard]] bool is_singleton() const { return known->is_singleton == true; }
  [[nodiscard]] bool has_lease() const { return is_singleton() || known->is_virtual; }

  /// What a router needs to send it calls.
  [[nodiscard]] pool_wire::Pool describe() const;
};

// These take a pool, a singleton, or all partitions of virtual actors.

[[nodiscard]] pool_wire::Pool summary_of(std::span<const hosted_pool> units);
[[nodiscard]] hosted_pool_figures figures_of(std::span<const hosted_pool> units);

}  // namespace quorate
