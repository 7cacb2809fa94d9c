// SPDX-License-Identifier: BSD-3-Clause
// What a replica does in addition when its group is a shard.
#pragma once

#include "actors/origin.hpp"
#include "actors/state_machine.hpp"
#include "runtime/replica/catch_up_gap.hpp"
#include "runtime/replica/shard_load_meter.hpp"
#include "runtime/replica/shard_mover.hpp"
#include "runtime/replica/shard_sleep.hpp"
#include "runtime/replica/shard_splitter.hpp"

#include <optional>
#include <vector>

namespace quorate {

class lag_meter;
struct replica_view;

struct shard_replica_setup {
  shard_row row;
  epoch_id retired_below;  ///< see start_shard
  duration sleep_after{};
};

/// Holds the replica's assignment, and derives from it whom the replica talks to, whether it may copy, and whether it has work.
class shard_duties {
public:
  shard_duties(node_id self, const shard_replica_setup& setup, boot_id boot = {})
      : mover(self, boot), splitter(self), sleep(setup.sleep_after), gap(self),
        self_(self), assigned_{setup.row, {}, 0}, pruning_(setup.row->split_from() != 0) {}

  void assign(const shard_assignment& assigned) { assigned_ = assigned; }
  [[nodiscard]] const shard_assignment& assigned() const { return assigned_; }
  [[nodiscard]] std::vector<member> holders() const;

  /// Tracks the first copy of a new replica. It ends at the position that the other replicas had when it began, so the
  /// rate limit does not apply to later writes.
  void track_copy(bool member, log_index next, const peer_progress& peers);
  [[nodiscard]] bool copying() const { return copying_; }

  /// Whether the row is unfinished, or a reachable member is at another or an unknown position.
  [[nodiscard]] bool unsettled(const wire::Epoch& record, log_index next, const peer_progress& peers) const;
  [[nodiscard]] bool majority_unreachable(const wire::Epoch& record) const;
  /// Whether a clock of the machine must keep moving, as for a TTL. The result is cached by `next`.
  [[nodiscard]] bool clock_awaited(const state_machine& machine, const changing_state& state, log_index next);

  /// Does the part of the duties that needs the store: it notices the end of pruning, and flushes before a seal.
  /// \pre no batch is running
  void serve_store(const replica_view& group, time_point now);
  /// Whether the record has a step of a split that the reconciler has not been told of.
  [[nodiscard]] bool has_split_news(const wire::Epoch& record) const;

  /// Returns `now` if it differs from the progress that was last returned.
  [[nodiscard]] std::optional<shard_progress> changed(const shard_progress& now);
  /// Returns the replica's progress if the reconciler has to be told of it.
  [[nodiscard]] std::optional<shard_progress> take_progress(const replica_view& group, const lag_meter& lag,
                                                            bool has_cut_views = false);
  /// Whether the group's condition keeps all replicas awake. `is_watched`: the feed waits for a new state.
  [[nodiscard]] bool needs_peers(const replica_view& group, bool is_watched) const;
  /// The step of a move or a split that this replica has to propose now, if any.
  [[nodiscard]] std::optional<wire::Change> next_change(const replica_view& group, time_point now);

  shard_mover mover;
  shard_splitter splitter;
  shard_sleep sleep;
  catch_up_gap gap;
  shard_load_meter load;
  bool is_announcing =
      false;  ///< the group does not know this node's new program yet, so it has not caught up

private:
  node_id self_;
  shard_assignment assigned_;
  bool pruning_;  ///< never set again, since only `inherit` makes rows foreign
  bool copying_ = true;
  std::optional<log_index> copy_until_;
  std::optional<log_index> clocks_read_at_;
  bool clock_awaited_ = false;
  std::optional<shard_progress> reported_;
};

}  // namespace quorate
