// SPDX-License-Identifier: BSD-3-Clause
// Lets status pages read the disk without hanging with it.
#pragma once

#include "actors/fatal_storage_error.hpp"
#include "actors/storage_failure.hpp"

#include <future>
#include <optional>

namespace quorate {

/// Runs one read at a time on another thread. The destructor waits for it. Thread-safe.
class timed_reader {
public:
  timed_reader() = default;
  explicit timed_reader(std::chrono::milliseconds patience) : patience_(patience) {}

  /// Returns nothing after `patience`, and at once while an earlier read is overdue. `work` may outlive the call.
  template <class Work>
  [[nodiscard]] std::optional<std::invoke_result_t<Work>> read(Work work) {
    const std::lock_guard lock{mutex_};
    if (running_.valid() && !ends_within({}))
      return std::nullopt;
    const auto result = std::make_shared<std::optional<std::invoke_result_t<Work>>>();
    // With this policy, the caller does the work if no thread can be started.
    running_ = std::async(std::launch::async | std::launch::deferred, [this, result, work = std::move(work)] {
      const storage_failure_scope scope{[this](const std::string& why) { failure_ = why; }};
      result->emplace(work());
    });
    return ends_within(patience_) ? std::move(*result) : std::nullopt;
  }

private:
  bool ends_within(std::chrono::milliseconds time) {
    if (running_.wait_for(time) == std::future_status::timeout)
      return false;
    running_.wait();
    if (!failure_.empty())
      fatal_storage_error(failure_);
    running_.get();
    return true;
  }

  const std::chrono::milliseconds patience_{500};
  std::mutex mutex_;
  std::string failure_;
  std::future<void> running_;
};

}  // namespace quorate
