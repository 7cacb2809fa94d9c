// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/kv_lease.hpp"

#include <algorithm>
#include <ctime>
#include <future>
#include <utility>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr auto look_every = 5ms;
constexpr auto try_every = 50ms;

/// The caller need not wait for the result.
std::future<kv::answer<kvs::msg::Answer>> send_lease_command(const keyspace_client& place,
                                                             const kvs::msg::Command& command) {
  const auto store = std::make_shared<kv>(place);
  const auto result = std::make_shared<std::promise<kv::answer<kvs::msg::Answer>>>();
  store->execute(command, [store, result](auto response) { result->set_value(std::move(response)); });
  return result->get_future();
}

}  // namespace

bool kv_lease::is_transient(errc code) {
  return code == errc::unknown_outcome || (never_ordered(code) && code != errc::shutting_down);
}

duration kv_lease::now() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

kv_lease::kv_lease(keyspace_client place, std::string key, std::chrono::milliseconds ttl, std::int64_t id,
                   duration sent_at)
    : place_(std::move(place)), key_(place_.part().keyspace.empty() ? "" : std::move(key)), ttl_(ttl),
      id_(id), until_(sent_at + ttl), renewer_([this] { renew(); }) {}

kv_lease::kv_lease(client& through, std::chrono::milliseconds ttl)
    : kv_lease(keyspace_client{through, {}}, {}, ttl) {}

kv_lease::kv_lease(keyspace_client keyspace, std::string key, std::chrono::milliseconds ttl)
    : place_(std::move(keyspace)), key_(place_.part().keyspace.empty() ? "" : std::move(key)),
      ttl_(std::max(ttl, ttl_min)) {
  auto& through = place_.connection();
  // No node was ever reached: waiting for one would hide why.
  through.check();
  for (auto warned = false;;) {
    const auto from = now();
    const auto granted = kv{place_}.grant(ttl_, key_);
    if (granted.ok()) {
      id_ = granted.value().lease().id();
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
  kvs::msg::Command keep_alive;
  keep_alive.mutable_keep_alive()->add_ids(id_);
  keep_alive.set_lease_key(key_);
  while (!stop_) {
    const auto asked = now();
    auto pending = send_lease_command(place_, keep_alive);
    // The destructor may be waiting on the thread that would deliver the response.
    while (pending.wait_for(look_every) != std::future_status::ready)
      if (stop_)
        return;
    const auto renewed = pending.get();
    // Where it has ended it never comes back.
    if (renewed.ok() &&
        (renewed.value().leases().list_size() != 1 || renewed.value().leases().list(0).ttl_ms() <= 0)) {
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
  kvs::msg::Command revoke;
  revoke.mutable_revoke()->set_id(id_);
  revoke.set_lease_key(key_);
  if (const auto pending = send_lease_command(place_, revoke); !place_.connection().on_own_thread())
    pending.wait();
}

}  // namespace quorate
