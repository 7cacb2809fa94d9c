// SPDX-License-Identifier: BSD-3-Clause
// The threads for queries that run user code. Another such pool executes batches.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace quorate {

struct user_query_limits {
  std::size_t threads_max = 64;
  std::size_t threads_per_type_max = 32;
  std::size_t waiting_per_type_max = 16'384;
  std::size_t quick_max = 2;                    ///< queries that run at once, not counting slow ones
  std::chrono::microseconds slow_after{2'000};  ///< a query that has run this long counts as slow
};

/// Runs quick queries on a few threads, and adds a thread for each query that turns out to be slow. Unlike a
/// `worker_pool`, it therefore neither blocks behind slow work nor wakes all its threads for a burst of quick
/// work. An unused pool has no threads. Thread-safe.
/// Invariant: the queries of one type start in order, and never occupy all threads.
class user_query_pool {
public:
  using thread_factory = std::function<std::thread(std::function<void()> body)>;

  explicit user_query_pool(thread_factory make_thread, const user_query_limits& most = {})
      : make_thread_(std::move(make_thread)), limits_(most) {}
  ~user_query_pool() { stop(); }
  user_query_pool(const user_query_pool&) = delete;
  user_query_pool& operator=(const user_query_pool&) = delete;

  /// Returns false, and drops `work`, if too many queries of this type wait or the pool has stopped. `work`
  /// must not throw.
  [[nodiscard]] bool post(const std::string& type, std::function<void()> work);
  /// Waits for the queries that run, and drops the rest. Not from the pool's threads.
  void stop();

private:
  using clock = std::chrono::steady_clock;
  struct lane {
    std::deque<std::pair<clock::time_point, std::function<void()>>> waiting;  ///< with their arrival
    std::size_t running = 0;
  };
  using lanes = std::map<std::string, lane>;

  /// The type whose query is to start next, or the end.
  [[nodiscard]] lanes::iterator next_lane();
  /// When few enough quick queries run for another one to start.
  [[nodiscard]] clock::time_point next_start() const;
  /// Makes sure that some thread will start the next query in time, and releases the lock.
  void call_thread(std::unique_lock<std::mutex>& lock);
  void run();
  void run_first_of(lanes::iterator type, std::unique_lock<std::mutex>& lock);

  const thread_factory make_thread_;
  const user_query_limits limits_;
  std::mutex mutex_;  ///< guards the fields below
  std::condition_variable changed_;
  lanes lanes_;                          ///< the types that have a waiting or running query
  std::list<clock::time_point> starts_;  ///< of the running queries, in order
  std::vector<std::thread> threads_;
  bool watched_ = false;  ///< a thread waits for `next_start`
  bool stopping_ = false;
};

}  // namespace quorate
