// SPDX-License-Identifier: BSD-3-Clause
// The row that keeps compacted history out of the quota.
// Internal header: it may change in any release.
#pragma once

#include <string_view>

namespace quorate::kvs {

/// The changes at the compacted revision stay for watchers, with the values that they replaced. If they counted, a store at its
/// quota could stay there after deleting all keys. This row has the bytes that `head::history_bytes` omits for them.
/// Only a store with a quota writes it.
inline constexpr std::string_view quota_credit_key = "q";

}  // namespace quorate::kvs
