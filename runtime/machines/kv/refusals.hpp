// SPDX-License-Identifier: BSD-3-Clause
// Why the key-value store refuses a request, where the error code alone does not say it.
#pragma once

#include "actors/errors.hpp"
#include "runtime/machines/kv/kv.pb.h"

namespace quorate::kvs {

enum class refusal_reason : std::uint8_t {
  other,  ///< see the error code
  empty_key,
  key_too_long,
  value_too_large,
  key_not_found,   ///< a put keeps the value or the lease of a key that does not exist
  value_provided,  ///< together with `ignore_value`
  lease_provided,  ///< together with `ignore_lease`
  duplicate_key,
  too_many_operations,
  nested_too_deeply,
  lease_ttl_out_of_range,
  importing,  ///< the store is closed until an import has finished
};

/// The failure for a reason. Sessions store it, so changing one needs a new feature level.
/// \pre `reason` is neither `other` nor `key_too_long`
[[nodiscard]] failure refusal_for(refusal_reason reason);
[[nodiscard]] failure key_length_refusal(std::size_t key_bytes);

/// The reason of a refused command or query, from its code and its body as stored or as displayed. Works at
/// every feature level.
[[nodiscard]] refusal_reason reason_of(errc code, std::string_view body);

/// Checks that need no state, in etcd's order. For a transaction they cover both branches, whereas the store
/// checks the puts only of the branch that it executes.
[[nodiscard]] status check_request(const msg::Put& put);
[[nodiscard]] status check_request(const msg::Txn& txn);

}  // namespace quorate::kvs
