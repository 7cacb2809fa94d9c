// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/user_query_pool.hpp"

#include <system_error>
#include <utility>

namespace quorate {

bool user_query_pool::post(const std::string& type, std::function<void()> work) {
  std::unique_lock lock{mutex_};
  if (stopping_)
    return false;
  auto& waiting = lanes_[type].waiting;
  if (waiting.size() >= limits_.waiting_per_type_max)
    return false;
  waiting.emplace_back(clock::now(), std::move(work));
  call_thread(lock);
  return true;
}

void user_query_pool::stop() {
  std::unique_lock lock{mutex_};
  stopping_ = true;
  auto threads = std::exchange(threads_, {});
  lock.unlock();
  changed_.notify_all();
  for (auto& thread : threads)
    thread.join();
  lock.lock();
  lanes_.clear();
}

user_query_pool::lanes::iterator user_query_pool::next_lane() {
  const auto rank = [](const lane& one) { return std::pair{one.running, one.waiting.front().first}; };
  auto best = lanes_.end();
  for (auto one = lanes_.begin(); one != lanes_.end(); ++one)
    if (!one->second.waiting.empty() && one->second.running < limits_.threads_per_type_max &&
        (best == lanes_.end() || rank(one->second) < rank(best->second)))
      best = one;
  return best;
}

user_query_pool::clock::time_point user_query_pool::next_start() const {
  if (starts_.size() < limits_.quick_max)
    return clock::time_point::min();
  return *std::prev(starts_.end(), static_cast<std::ptrdiff_t>(limits_.quick_max)) + limits_.slow_after;
}

void user_query_pool::call_thread(std::unique_lock<std::mutex>& lock) {
  const auto is_needed = next_lane() != lanes_.end() && !(watched_ && next_start() > clock::now());
  const auto has_idle = threads_.size() > starts_.size();
  if (is_needed && !has_idle && threads_.size() < limits_.threads_max) {
    try {
      threads_.push_back(make_thread_([this] { run(); }));
    } catch (const std::system_error&) {
      return lock.unlock();  // The query waits for an existing thread, or for the next attempt.
    }
  }
  // First, or the woken thread would block on the mutex at once.
  lock.unlock();
  if (is_needed && has_idle)
    changed_.notify_one();
}

void user_query_pool::run() {
  std::unique_lock lock{mutex_};
  while (!stopping_) {
    const auto type = next_lane();
    const auto start = next_start();
    if (type != lanes_.end() && start <= clock::now()) {
      run_first_of(type, lock);
    } else if (type == lanes_.end() || watched_) {
      changed_.wait(lock);
    } else {
      watched_ = true;
      changed_.wait_until(lock, start);
      watched_ = false;
    }
  }
}

void user_query_pool::run_first_of(lanes::iterator type, std::unique_lock<std::mutex>& lock) {
  auto& own = type->second;
  auto work = std::move(own.waiting.front().second);
  own.waiting.pop_front();
  ++own.running;
  const auto start = starts_.insert(starts_.end(), clock::now());
  call_thread(lock);
  std::exchange(work, nullptr)();
  lock.lock();
  starts_.erase(start);
  if (--own.running == 0 && own.waiting.empty())
    lanes_.erase(type);
}

}  // namespace quorate
