// SPDX-License-Identifier: BSD-3-Clause
// One thread for the recurring background work of several stores.
#pragma once

#include "actors/ids.hpp"

#include <condition_variable>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

namespace quorate {

/// Runs recurring jobs one at a time, the most overdue first. The thread starts with the first job. Thread-safe.
class job_thread {
  using clock = std::chrono::steady_clock;
  struct entry;

public:
  /// Does one round of work and returns the pause before the next. It should return early once `stop` is requested.
  using round = std::function<duration(const std::stop_token& stop)>;

  /// A job runs for as long as this object lives.
  class job {
  public:
    job(std::shared_ptr<job_thread> thread, duration first_pause, round work);
    /// Waits for a round in progress. Not from that round.
    ~job();
    job(const job&) = delete;
    job& operator=(const job&) = delete;

    /// Cuts the current pause short; during a round, the next one.
    void run_soon() const;

  private:
    std::shared_ptr<job_thread> thread_;
    entry* entry_ = nullptr;
  };

  [[nodiscard]] std::size_t jobs() const;

private:
  struct entry {
    round work;
    clock::time_point due;
    std::stop_source stop;
  };

  void run(const std::stop_token& stop);

  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::list<entry> entries_;
  const entry* running_ = nullptr;
  bool rescheduled_ = false;  ///< since the thread began to wait
  std::jthread thread_;
};

}  // namespace quorate
