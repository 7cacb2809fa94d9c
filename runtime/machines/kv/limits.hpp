// SPDX-License-Identifier: BSD-3-Clause
// What the key-value store takes. The same on all nodes for as long as the level of the cluster is: its state follows from them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate::kvs {

inline constexpr std::size_t key_bytes_max = 4 * 1024;
inline constexpr std::size_t pair_bytes_max = 1536 * 1024;  ///< a value with its key and its content type
inline constexpr std::size_t content_type_bytes_max = 256;
inline constexpr int txn_ops_max =
    128;  ///< of comparisons, and of either branch; nested ones share what is left
inline constexpr int txn_depth_max = 8;
inline constexpr int txn_parts_max = 1'024;  ///< comparisons and operations, with all that are nested
inline constexpr std::size_t command_keys_max = 100'000;    ///< that one command deletes, compares or reads
inline constexpr std::size_t command_rows_max = 32u << 20;  ///< bytes of them
inline constexpr std::size_t command_rows_max_at_level_5 = 128u << 20;
/// From this feature level on, deleted keys that a command does not return count apart from its other keys, and without their long values.
inline constexpr std::uint32_t large_deletes_level = 10;
inline constexpr std::size_t deleted_keys_max = 1'000'000;
/// That one command passes, or a query of several parts: deleted keys have rows for as long as their history is kept. Twice what it
/// keeps by itself.
inline constexpr std::size_t looked_rows_max = 2'000'000;
inline constexpr std::size_t batch_changes_max = 64u << 20;  ///< bytes of history that one batch makes
inline constexpr std::size_t commands_read_ahead = 64;       ///< whose keys are fetched together
inline constexpr std::uint64_t leases_max = 1'000'000;
/// Where users are judged; administrators have no such limit.
inline constexpr std::uint64_t leases_of_user_max = 100'000;
inline constexpr int keep_alives_max = 2'048;  ///< in one command

inline constexpr std::uint64_t step_ms = 250;  ///< the least distance from the clock to its horizon
inline constexpr std::uint64_t lease_ms_min = 2'000;
inline constexpr std::uint64_t ttl_ms_max = 9'000'000'000'000;

inline constexpr std::size_t ended_keys_max =
    1'024;  ///< that one command of the clock ends, and what a last lease has more
inline constexpr std::size_t change_row_bytes = 256 * 1024;  ///< a longer row of changes is split
inline constexpr std::size_t swept_rows = 4;  ///< with each batch; more where it has written more
inline constexpr std::size_t swept_rows_max = 1'024;
inline constexpr std::size_t swept_bytes_max = 4u << 20;  ///< read by a batch that finds out what is too much
inline constexpr std::size_t read_bytes_max = 64u << 20;  ///< of entries in the answer to one query
/// The same for Again with `large`: the previous entries of the largest delete.
inline constexpr std::size_t large_again_bytes_max = command_rows_max_at_level_5 + 64 * command_keys_max;
/// Revisions that may have been given out and lost, when a cluster goes on from an earlier moment.
inline constexpr std::uint64_t lost_revisions = 1'000'000'000;

/// From this feature level on, long values have rows of their own.
inline constexpr std::uint32_t value_rows_level = 5;
/// A longer value gets its own row. Up to here, three copies cost less than one more row and its erasure.
inline constexpr std::size_t inline_value_bytes_max = 256;

/// From this feature level on, the clock can rest, and the head row says where an unfinished expiry continues.
inline constexpr std::uint32_t resting_clock_level = 6;

/// Below feature level 8, shards store this text with a command's result, so it must not change.
inline constexpr std::string_view no_leases_in_keyspaces =
    "A lease may span shards, so keyspaces have no leases or locks. Use ttl_ms for keys that expire, or use "
    "leases and locks outside the keyspace.";

/// How much of the past is kept, until a command says otherwise.
struct history_limits {
  std::uint64_t revisions = 1'000'000;
  std::uint64_t bytes = std::uint64_t{1} << 30;
};
inline constexpr std::uint64_t history_bytes_min = 1u << 20;

}  // namespace quorate::kvs
