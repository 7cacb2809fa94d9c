// SPDX-License-Identifier: BSD-3-Clause
// The limits of requests with the field `large`, up to which etcd's flags can raise the usual ones.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::kvs {

/// Also the level from which a store can have a quota.
inline constexpr std::uint32_t large_requests_level = 6;

inline constexpr std::size_t large_pair_bytes_max = 10U << 20;
inline constexpr int large_txn_ops_max = 16'384;
inline constexpr int large_txn_parts_max = 3 * large_txn_ops_max;
inline constexpr std::size_t large_request_fields_max = 1U << 20;

}  // namespace quorate::kvs
