// SPDX-License-Identifier: BSD-3-Clause
// A router's queues, and the one that a call belongs to.
#pragma once

#include "runtime/framework/pools/pool_queue.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <variant>

namespace quorate {

/// By a pool's name, or a partition's.
using pool_queues = std::map<std::string, pool_queue, std::less<>>;

/// A pool or singleton has one queue, and virtual actors have one for each partition. While a release changes the kind, a name has both.
/// Invariant: no queue is erased, because its rounds must go on.
class pool_directory {
public:
  /// `shared` outlives the directory.
  explicit pool_directory(const pool_setup& shared);

  /// Adds the queues for a name that a node lists, unless they exist.
  void add(const std::string& listed_name, const known_pool* own = nullptr);
  /// `level` is the cluster's feature level.
  [[nodiscard]] std::variant<pool_queue*, failure> find(const actor_envelope& call, bool is_broadcast,
                                                        std::uint32_t level);
  /// By pool. One runs nowhere once it has been watched for `suspect_after` without an instance.
  [[nodiscard]] std::map<std::string, routed_pool_figures> figures(time_point now,
                                                                   duration suspect_after) const;

  pool_queues queues;

private:
  /// Returns null unless the calls of this name go to virtual actors.
  [[nodiscard]] const std::vector<pool_queue*>* partitions_of(std::string_view name,
                                                              const pool_queue* plain) const;

  const pool_setup& shared_;
  std::map<std::string, std::vector<pool_queue*>, std::less<>> partitions_;
};

}  // namespace quorate
