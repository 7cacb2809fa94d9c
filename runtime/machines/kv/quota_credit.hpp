// SPDX-License-Identifier: BSD-3-Clause
// How the history counts for the quota.
#pragma once

#include "runtime/machines/kv/rows.hpp"

namespace quorate::kvs {

/// The changes at the compacted revision stay for watchers, with the values that they replaced. If they counted, a store at its
/// quota could stay there after deleting all keys. This row has the bytes that `head::history_bytes` omits for them.
/// Only a store with a quota writes it.
inline constexpr std::string_view quota_credit_key = "q";
inline constexpr std::string_view recount_key = "r";  ///< see history_measure
inline constexpr std::uint32_t counted_versions_level = 7;

[[nodiscard]] inline bool awaits_recount(const head& h, std::uint32_t level) {
  return h.measure == history_measure::recounting ||
         (h.measure == history_measure::stored_rows && h.quota_bytes != 0 && level >= counted_versions_level);
}

/// What a change adds to the history: the version that it has replaced, if any, and its tombstone. With `head::live_bytes`,
/// each version thus counts once. etcd needs at least 36 bytes beyond the key and the value of each.
[[nodiscard]] inline std::size_t counted_bytes(std::string_view key, const entry& now,
                                               const entry* replaced) {
  constexpr std::size_t overhead_bytes = 32;
  return overhead_bytes + (now.deleted ? key.size() : 0) +
         (replaced != nullptr ? key.size() + replaced->value_bytes() : 0);
}

}  // namespace quorate::kvs
