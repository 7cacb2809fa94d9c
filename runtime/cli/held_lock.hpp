// SPDX-License-Identifier: BSD-3-Clause
// A key that one client at a time holds with a lease.
#pragma once

#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/locks.hpp"

#include <mutex>
#include <thread>

namespace quorate::cli {

/// Time since boot. Unlike the steady clock, it advances while the machine is suspended, as a lease does.
[[nodiscard]] std::chrono::milliseconds boot_time();

/// Acquires, renews and releases a lock. A watch on the key makes it notice a change at once; every renewal
/// also reads the key, so safety does not depend on the watch.
/// Invariant: the lease cannot expire before `valid_until`, which is measured from before its last renewal.
class held_lock {
public:
  struct standing {
    std::chrono::milliseconds valid_until{0};  ///< in boot_time
    std::string lost;                          ///< the cause, once the lock is known to be lost
  };

  held_lock(const common& c, lock_options options);
  /// Revokes the lease, which deletes the key.
  ~held_lock();
  held_lock(const held_lock&) = delete;
  held_lock& operator=(const held_lock&) = delete;

  /// Waits for the lock; then three quarters of the TTL is left. Throws `cancelled` once `cancel_descriptor`
  /// is readable, and other exceptions if the cluster rejects the client or `wait` has passed.
  void acquire(int cancel_descriptor);

  /// The revision that created the key. Each later holder has a higher one.
  [[nodiscard]] const std::string& fencing_token() const { return token_; }
  [[nodiscard]] const std::string& lease() const { return lease_; }
  /// Also resets `updates`.
  [[nodiscard]] standing current() const;
  /// Readable after the standing has changed.
  [[nodiscard]] int updates() const { return updated_.descriptor(); }

private:
  /// The target of the lock's key.
  [[nodiscard]] std::string key_target(const std::string& query = {}) const;
  /// The target of a lease for the lock's key, or with an empty ID that of a grant.
  [[nodiscard]] std::string lease_target(const std::string& id) const;
  /// Returns false if another client holds the key.
  bool try_to_take(endpoints& to);
  /// The same for etcd's locks. The key stays in the queue, and its lease is renewed.
  bool try_to_lead_queue(endpoints& to);
  /// Renews the lease, or grants a new one and returns false.
  bool renew_or_grant(endpoints& to);
  /// Returns the cause if the key is not the one that this client created.
  [[nodiscard]] std::string check_key(endpoints& to) const;
  void keep_renewing();
  void keep_watching();
  void publish(standing now);

  common settings_;
  lock_options options_;
  std::string key_;
  std::string lease_;
  std::string token_;
  std::string predecessor_lease_;  ///< of the holder that this client has last seen
  std::chrono::milliseconds predecessor_seen_{0};
  bool is_queued_ = false;  ///< with `etcd`: the key of `lease_` has been written
  std::chrono::milliseconds renewed_at_{0};
  wakeup key_changed_;
  wakeup updated_;
  wakeup stopping_;
  mutable std::mutex mutex_;
  standing standing_;
  std::thread watcher_;
  std::thread renewer_;
};

}  // namespace quorate::cli
