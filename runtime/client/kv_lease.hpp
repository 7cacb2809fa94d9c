// SPDX-License-Identifier: BSD-3-Clause
// What lives as long as a program does: leases, and locks on them.
#pragma once

#include "runtime/client/kv.hpp"

#include <atomic>
#include <memory>
#include <optional>
#include <stdexcept>
#include <thread>

namespace quorate {

/// A lease that a thread renews. Keys that are put with it end some time after this program has ended, or at once where it lets go.
/// Invariant: while `held` says so the lease lives, as long as no clock runs 25 % too fast.
class kv_lease {
public:
  /// Waits until it is granted. `ttl`: 2 s at the least. `through` outlives it.
  explicit kv_lease(client& through, std::chrono::milliseconds ttl = std::chrono::seconds{5});
  /// A lease in a keyspace, for the keys that have the routing key of `key`. That key need not exist, but the user must be
  /// allowed to write it.
  kv_lease(keyspace_client keyspace, std::string key,
           std::chrono::milliseconds ttl = std::chrono::seconds{5});
  /// Ends it, and its keys. On the client's thread it does not wait for the response.
  ~kv_lease();
  kv_lease(const kv_lease&) = delete;
  kv_lease& operator=(const kv_lease&) = delete;

  [[nodiscard]] std::int64_t id() const { return id_; }
  [[nodiscard]] bool held() const { return remaining() > duration{}; }
  /// The time before which the lease cannot expire; zero or negative if it may have.
  [[nodiscard]] duration remaining() const { return until_.load() - now(); }

private:
  friend class kv_lock;

  static constexpr std::chrono::milliseconds ttl_min = std::chrono::seconds{2};

  /// Takes over a lease whose grant was sent at `sent_at`.
  kv_lease(keyspace_client place, std::string key, std::chrono::milliseconds ttl, std::int64_t id,
           duration sent_at);

  /// Unlike steady_clock, this includes the time for which the machine was suspended.
  [[nodiscard]] static duration now();
  /// Whether a request that failed with this code is worth repeating.
  [[nodiscard]] static bool is_transient(errc code);
  void renew();

  keyspace_client place_;  ///< names no keyspace for a lease outside keyspaces
  std::string key_;        ///< empty outside keyspaces
  std::chrono::milliseconds ttl_;
  std::int64_t id_ = 0;
  std::atomic<duration> until_{};
  std::atomic<bool> ended_{false};  ///< the cluster has reported that the lease no longer exists
  std::atomic<bool> stop_{false};
  std::thread renewer_;
};

struct kv_lock_options {
  /// The time until a dead holder loses the lock; at least 2 s.
  std::chrono::milliseconds ttl = std::chrono::seconds{5};
  /// Stored in the key. In an election, other clients read or watch it to find the leader.
  std::string value = {};
  /// Gives up after this time, plus that of the requests in flight. Zero tries once; by default there is no limit.
  std::optional<std::chrono::milliseconds> timeout = {};
  /// Called once with the reason if the lock is lost, on the lock's thread. It must not throw or destroy the lock.
  std::function<void(const std::string&)> on_lost = {};
};

class kv_lock_timeout : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// A lock or leadership: a key with a lease, held until this object is destroyed or the lock is lost.
/// Invariant: `held` turns false, for good, a fifth of the TTL before the lease can expire. If another client deletes the key or
/// revokes the lease, the next holder may start before this one notices, which takes up to 250 ms and a read; use `token` to
/// reject the work of a former holder.
class kv_lock {
public:
  /// Waits until the lock is free, also through outages. `through` outlives it. Throws std::runtime_error if a request is
  /// rejected or no node was ever reached, and kv_lock_timeout after the timeout.
  kv_lock(client& through, const std::string& key, std::chrono::milliseconds ttl = std::chrono::seconds{5});
  kv_lock(client& through, const std::string& key, kv_lock_options options);
  /// The same for a key of a keyspace. Only the tokens of one routing key can be compared.
  kv_lock(const keyspace_client& keyspace, const std::string& key,
          std::chrono::milliseconds ttl = std::chrono::seconds{5});
  kv_lock(const keyspace_client& keyspace, const std::string& key, kv_lock_options options);
  /// Releases the lock. Never affects a later holder.
  ~kv_lock();
  kv_lock(const kv_lock&) = delete;
  kv_lock& operator=(const kv_lock&) = delete;

  [[nodiscard]] bool held() const;
  /// Why the lock was lost; empty while it is held.
  [[nodiscard]] std::string loss() const;
  /// Returns true as soon as the lock is lost, and false after `timeout`.
  [[nodiscard]] bool wait_lost(std::chrono::milliseconds timeout) const;
  /// The fencing token: the revision that created the key, which is greater than that of every earlier holder.
  [[nodiscard]] std::int64_t token() const { return token_; }
  [[nodiscard]] std::int64_t lease() const { return lease_->id(); }

private:
  struct state;

  /// Sets `lease_` on success. Returns no failure if another client holds the key.
  [[nodiscard]] status try_acquire(const keyspace_client& place);
  /// How long the lock is still safe. Records the loss when that reaches zero. \pre the state's mutex is held
  [[nodiscard]] duration validity() const;
  void check_key();
  void monitor();

  kv store_;
  std::string key_;
  kv_lock_options options_;
  std::shared_ptr<state> state_;
  std::unique_ptr<kv_lease> lease_;
  std::int64_t token_ = 0;
  std::thread monitor_;
};

}  // namespace quorate
