// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/token_renewer.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate {

std::uint64_t token_renewer::login_lifetime_s() const {
  return lifetime_s_ != 0 ? lifetime_s_ : login_seconds;
}

new_token token_renewer::issue_login(const std::string& user, const token_clock& clock) const {
  access::Token wanted;
  wanted.set_user(user);
  wanted.set_login(true);
  return issue_token(std::move(wanted), login_lifetime_s(), UINT64_MAX, is_fixed_, clock);
}

void token_renewer::start(parts node) {
  const std::lock_guard lock{mutex_};
  ENSURE(!node_.submit, "a token renewer is started once");
  node_ = std::move(node);
  running_ = true;
}

void token_renewer::stop() {
  {
    const std::lock_guard lock{mutex_};
    running_ = false;
  }
  changed_.notify_one();
  if (thread_.joinable())
    thread_.join();
}

void token_renewer::note_use(const access_rules& rules, std::uint64_t number, std::uint64_t now_ms) {
  const auto* used = rules.find_token(number);
  const auto earned_ms = now_ms + login_lifetime_s() * 1'000;
  if (used == nullptr || !used->login() || used->expires_ms() <= now_ms || used->expires_ms() >= earned_ms)
    return;
  const auto step_ms =
      std::min<std::uint64_t>(std::chrono::milliseconds{step}.count(), (earned_ms - now_ms) / 8);
  if (earned_ms - used->expires_ms() < step_ms && !rules.is_crowded_out_soon(number))
    return;
  const std::lock_guard lock{mutex_};
  if (!running_)
    return;
  // Uses while a renewal is on its way must not ask for the next one.
  const auto [pending, added] = earned_ms_.try_emplace(number, earned_ms);
  if (!added && pending->second > used->expires_ms() && earned_ms < pending->second + step_ms)
    return;
  pending->second = earned_ms;
  has_news_ = true;
  if (!thread_.joinable())
    thread_ = std::thread{[this]() noexcept { run(); }};
  changed_.notify_one();
}

access::Change token_renewer::pending_change(const access_rules& rules) {
  std::erase_if(earned_ms_, [&](const auto& one) {
    const auto* stored = rules.find_token(one.first);
    return stored == nullptr || stored->expires_ms() >= one.second;
  });
  access::Change change;
  for (const auto& [number, expires_ms] : earned_ms_) {
    auto& renewal = *change.mutable_renew_tokens();
    renewal.add_tokens(number);
    renewal.set_expires_ms(std::max(renewal.expires_ms(), expires_ms));
  }
  return change;
}

void token_renewer::run() {
  std::unique_lock lock{mutex_};
  while (running_) {
    has_news_ = false;
    const auto rules = node_.rules();
    if (const auto change = rules ? pending_change(*rules) : access::Change{}; change.has_renew_tokens()) {
      auto request = request_for(change);
      request.timeout = retry_after;
      lock.unlock();
      node_.submit(std::move(request));
      lock.lock();
    }
    changed_.wait_for(lock, pause, [this] { return !running_; });
    const auto is_needed = [this] { return !running_ || has_news_; };
    if (earned_ms_.empty())
      changed_.wait(lock, is_needed);
    else
      changed_.wait_for(lock, retry_after, is_needed);
  }
}

}  // namespace quorate
