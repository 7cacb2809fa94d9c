// SPDX-License-Identifier: BSD-3-Clause
// Opens, puts to sleep and erases the shard replicas of a node that runs as CAF actors.
#pragma once

#include "actors/shell/shell.hpp"
#include "actors/shell/worker_pool.hpp"
#include "runtime/node/shard_runner.hpp"
#include "runtime/observe/shard_board.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_settings.hpp"
#include "runtime/shards/shard_stores.hpp"

#include <map>

namespace quorate {

/// Part of the node's actor, and used only there. Work on disk runs on other threads, and what fails there is logged and
/// retried, so that one shard neither delays nor ends the others.
/// Invariant: a group has at most one step under way, and starts only after any erasure that was requested before.
class shard_lifecycle final : public shard_runner {
public:
  struct parts {
    caf::scheduled_actor* self =
        nullptr;  ///< must run each `node_task`, and pass `journal_done` to `rows_erased`
    std::shared_ptr<shell_environment> environment;
    std::shared_ptr<shard_stores> stores;
    std::shared_ptr<shard_board> board;
    worker_pool* disk_work = nullptr;  ///< null: on the node's actor, for a deterministic scheduler
    /// Runs the group's roles. Its store is open by then.
    std::function<void(const start_shard&)> run_roles;
    /// Tells all roles of the group to end.
    std::function<void(group_id)> end_roles;
    std::function<void(group_id)> erased;
    /// Stops or resumes the delivery of other nodes' messages to the group.
    std::function<void(group_id, bool muted)> mute = {};
    /// The machines of keyspaces, by name. A clone calls its factory on a disk thread.
    decltype(shard_settings::machines) machines = {};
  };

  explicit shard_lifecycle(parts given) : parts_(std::move(given)) {}

  /// Opens or clones the group's store, then calls `run_roles`. If the group runs, it only pauses or resumes it.
  void start(const start_shard& request);
  /// A role of the group was spawned. Erasure waits for it to end.
  void watch(group_id group, const caf::strong_actor_ptr& actor);
  void rows_erased(const journal_done& done);

  /// \pre called from `run_roles`
  [[nodiscard]] store& open_store(group_id group) override;
  void erase_group(group_id group, bool set_aside) override;
  void set_asleep(group_id group, bool asleep) override;
  void set_paused(group_id group, bool paused) override;

private:
  struct shard {
    std::optional<start_shard> waiting_start;
    enum class erasure : std::uint8_t { none, of_rows, of_store } to_erase = erasure::none;
    bool set_aside = false;
    bool busy = false;       ///< a step is under way on another thread
    std::size_t actors = 0;  ///< that have not ended
    unsigned failures = 0;   ///< in a row
    bool wants_sleep = false;
    bool paused = false;
  };
  using store_step = std::function<status(shard_stores&)>;

  /// Begins the group's next step, if it has one and can take it now.
  void advance(group_id group);
  [[nodiscard]] store_step opening_step(const start_shard& request) const;
  /// Runs `step` on a disk thread, then `on_success` here. After a failure, it calls `advance` again later.
  void run_step(group_id group, store_step step, std::function<void()> on_success);
  void retry_later(group_id group, const failure& why);
  void run_waiting_start(group_id group);
  void update_clock(group_id group);

  parts parts_;
  std::map<group_id, shard> shards_;
  std::uint64_t starts_ = 0;
};

}  // namespace quorate
