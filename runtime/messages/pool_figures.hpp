// SPDX-License-Identifier: BSD-3-Clause
// What a node's metrics show of its pools.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"

#include <map>
#include <string>

namespace quorate {

/// Of the calls that entered the cluster at this node. The counts begin at its start.
struct routed_pool_figures {
  std::uint64_t waiting = 0;  ///< for a node with room
  std::uint64_t open = 0;     ///< sent to a node
  std::uint64_t repeats = 0;  ///< of idempotent calls
  std::map<errc, std::uint64_t> results;
  duration time{};            ///< the sum over `results`
  bool runs_nowhere = false;  ///< known only while this node's first instance keeps failing to start
};

/// Of this node's instances.
struct hosted_pool_figures {
  bool is_singleton = false;
  std::uint64_t instances = 0;  ///< that should run; 0 without a singleton's lease
  std::uint64_t running = 0;
  std::uint64_t capacity = 0;  ///< the calls that those can have open
  std::uint64_t load = 0;      ///< calls that are queued or running
  std::uint64_t completed = 0;
  std::uint64_t restarts = 0;
  std::uint64_t leases = 0;  ///< acquired
  bool is_starting =
      false;  ///< no instance has run yet: of a pool since the node's start, of a singleton under this lease
  bool has_failed_to_start = false;
  bool is_start_overdue = false;  ///< it has been starting for `handler_timeout`
  // Of virtual actors, whose `instances` and `running` count partitions:
  bool is_virtual = false;
  std::uint64_t keys = 0;        ///< with a running instance
  std::uint64_t partitions = 0;  ///< a bit for each that takes calls
};

/// By the pools' names.
struct pool_figures {
  std::map<std::string, routed_pool_figures> routed;
  std::map<std::string, hosted_pool_figures> hosted;
};

}  // namespace quorate
