// SPDX-License-Identifier: BSD-3-Clause
// A few threads for actors and functions that may block.
#pragma once

#include <caf/execution_unit.hpp>

#include <semaphore.h>

#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace quorate {

/// Runs `io_bound` actors and functions in the order in which they become ready. A thread is started only when all others are
/// busy, so an unused pool has none. Thread-safe.
class worker_pool final : public caf::execution_unit {
public:
  /// `name` is a literal, for the threads.
  worker_pool(caf::actor_system& system, const char* name, std::size_t threads_max);
  ~worker_pool() override;
  worker_pool(const worker_pool&) = delete;
  worker_pool& operator=(const worker_pool&) = delete;

  /// Takes over a reference. Actors that are not `io_bound` go to CAF's scheduler.
  void exec_later(caf::resumable* actor) override;
  /// `work` must not throw.
  void post(std::function<void()> work);
  /// Waits for the work in progress, and drops the rest. Not from the pool's threads. \pre its actors have ended
  void stop();

private:
  void run();

  const char* name_;
  const std::size_t threads_max_;
  std::mutex mutex_;
  /// Counts the queued work. A condition variable would cost each woken thread another system call.
  sem_t ready_{};
  std::deque<std::function<void()>> queue_;
  std::size_t idle_ = 0;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace quorate
