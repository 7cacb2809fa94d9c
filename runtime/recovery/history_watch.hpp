// SPDX-License-Identifier: BSD-3-Clause
// Connects a node's history guard and arbiter to its journal and its transport.
#pragma once

#include "runtime/members/history_arbiter.hpp"
#include "runtime/members/history_guard.hpp"
#include "runtime/storage/segment_journal.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <variant>

namespace quorate {

/// Saves the evidence from peers' handshakes, and fences the node when it shows an old copy or a split. Thread-safe.
/// Durability: a fence is saved at once, and again by `finish`.
class history_watch {
public:
  struct hooks {
    /// Queues rows for the journal's writer.
    std::function<void(std::vector<journal_op>, bool sync)> save;
    /// Stops all roles. After the restart they start only if there is no fence.
    std::function<void()> restart;
    /// Logs why the node has stopped serving. Optional.
    std::function<void(const std::string& line)> log_error = {};
    /// Takes the time in the hello of an accepted peer. Optional.
    std::function<void(disk_id peer, std::uint64_t calendar_ms)> heard_clock = {};
  };

  history_watch(std::shared_ptr<segment_journal> journal, const wire::DirectoryPoint& start, hooks on,
                history_arbiter arbiter = {{}, {}});

  /// Records this boot. \pre the journal has no other writer yet
  [[nodiscard]] status begin();
  /// Ends the use of the hooks.
  void detach();
  /// Saves what may still have been queued. \pre the journal has no other writer any more
  [[nodiscard]] status finish();

  /// See transport_setup::describe_history and transport_setup::check_history.
  [[nodiscard]] std::string describe(disk_id peer);
  [[nodiscard]] std::string check(const std::string& name, disk_id peer, const std::string& history);

  /// Records the hello of a peer from another history that is refused without `check`.
  void note_rival(const std::string& name, const std::string& history);

  /// Empty until the node has a cluster.
  [[nodiscard]] wire::Lineage lineage();

  /// See history_arbiter.
  void set_record(const wire::Epoch& record);
  void count_round();
  [[nodiscard]] bool hears_majority() const;
  [[nodiscard]] std::map<std::string, std::uint64_t> rivals() const;
  [[nodiscard]] std::size_t unfenced_rivals() const;
  [[nodiscard]] std::map<node_id, std::size_t> node_counts() const;
  /// What the peer with this serialized wire::History says about itself, if it is ahead.
  [[nodiscard]] std::optional<wire::NodeStanding> standing_if_ahead(const std::string& history) const;

  /// Why this node has stopped serving, with the remedy; empty if it has not.
  [[nodiscard]] std::string fence() const;

private:
  void find_cluster();
  [[nodiscard]] time_point running_time() const { return std::chrono::steady_clock::now() - started_; }

  std::shared_ptr<segment_journal> journal_;
  mutable std::mutex mutex_;
  history_guard guard_;
  history_arbiter arbiter_;
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  hooks on_;
  std::map<std::string, journal_op> queued_;  ///< the latest row for each key
  std::string fence_;                         ///< written once, before `fenced_`
  std::atomic<bool> fenced_ = false;
};

}  // namespace quorate
