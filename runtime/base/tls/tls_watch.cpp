// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/tls_watch.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using days = std::chrono::days;

constexpr std::chrono::minutes repeat_after{1};
constexpr days warnings[] = {certificate_expiry::warned_before, days{14}, days{7}, days{1}, days{0}};

/// Returns when to warn next about a certificate, after a warning at `now`.
std::time_t warning_after(std::time_t now, std::time_t ends) {
  for (const auto step : warnings)
    if (const auto at = ends - std::chrono::seconds{step}.count(); at > now)
      return at;
  return now + std::chrono::seconds{repeat_after}.count();
}

}  // namespace

tls_watch::tls_watch(std::shared_ptr<tls_context> context, listener tell)
    : context_(std::move(context)), tell_(std::move(tell)) {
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
    mind_end();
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
    tell_.good("certificates reloaded; the local certificate chain is valid for " +
               std::to_string(std::chrono::floor<days>(context_->left()).count()) + " days");
    next_warning_.clear();
  }
}

void tls_watch::mind_end() {
  const auto now = std::time(nullptr);
  const auto all = context_->expiries();
  next_warning_.resize(all.size());
  for (std::size_t i = 0; i < all.size(); ++i)
    if (now >= std::max(next_warning_[i], warning_after(0, all[i].ends))) {
      tell_.bad(all[i].warning(now));
      next_warning_[i] = warning_after(now, all[i].ends);
    }
}

}  // namespace quorate
