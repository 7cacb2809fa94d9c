// SPDX-License-Identifier: BSD-3-Clause
// A rate limiter with a token bucket for each client. Its decisions bypass the log, and a bucket is full again if its node fails.
#pragma once

#include <quorate/pool.hpp>

#include <algorithm>
#include <chrono>
#include <memory>

struct Take {
  std::string client;
  std::int64_t tokens = 1;
  QUORATE_FIELDS(Take, client, tokens)
};
struct Verdict {
  bool allowed = false;
  std::int64_t retry_after_ms = 0;
  QUORATE_FIELDS(Verdict, allowed, retry_after_ms)
};
QUORATE_MESSAGES(Take, Verdict)

inline constexpr std::int64_t bucket_tokens = 10;
inline constexpr std::chrono::milliseconds time_per_token{1'000};

struct limiter {
  using handle = caf::typed_actor<caf::result<Verdict>(Take)>;
  static std::string key(const Take& take) { return take.client; }
};

inline limiter::handle::behavior_type limit(limiter::handle::pointer self) {
  auto full_at = std::make_shared<caf::actor_clock::time_point>(self->clock().now());
  return {[self, full_at](const Take& take) -> caf::result<Verdict> {
    if (take.tokens < 1 || take.tokens > bucket_tokens)
      return quorate::reject_call("Take 1 to 10 tokens.");
    const auto now = self->clock().now();
    const auto next = std::max(*full_at, now) + take.tokens * time_per_token;
    const auto missing = next - now - bucket_tokens * time_per_token;
    if (missing.count() > 0)
      return Verdict{false, std::chrono::ceil<std::chrono::milliseconds>(missing).count()};
    *full_at = next;
    return Verdict{true};
  }};
}

inline quorate::pool_definition limiters() {
  // After this long a bucket is full, so a new instance loses nothing.
  return quorate::make_virtual_actors<limiter>("limiter", limit, {.idle = bucket_tokens * time_per_token});
}
