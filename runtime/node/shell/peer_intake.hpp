// SPDX-License-Identifier: BSD-3-Clause
// Drops the messages from other nodes that a hung or full disk could not take.
#pragma once

#include "actors/shell/shell.hpp"
#include "runtime/node/journal_backlog.hpp"
#include "runtime/node/log_pause.hpp"
#include "runtime/node/node_setup.hpp"

#include <mutex>

namespace quorate {

/// Applies `journal_backlog` and `log_pause` in front of the roles' mailboxes. Thread-safe.
/// Invariant: a dropped message is acknowledged, so its link stays open for the others.
class peer_intake : public std::enable_shared_from_this<peer_intake> {
public:
  /// \pre `state` is `disk_backed`, and its `flushed` is thread-safe.
  peer_intake(const shell_environment& environment, store& state);

  /// Returns the handle to publish in place of a role's or a relay's.
  [[nodiscard]] caf::strong_actor_ptr guard(const role_address& at, const caf::strong_actor_ptr& handle);
  [[nodiscard]] sync::intake of(group_id group) const;

  /// See journal_actor_setup::committing.
  void committing(bool has_ended, bool is_last);
  /// Reads the disk if it is full.
  void measure(const disk_measured& disk);
  void on(const replica_stats& replica) { on(replica, state_.flushed().value_or(log_index{})); }
  /// Passes facts to `log_pause::on`.
  template <class... Facts>
  void on(const Facts&... facts) {
    const std::lock_guard lock{mutex_};
    update_pause(facts...);
  }

private:
  class entrance;

  /// \pre `mutex_` is locked.
  template <class... Facts>
  void update_pause(const Facts&... facts) {
    const auto was_paused = pause_.paused();
    pause_.on(facts...);
    if (pause_.paused() != was_paused)
      report_pause();
  }
  [[nodiscard]] bool admit(const role_address& to, std::size_t bytes, bool is_snapshot);
  void report_pause() const;

  const std::shared_ptr<const links> links_;
  const decltype(shell_environment::log) log_;
  store& state_;
  const std::uint64_t backlog_bytes_max_;
  mutable std::mutex mutex_;  ///< guards the rest
  journal_backlog backlog_{backlog_bytes_max_};
  log_pause pause_;
  std::chrono::steady_clock::time_point next_warning_;
};

}  // namespace quorate
