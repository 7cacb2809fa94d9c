// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/side_worker.hpp"

#include <utility>

namespace quorate {

side_worker::~side_worker() {
  {
    const std::lock_guard lock{mutex_};
    stopped_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable())
    thread_.join();
}

bool side_worker::add(std::function<void()> work, std::size_t queue_max) {
  const std::lock_guard lock{mutex_};
  if (waiting_.size() >= queue_max)
    return false;
  waiting_.push_back(std::move(work));
  if (!thread_.joinable())
    thread_ = std::thread{[this]() noexcept { run(); }};
  changed_.notify_one();
  return true;
}

void side_worker::run() {
  std::unique_lock lock{mutex_};
  for (;;) {
    changed_.wait(lock, [this] { return stopped_ || !waiting_.empty(); });
    if (stopped_)
      return;
    const auto work = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    work();
    lock.lock();
  }
}

}  // namespace quorate
