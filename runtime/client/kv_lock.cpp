// SPDX-License-Identifier: BSD-3-Clause
// Acquires a lock and monitors it.
#include "actors/wording.hpp"
#include "runtime/client/kv_lease.hpp"
#include "runtime/client/kv_txn.hpp"
#include "runtime/machines/kv/lock_keys.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

namespace quorate {

namespace {

constexpr std::chrono::milliseconds lock_retry_interval{50};
constexpr std::chrono::milliseconds lock_check_interval_max{250};

kvs::msg::Range lock_key_query(const std::string& key) {
  kvs::msg::Range range;
  range.set_key(key);
  return range;
}

}  // namespace

/// Shared with the callbacks of reads, which may outlive the lock.
struct kv_lock::state {
  std::mutex mutex;
  std::condition_variable changed;
  duration confirmed_at{};  ///< when the last request that found the key intact was sent; see kv_lease::now
  bool reading = false;
  bool released = false;
  std::string loss;

  void lose(const char* reason) {
    if (loss.empty())
      loss = reason;
    changed.notify_all();
  }
};

kv_lock::kv_lock(client& through, const std::string& key, std::chrono::milliseconds ttl)
    : kv_lock(through, key, kv_lock_options{.ttl = ttl}) {}

kv_lock::kv_lock(client& through, const std::string& key, kv_lock_options options)
    : kv_lock(keyspace_client{through, {}}, key, std::move(options)) {}

kv_lock::kv_lock(const keyspace_client& keyspace, const std::string& key, std::chrono::milliseconds ttl)
    : kv_lock(keyspace, key, kv_lock_options{.ttl = ttl}) {}

kv_lock::kv_lock(const keyspace_client& keyspace, const std::string& key, kv_lock_options options)
    : store_(keyspace), key_(key), options_(std::move(options)), state_(std::make_shared<state>()) {
  auto& through = keyspace.connection();
  options_.ttl = std::max(options_.ttl, kv_lease::ttl_min);
  const auto began = kv_lease::now();
  if (!options_.timeout)
    through.check();
  for (auto warned = false;; std::this_thread::sleep_for(lock_retry_interval)) {
    const auto failed = try_acquire(keyspace);
    if (lease_)
      break;
    if (failed && !kv_lease::is_transient(failed->code) && failed->code != errc::no_such_lease)
      throw std::runtime_error{failed->message};
    if (options_.timeout && kv_lease::now() - began >= *options_.timeout)
      throw kv_lock_timeout{"the lock " + quorate::quoted(key_) + " was not acquired in time: " +
                            (failed ? failed->message : "another client holds it")};
    if (failed && !warned)
      through.warn("still waiting for the lock " + quorate::quoted(key_) + ": " + failed->message);
    warned = failed.has_value();
  }
  monitor_ = std::thread{[this] { monitor(); }};
}

status kv_lock::try_acquire(const keyspace_client& place) {
  // Waiting costs the cluster only reads.
  const auto current = store_.read(lock_key_query(key_));
  if (!current.ok())
    return failure{current.code, current.why};
  if (current.value().entries_size() > 0)
    return std::nullopt;
  const auto sent_at = kv_lease::now();
  const auto granted = store_.grant(options_.ttl, key_);
  if (!granted.ok())
    return failure{granted.code, granted.why};
  // Destroying the lease also undoes a put whose outcome is unknown.
  std::unique_ptr<kv_lease> lease{
      new kv_lease{place, key_, options_.ttl, granted.value().lease().id(), sent_at}};
  kvs::msg::Txn txn = kv_txn{}.absent(key_).put(key_, options_.value, lease->id());
  txn.mutable_success(0)->mutable_put()->set_content_type(std::string{kvs::lock_keys::content_type});
  const auto taken = store_.txn(txn);
  if (taken.code == errc::precondition_failed) {
    // A client of the etcd API holds it, and each attempt costs writes.
    std::this_thread::sleep_for(lock_check_interval_max);
    return std::nullopt;
  }
  if (!taken.ok())
    return failure{taken.code, taken.why};
  if (!taken.value().txn().succeeded())
    return std::nullopt;
  if (kv_lease::now() - sent_at > options_.ttl / 2)
    return failure{errc::overloaded, "the cluster took more than half of the TTL to respond"};
  token_ = taken.value().revision();
  state_->confirmed_at = sent_at;
  lease_ = std::move(lease);
  return std::nullopt;
}

duration kv_lock::validity() const {
  const auto confirmed_for = state_->confirmed_at + options_.ttl - kv_lease::now();
  const duration left = std::min<duration>(lease_->remaining(), confirmed_for) - options_.ttl / 5;
  if (left <= duration{})
    state_->lose(lease_->ended_ ? "its lease expired or was revoked"
                                : "it was not renewed in time: no majority responded, or access was denied");
  return state_->loss.empty() ? left : duration{};
}

bool kv_lock::held() const {
  const std::lock_guard lock{state_->mutex};
  return validity() > duration{};
}

std::string kv_lock::loss() const {
  const std::lock_guard lock{state_->mutex};
  return validity() > duration{} ? std::string{} : state_->loss;
}

bool kv_lock::wait_lost(std::chrono::milliseconds timeout) const {
  if (timeout.count() > 0)
    lease_->place_.connection().check_may_block();
  std::unique_lock lock{state_->mutex};
  // Longer times overflow the clock.
  return state_->changed.wait_for(lock, std::min<std::chrono::milliseconds>(timeout, std::chrono::years{100}),
                                  [this] { return validity() <= duration{}; });
}

void kv_lock::check_key() {
  store_.read(lock_key_query(key_), [shared = state_, sent_at = kv_lease::now(), token = token_,
                                     lease = lease_->id()](const kv::answer<kvs::msg::RangeAnswer>& found) {
    const std::lock_guard lock{shared->mutex};
    shared->reading = false;
    if (!found.ok())
      return;
    const auto& entries = found.value().entries();
    if (!entries.empty() && entries[0].create_revision() == token && entries[0].lease() == lease)
      shared->confirmed_at = sent_at;
    else
      shared->lose("its key was deleted or replaced, or its lease has ended");
  });
}

void kv_lock::monitor() {
  const duration interval = std::min(lock_check_interval_max, options_.ttl / 20);
  std::unique_lock lock{state_->mutex};
  for (auto left = validity(); left > duration{}; left = validity()) {
    if (state_->changed.wait_for(lock, std::min(left, interval),
                                 [this] { return state_->released || !state_->loss.empty(); }) &&
        state_->loss.empty())
      return;
    if (!std::exchange(state_->reading, true)) {
      lock.unlock();
      check_key();
      lock.lock();
    }
  }
  const auto reason = state_->loss;
  lock.unlock();
  // A holder that has given up must not keep the key once the cluster is back.
  lease_->stop_ = true;
  if (options_.on_lost)
    options_.on_lost(reason);
}

kv_lock::~kv_lock() {
  {
    const std::lock_guard lock{state_->mutex};
    state_->released = true;
  }
  state_->changed.notify_all();
  monitor_.join();
}

}  // namespace quorate
