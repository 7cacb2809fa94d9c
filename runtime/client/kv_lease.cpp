// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/kv_lease.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr auto look_every = 5ms;
constexpr auto try_every = 50ms;

}  // namespace

bool kv_lease::is_transient(errc code) {
  return code == errc::unknown_outcome || (never_ordered(code) && code != errc::shutting_down);
}

duration kv_lease::now() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

kv_lease::kv_lease(client& through, std::chrono::milliseconds ttl, std::int64_t id, duration sent_at)
    : store_(through), ttl_(ttl), id_(id), until_(sent_at + ttl), renewer_([this] { renew(); }) {}

kv_lease::kv_lease(client& through, std::chrono::milliseconds ttl)
    : store_(through), ttl_(std::max(ttl, ttl_min)) {
  // No node was ever reached: waiting for one would hide why.
  through.check();
  for (auto warned = false;;) {
    const auto from = now();
    const auto granted = store_.grant(ttl_);
    if (granted.ok()) {
      id_ = granted.value.lease().id();
      until_ = from + ttl_;
      break;
    }
    if (!is_transient(granted.code))
      throw std::runtime_error{granted.why};
    if (!std::exchange(warned, true))
      through.warn("still waiting for a lease: " + granted.why);
    std::this_thread::sleep_for(try_every);
  }
  renewer_ = std::thread{[this] { renew(); }};
}

void kv_lease::renew() {
  while (!stop_) {
    const auto asked = now();
    const auto renewed = store_.keep_alive(id_);
    // Where it has ended it never comes back.
    if (renewed.ok() &&
        (renewed.value.leases().list_size() != 1 || renewed.value.leases().list(0).ttl_ms() <= 0)) {
      ended_ = true;
      until_ = duration{};
      return;
    }
    // It lives from the moment on at which the question left.
    if (renewed.ok())
      until_ = asked + ttl_;
    for (const auto next = asked + (renewed.ok() ? ttl_ / 5 : try_every); !stop_ && now() < next;)
      std::this_thread::sleep_for(look_every);
  }
}

kv_lease::~kv_lease() {
  stop_ = true;
  renewer_.join();
  store_.revoke(id_);
}

}  // namespace quorate
