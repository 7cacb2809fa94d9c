// SPDX-License-Identifier: BSD-3-Clause
// Decides on which thread a batch runs, and which state is visible meanwhile.
#pragma once

#include "runtime/replica/read_probe.hpp"
#include "runtime/replica/replica_setup.hpp"
#include "sync/messages.hpp"

namespace quorate {

class disk_backed;
class machine_extensions;

/// Owns the executor, and runs one batch at a time.
/// Invariant: from `start` until `finish`, the accessors describe the state before the batch, and only the other thread
/// uses the executor.
class batch_execution {
public:
  batch_execution(const replica_setup& setup, wire::Epoch founding);

  [[nodiscard]] bool running() const { return running_.has_value(); }
  /// \pre !running()
  [[nodiscard]] executor& idle() const;

  [[nodiscard]] const wire::Epoch& record() const {
    return running_ ? *running_->record : executor_->record();
  }
  [[nodiscard]] const applied_point& point() const { return running_ ? running_->point : executor_->point(); }
  [[nodiscard]] shared_rules rules() const { return running_ ? running_->rules : executor_->access(); }
  [[nodiscard]] shared_map shards() const { return running_ ? running_->shards : executor_->shards(); }
  [[nodiscard]] std::size_t sessions() const {
    return running_ ? running_->sessions : executor_->open_sessions().size();
  }
  [[nodiscard]] std::shared_ptr<const store_view> view() const {
    return running_ ? running_->view : store_->view();
  }

  /// Executes the batch on this thread if it is quick, or if there are no threads. `earlier` counts the batches that the
  /// caller has already executed in this step. `awaited`: see executor::apply.
  /// `followed_bytes` is the size of the record that the executor is about to follow, or 0.
  [[nodiscard]] std::optional<std::vector<outcome>>
  try_here(const placed_batch& entry, bool awaited, std::size_t earlier, std::size_t followed_bytes = 0);
  /// Hands the batch to another thread. `record` is a copy of the epoch record.
  void start(const placed_batch& entry, bool awaited, std::shared_ptr<const wire::Epoch> record,
             time_point now);
  /// The same for a trial of the next batches, which changes neither the executor nor the store.
  void start_trial(std::function<void()> trial, std::shared_ptr<const wire::Epoch> record, time_point now);
  [[nodiscard]] bool runs_trial() const { return running_ && running_->is_trial; }
  /// Takes a `batch_executed`. Returns false if it is stale or repeated, and rethrows what the batch has thrown.
  [[nodiscard]] bool ended(log_index index, time_point now);
  /// How much longer the results must stay hidden, for the readers at other members. Nothing unless the batch has ended.
  [[nodiscard]] std::optional<duration> hidden_for(time_point now) const;
  /// Makes the batch visible, and returns its results. \pre it has ended
  [[nodiscard]] std::vector<outcome> finish();

  /// 0 if no batch is running.
  [[nodiscard]] duration running_for(time_point now) const {
    return running_ ? now - running_->began : duration{};
  }
  /// The same, but 0 below five seconds.
  [[nodiscard]] std::chrono::seconds stalled_for(time_point now) const;
  void warn_if_stalled(effects& o);
  /// \pre running()
  [[nodiscard]] read_probe& probe() { return running_->probe; }

private:
  struct job;
  struct running_batch {
    std::shared_ptr<job> work;
    applied_point point;
    shared_rules rules;
    shared_map shards;
    std::size_t sessions = 0;
    std::shared_ptr<const store_view> view;
    std::shared_ptr<const wire::Epoch> record;
    time_point began;
    read_probe probe;
    std::optional<time_point> hidden_until = {};  ///< set once the job has ended
    duration warned_at{};
    bool is_trial = false;
  };

  [[nodiscard]] bool is_quick(const batch& value, std::size_t earlier, std::size_t followed_bytes) const;
  void hand_over(std::function<std::vector<outcome>()> task, std::shared_ptr<const wire::Epoch> record,
                 time_point now);

  std::shared_ptr<state_machine> machine_;
  store* store_;
  std::shared_ptr<execution_threads> threads_;
  boot_id boot_;
  std::shared_ptr<executor> executor_;  ///< a running batch may outlive the replica
  const machine_extensions* extensions_;
  disk_backed* disk_;  ///< null if the store is in memory
  std::optional<running_batch> running_;
};

}  // namespace quorate
