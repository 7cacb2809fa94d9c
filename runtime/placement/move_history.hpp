// SPDX-License-Identifier: BSD-3-Clause
// Remembers the recent moves that must keep the planner from acting again too soon.
#pragma once

#include "runtime/shards/shard_view.hpp"

namespace quorate {

/// Sizes and free space are estimates, and are a few seconds old. Acting on them alone, the planner could repeat a copy that
/// does not fit for ever, or take more replicas from a full node than necessary.
/// Durability: none. After a restart, a copy that did not fit may be tried early once more.
class move_history {
public:
  /// How long a shard is not copied again to a node that became full. It grows fourfold with each failure.
  static constexpr duration bar_min = std::chrono::seconds{5};
  static constexpr duration bar_max = std::chrono::minutes{30};
  /// For a full node to erase a replica that has moved away, and to report its new free space.
  static constexpr duration erasure_time = std::chrono::seconds{3};
  /// A copy has failed if it makes no progress for this long, while its destination has no room for the rest. A snapshot
  /// waits like that, instead of filling the disk.
  static constexpr duration stall_max = std::chrono::seconds{10};
  /// Reported sizes may be too small for this long: after a move, and after a burst of writes has filled a node.
  static constexpr duration sizes_settle_within = std::chrono::seconds{15};

  /// Call it whenever the map or the nodes' health changes.
  void observe(const shard_view& view, time_point now);
  /// Call it before each plan.
  void observe_copies(const shard_view& view, time_point now);

  /// The nodes that the group must not be copied to.
  [[nodiscard]] std::set<node_id> barred(group_id group) const;
  /// The shard's size before its last move, if that has just finished; otherwise 0.
  [[nodiscard]] std::uint64_t bytes_before_move(group_id group) const;
  /// Whether the node's excess may include replicas that have already left.
  [[nodiscard]] bool is_erasing(node_id node) const;
  /// Whether the node has only just become full. The other replicas may then still report sizes from before that.
  [[nodiscard]] bool has_just_filled(node_id node) const;
  /// Ends all that is due. Returns when the next one ends or a copy may fail, or time_point::max().
  time_point expire(time_point now);

private:
  struct failed_copy {
    duration bar{};
    time_point until{};
    bool barred = false;

    void fail(time_point now);
  };
  struct stalled_copy {
    std::uint64_t bytes = 0;  ///< copied so far
    time_point since{};
  };
  struct moved_shard {
    std::uint64_t bytes = 0;
    std::optional<time_point> settled_at;  ///< unset while it moves
  };
  struct full_node {
    std::size_t replicas = 0;
    std::optional<time_point> erasing_until;
    std::optional<time_point> new_until;
  };

  std::map<group_id, std::map<node_id, failed_copy>> failed_;
  std::map<std::pair<group_id, node_id>, stalled_copy> stalled_;
  std::map<group_id, moved_shard> moved_;
  std::map<node_id, full_node> full_;
};

}  // namespace quorate
