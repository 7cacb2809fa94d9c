// SPDX-License-Identifier: BSD-3-Clause
// Limits that more than one folder must agree on. Each is reached with a clear error, never by growing.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::limits {

inline constexpr std::size_t command_bytes_max = 1664 * 1024;  ///< key and body of one command
inline constexpr std::size_t key_bytes_max = 4 * 1024;         ///< routing key of one command
inline constexpr std::size_t batch_commands_max = 8192;        ///< commands in one batch
inline constexpr std::size_t batch_bytes_max = 1024 * 1024;  ///< of several commands; one alone may be longer
/// The longest batch that there is, with what stands in front of its commands.
inline constexpr std::size_t long_batch_bytes = command_bytes_max + 4 * 1024;
/// These replace `command_bytes_max` and `outcome_bytes_max` where client_request::is_large and machine_answer::is_large are set.
inline constexpr std::size_t large_command_bytes_max = 11 * 1024 * 1024;
inline constexpr std::size_t large_outcome_bytes_max = 2 * 1024 * 1024;
inline constexpr std::size_t chunk_bytes_max = 1024 * 1024;      ///< one chunk of sync
inline constexpr std::size_t state_part_bytes_max = 256 * 1024;  ///< one part of an answer about a state
inline constexpr std::uint64_t session_window = 65'536;    ///< sequences of a session that are remembered
inline constexpr std::size_t sessions_max = 4'096;         ///< open sessions; the longest unused goes first
inline constexpr std::size_t idempotency_bytes_max = 512;  ///< of an idempotency key, with its owner
inline constexpr std::size_t members_max = 9;              ///< members of one group
inline constexpr std::size_t observers_max = 64;           ///< nodes that follow one group without a vote
inline constexpr std::size_t observers_max_at_level_5 = 1'024;
/// From level 5 on, a cluster with more observers is *large*: its nodes are no longer all connected.
inline constexpr std::size_t small_cluster_observers_max = 16;
/// Each node of a config file needs one of the highest node numbers until it has joined.
inline constexpr std::size_t configured_nodes_max = 1'000;
inline constexpr std::uint32_t node_numbers_max =
    1u << 14;  ///< all numbers of nodes are below; none is given twice
inline constexpr std::size_t outcome_bytes_max =
    64 * 1024;  ///< what a state machine may answer to one command, and is remembered
inline constexpr std::size_t shown_bytes_max =
    4 * 1024 * 1024;  ///< what only the first answer has, in addition
/// The same of all commands of one batch that wait at one node; the others' is made again by queries.
inline constexpr std::size_t shown_of_batch_max = 16 * 1024 * 1024;
/// Memory that must be there before a read is executed: the largest page of the log, with room for its writer to grow.
inline constexpr std::size_t answer_bytes_expected = 2 * 1024 * 1024;

}  // namespace quorate::limits
