// SPDX-License-Identifier: BSD-3-Clause
// Work that would hold up an event loop.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace quorate {

/// One thread, which is made when it is first needed: hashing passwords takes a core as long as somebody sends them, and no more
/// than one.
class side_worker {
public:
  static constexpr std::size_t waiting_max = 64;

  side_worker() = default;
  /// What has not begun is dropped.
  ~side_worker();
  side_worker(const side_worker&) = delete;
  side_worker& operator=(const side_worker&) = delete;

  /// False where too much waits already.
  [[nodiscard]] bool add(std::function<void()> work, std::size_t queue_max = waiting_max);

private:
  void run();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> waiting_;
  bool stopped_ = false;
  std::thread thread_;
};

}  // namespace quorate
