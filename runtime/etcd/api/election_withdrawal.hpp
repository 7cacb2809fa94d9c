// SPDX-License-Identifier: BSD-3-Clause
// Removes the key of a Lock or Campaign call that has ended without the lock, unless another call needs it.
#pragma once

#include "runtime/etcd/api/election_keys.hpp"

namespace quorate::etcd {

/// What a call knows about its last write to its key. All calls with one name and lease share the key,
/// whichever nodes serve them. Each writes it, so the key's `mod_revision` identifies the latest claim.
struct key_claim {
  std::int64_t created = 0;   ///< the key's `create_revision`; 0 if the outcome of the write is unknown
  std::int64_t revision = 0;  ///< of the write
  /// No call had been granted the lock with this key before the write.
  bool precedes_grants = false;
};

/// Deletes a key that only this call has written. A shared key gets a short TTL instead, which any call that
/// still waits removes by claiming the key again. Transient failures are retried. `done` may be empty.
/// Invariant: the key is changed only while an older key exists, or while its latest claim is this one and
/// `precedes_grants`. A call is granted the lock only with a claim that leaves neither possible.
/// \pre the call has not been granted the lock, and never will be
void withdraw_claim(context& node, grpc_call_ptr call, principal who, contender_key own, key_claim claim,
                    std::function<void()> done);

}  // namespace quorate::etcd
