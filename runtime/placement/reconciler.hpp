// SPDX-License-Identifier: BSD-3-Clause
// Makes a node's shard replicas match the shard map.
#pragma once

#include "actors/ensure.hpp"
#include "actors/journal.hpp"
#include "actors/outbox.hpp"
#include "runtime/placement/reconciler.pb.h"
#include "runtime/placement/replica_pause.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_view.hpp"

#include <map>
#include <optional>

namespace quorate {

struct reconciler_setup {
  node_id self;
  std::uint64_t move_bytes = 0;  ///< see shard_settings
  disk_measured disk = {};       ///< at the start
  duration keep_parents_for{};   ///< see shard_settings
};

/// Starts a replica for each row that lists this node as a holder, and erases it when the row no longer does. It also
/// distributes the `shard_view`, decides which replicas may copy and which must pause, and reports finished plans to group 0.
/// Invariants: it never acts on an older map than one it has acted on, although group 0 can step back in a crash; a group is
/// not started again while it is being erased; at most `copies_max` replicas copy; a child is cloned only
/// from a parent that has executed its seal here, and never once it has run here; a parent that the map still lists is erased only
/// once this node has the state of all its descendants here.
/// Durability: an assignment is saved before its group starts or learns of it, and a tombstone before anything is erased. A
/// boot starts from these rows alone, so shards run while group 0 is down.
/// Source: docs/internals/reconfiguration.md.
class reconciler {
public:
  using out = outbox<start_shard, erase_shard, shard_assignment, shard_reports, shard_peers, router_view,
                     service_view, planner_view, node_view, coordinator_view, own_replicas>;
  using handles = messages<cluster_changed, health_changed, shard_progress, shard_erased, disk_measured>;
  static constexpr role_kind kind = role_kind::reconciler;
  static constexpr std::size_t copies_max = 2;
  static constexpr std::size_t seals_max = 2;

  explicit reconciler(reconciler_setup setup) : setup_(std::move(setup)) {}

  void recover(const journal_view& saved);
  void start(out& o);
  void on(node_id from, const cluster_changed& msg, out& o);
  void on(node_id from, const health_changed& msg, out& o);
  void on(node_id from, const shard_progress& msg, out& o);
  void on(node_id from, const shard_erased& msg, out& o);
  void on(node_id from, const disk_measured& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<reconciler>;

  struct holding {
    shards::Assignment saved;                ///< without its row
    shard_row row;                           ///< null unless it is running
    std::optional<shard_progress> progress;  ///< unset until the replica has started
    std::optional<shard_assignment> told;    ///< last sent to the replica
    bool may_copy = false;
    replica_pause pause = {};
    bool launched = false;  ///< `start_shard` has been sent; until then a child waits for its parent
    bool may_seal = false;
    std::optional<time_point> superseded_since = std::nullopt;  ///< a parent whose descendants all run here
    bool erased_early = false;  ///< the tombstone of a parent that the map still lists
  };

  [[nodiscard]] bool map_is_current() const;
  void follow_map(out& o);
  void hold(const shard_row& row, out& o);
  void release(group_id group, holding& held, out& o);
  void erase_replica(group_id group, holding& held, bool set_aside, std::uint64_t retired_below, out& o);
  void save(group_id group, const holding& held, out& o);
  void save_floor(out& o);
  /// The parent's replica on this node, if this child is still to be cloned from it.
  [[nodiscard]] const holding* source_of(const holding& child) const;
  /// Whether a child of a lost history waits in vain: the map does not know it, and its parent is gone or has other children.
  [[nodiscard]] bool is_abandoned(const holding& child) const;
  /// Whether the child's parent is not sealed here yet, but may still be.
  [[nodiscard]] bool awaits_seal(const holding& child) const;
  /// Starts the replicas that are not running, except for children that await a seal.
  void launch_replicas(out& o);
  /// Whether this is a succeeded parent that this node does not need for itself.
  [[nodiscard]] bool is_superseded(const holding& held) const;
  /// Does so when the disk runs low, although other nodes may want their logs. It takes no write to group 0, which full disks
  /// may refuse.
  void erase_superseded_parents(out& o);
  [[nodiscard]] bool has_room_to_split(const holding& held) const;
  [[nodiscard]] bool is_ready_to_seal(const holding& held) const;
  /// Whether the replica is sealed, and a child of it has yet to start here.
  [[nodiscard]] bool is_being_cloned(const holding& held) const;
  void grant_seals();
  /// Returns whether the replica must now pause or resume.
  bool decide_pause(holding& held) const;
  void run_replica(const holding& held, out& o) const;
  void update_pauses(out& o);
  /// Includes those whose replicas are stopped.
  [[nodiscard]] std::set<node_id> unreachable_holders(const shards::Shard& row) const;
  /// Returns how many replicas may copy.
  std::size_t grant_copies();
  void update_replicas(out& o);
  void update_peers(out& o);
  void publish_replicas(out& o);
  void publish_view(out& o) const;
  /// Set if the replica has outlived a recovery of group 0, and the map has yet to learn of it (map_claims.hpp).
  [[nodiscard]] std::optional<shards::Report> claim_of(const holding& held) const;
  [[nodiscard]] std::optional<shards::Report> report_of(const holding& held) const;
  /// Sends the reports of `only`, or of all groups, and keeps the timer running while there are any.
  void report(std::optional<group_id> only, out& o);

  reconciler_setup setup_;
  std::map<group_id, holding> holdings_;
  shards::MapFloor floor_;
  cluster_changed cluster_;  ///< its map is null until group 0's replica has started
  health_changed health_;
  std::set<node_id> peers_;
  std::set<group_id> paused_;  ///< as last published
  own_replicas published_;
  bool reporting_ = false;  ///< the timer is set
};

}  // namespace quorate
