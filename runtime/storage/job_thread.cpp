// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/job_thread.hpp"

#include <algorithm>

namespace quorate {

job_thread::job::job(std::shared_ptr<job_thread> thread, duration first_pause, round work)
    : thread_(std::move(thread)) {
  auto& owner = *thread_;
  const std::lock_guard lock{owner.mutex_};
  entry_ =
      &owner.entries_.emplace_back(entry{std::move(work), clock::now() + first_pause, std::stop_source{}});
  owner.rescheduled_ = true;
  owner.changed_.notify_all();
  if (!owner.thread_.joinable())
    owner.thread_ = std::jthread{[&owner](const std::stop_token& stop) { owner.run(stop); }};
}

job_thread::job::~job() {
  entry_->stop.request_stop();
  std::unique_lock lock{thread_->mutex_};
  thread_->changed_.wait(lock, [&] { return thread_->running_ != entry_; });
  thread_->entries_.remove_if([&](const entry& one) { return &one == entry_; });
}

void job_thread::job::run_soon() const {
  const std::lock_guard lock{thread_->mutex_};
  entry_->due = clock::time_point{};
  thread_->rescheduled_ = true;
  thread_->changed_.notify_all();
}

std::size_t job_thread::jobs() const {
  const std::lock_guard lock{mutex_};
  return entries_.size();
}

void job_thread::run(const std::stop_token& stop) {
  // A job that is due this soon runs with the one before it, which saves a wake-up.
  constexpr duration early = std::chrono::milliseconds{50};
  std::unique_lock lock{mutex_};
  while (!stop.stop_requested()) {
    rescheduled_ = false;
    const auto next = std::ranges::min_element(entries_, {}, &entry::due);
    if (next == entries_.end() || next->due == clock::time_point::max()) {
      changed_.wait(lock, stop, [&] { return rescheduled_; });
    } else if (const auto due = next->due; due > clock::now() + (entries_.size() > 1 ? early : duration{0})) {
      changed_.wait_until(lock, stop, due, [&] { return rescheduled_; });
    } else {
      next->due = clock::time_point::max();
      running_ = &*next;
      lock.unlock();
      const auto pause = next->work(next->stop.get_token());
      lock.lock();
      next->due =
          next->stop.stop_requested() ? clock::time_point::max() : std::min(next->due, clock::now() + pause);
      running_ = nullptr;
      changed_.notify_all();
    }
  }
}

}  // namespace quorate
