// SPDX-License-Identifier: BSD-3-Clause
// How a replica saves its log: one row per batch.
#pragma once

#include "actors/outbox.hpp"
#include "sync/messages.hpp"

#include <optional>

namespace quorate::log_rows {

inline constexpr std::string_view prefix = "l";  ///< + index, big-endian
inline constexpr std::string_view end = "m";     ///< behind all rows

[[nodiscard]] std::string key(log_index index);
[[nodiscard]] log_index index_of(const journal_row& row);
/// Where the batch ends in the protocol; the batch itself is what the row refers to.
[[nodiscard]] std::string value(epoch_id epoch, cursor at);
/// Nothing where the row cannot be read.
[[nodiscard]] std::optional<placed_batch> decode(journal_row&& row);
/// The same, but an unreadable row is a fatal storage error.
[[nodiscard]] placed_batch read(journal_row&& row);

}  // namespace quorate::log_rows

/// Single rows of its own.
namespace quorate::replica_rows {

inline constexpr std::string_view mark = "d";       ///< an index, saved to make the log below it durable
inline constexpr std::string_view own_epoch = "e";  ///< + epoch: the replica's cursor in it, and its record
inline constexpr std::string_view digest = "h";     ///< + index, big-endian: see replay_check
inline constexpr std::string_view promised = "p";   ///< a ballot, see result_votes
inline constexpr std::string_view vote = "v";       ///< + index and input, big-endian: see result_votes
inline constexpr std::string_view retired = "x";    ///< the first epoch that is not retired
inline constexpr std::string_view forced = "y";     ///< the record of an epoch that begins by force

}  // namespace quorate::replica_rows
