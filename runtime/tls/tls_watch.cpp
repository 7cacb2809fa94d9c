// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/tls/tls_watch.hpp"

#include <utility>

namespace quorate {

namespace {

using days = std::chrono::days;

constexpr std::chrono::minutes repeat_after{1};
constexpr days warnings[] = {days{1}, days{7}, days{14}, days{30}};

}  // namespace

tls_watch::tls_watch(std::shared_ptr<tls_context> context, listener tell)
    : context_(std::move(context)), tell_(std::move(tell)), warned_at_(std::chrono::hours::max()) {
  mind_end();
  thread_ = std::thread{[this]() noexcept { run(); }};
}

tls_watch::~tls_watch() {
  {
    const std::lock_guard lock{mutex_};
    stopped_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void tls_watch::look() {
  const std::lock_guard lock{mutex_};
  asked_ = true;
  changed_.notify_one();
}

void tls_watch::run() {
  std::unique_lock lock{mutex_};
  while (!stopped_) {
    changed_.wait_for(lock, every, [this] { return stopped_ || asked_; });
    if (stopped_)
      return;
    if (std::exchange(asked_, false))
      told_ = {};
    lock.unlock();
    look_now();
    lock.lock();
  }
}

void tls_watch::look_now() {
  const auto found = context_->renew();
  const auto now = std::chrono::steady_clock::now();
  if (const auto* wrong = std::get_if<failure>(&found)) {
    if (wrong->message != last_fault_ || now - told_ >= repeat_after) {
      tell_.bad("certificate reload failed; keeping the old certificates: " + wrong->message);
      told_ = now;
    }
    last_fault_ = wrong->message;
    return;
  }
  last_fault_.clear();
  if (std::get<tls_context::renewal>(found) == tls_context::renewal::renewed) {
    tell_.good("certificates reloaded; the local certificate is valid for " +
               std::to_string(std::chrono::floor<days>(context_->left()).count()) + " days");
    warned_at_ = std::chrono::hours::max();
  }
  mind_end();
}

void tls_watch::mind_end() {
  const auto left = context_->left();
  for (const auto step : warnings)
    if (left < step) {
      if (step < warned_at_)
        tell_.bad("the local certificate expires in " +
                  std::to_string(std::chrono::floor<std::chrono::hours>(left).count()) +
                  " hours: run quorate cert renew (no restart needed)");
      warned_at_ = step;
      return;
    }
}

}  // namespace quorate
