// SPDX-License-Identifier: BSD-3-Clause
// The events of one group that a reader has taken from the stream, and the order in which they may run.
#pragma once

#include "runtime/framework/effects/effect_rows.hpp"

#include <chrono>
#include <deque>
#include <map>

namespace quorate {

/// Invariants: every event up to `done` is finished or not wanted. At most `concurrency` jobs have begun and not ended,
/// and none of them follows an unfinished one with the same key.
class job_window {
public:
  using instant = std::chrono::steady_clock::time_point;

  enum class stage : std::uint8_t {
    queued,
    due,        ///< it has a slot, and its next attempt may begin at `retry_at`
    announced,  ///< the next claim stores the attempt
    claimed,    ///< a claim with the attempt was sent
    stored,
    open,
    failed,  ///< for the last time; it is finished once the cluster has set it aside
    finished,
  };

  struct job {
    effect_wire::Event event;
    std::uint64_t position = 0;
    std::uint64_t through = 0;  ///< the events after it up to here are not wanted
    std::size_t bytes = 0;
    stage at = stage::queued;
    std::uint32_t attempts = 0;
    bool was_interrupted = false;  ///< an earlier holder has begun its latest attempt
    instant retry_at{};
    duration retry_pause{};
    instant gives_up_at = instant::max();  ///< while it keeps failing
    std::string reason;
  };

  job_window(std::size_t concurrency, std::uint32_t attempts_max)
      : concurrency_(concurrency), attempts_max_(attempts_max) {}

  [[nodiscard]] std::uint64_t done() const { return done_; }
  /// The position of the last event that it has taken.
  [[nodiscard]] std::uint64_t taken() const { return jobs_.empty() ? done_ : jobs_.back().through; }
  [[nodiscard]] bool empty() const { return jobs_.empty(); }
  /// Whether another event might begin at once.
  [[nodiscard]] bool has_room() const;
  /// The jobs that have a slot, by position.
  [[nodiscard]] const std::map<std::uint64_t, job*>& running() const { return running_; }
  /// The oldest job, if it must be set aside.
  [[nodiscard]] const job* to_set_aside() const;

  /// Forgets all jobs, and continues from the stored state.
  void reset(std::uint64_t cursor, const google::protobuf::RepeatedPtrField<effect_wire::JobState>& stored);
  /// \pre `position` is above `taken`
  void add(effect_wire::Event event, std::uint64_t position, std::size_t bytes);
  void skip(std::uint64_t position);
  /// Drops the jobs that the stored cursor has passed.
  void advance(std::uint64_t cursor);

  /// These two end an attempt, and may invalidate `one`.
  void finish(job& one);
  void fail(job& one, std::string reason, instant now);
  /// Ends an attempt without counting it.
  void withdraw(job& one);
  /// The same, and the next one follows after the pause of a failure.
  void postpone(job& one, instant now);

  /// Adds the progress to a claim. A release also names the finished jobs, so that the next holder does not repeat them.
  void report(effect_wire::Request::Consume& claim);
  /// The cluster has stored the last report.
  void confirm();

private:
  /// Gives the job a slot, unless it must wait for its key.
  void try_begin(job& one);
  void end(job& one, stage result);

  std::size_t concurrency_;
  std::uint32_t attempts_max_;
  std::uint64_t done_ = 0;
  std::size_t bytes_ = 0;  ///< of the jobs that have not ended
  std::deque<job> jobs_;
  std::map<std::uint64_t, job*> running_;
  std::map<std::uint64_t, effect_wire::JobState> inherited_;  ///< of events that it has yet to take
};

}  // namespace quorate
