// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/supervision/start_report.hpp"

#include "runtime/supervision/supervisor.hpp"

#include <cstdlib>
#include <utility>

namespace quorate {

start_report::start_report(std::optional<std::chrono::seconds> limit) : may_report_early_(limit.has_value()) {
  if (!limit || std::getenv("NOTIFY_SOCKET") == nullptr)
    return;
  thread_ = std::jthread{[this, time = *limit](const std::stop_token& stop) {
    std::unique_lock lock{mutex_};
    changed_.wait_for(lock, stop, time, [this] { return !may_report_early_; });
    lock.unlock();
    if (!stop.stop_requested())
      not_serving_yet();
  }};
}

void start_report::not_serving_yet() {
  const std::lock_guard lock{mutex_};
  if (std::exchange(may_report_early_, false))
    tell_supervisor("READY=1\nSTATUS=Not serving yet; see /readyz");
}

void start_report::stopping() {
  const std::lock_guard lock{mutex_};
  may_report_early_ = false;
  tell_supervisor("STOPPING=1");
}

void start_report::ready() {
  const std::lock_guard lock{mutex_};
  may_report_early_ = false;
  tell_supervisor("READY=1\nSTATUS=");
  changed_.notify_one();
}

}  // namespace quorate
