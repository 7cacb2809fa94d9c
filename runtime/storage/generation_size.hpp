// SPDX-License-Identifier: BSD-3-Clause
// Estimates the sizes of the two states in a rocks_store's database.
#pragma once

#include "actors/disk_backed.hpp"
#include "runtime/storage/rocks_database.hpp"

namespace quorate {

/// The bytes of a generation in tables. From any thread.
[[nodiscard]] std::uint64_t table_bytes_of(const rocks_database& database, char generation);

/// The bytes of all current files, without the garbage in blob files that compaction has found. From any thread.
[[nodiscard]] std::uint64_t live_file_bytes(const rocks_database& database);

/// The size of the state in the database, of whose files `staged` bytes belong to the other generation. Reads the properties
/// of a few tables. From any thread.
[[nodiscard]] state_size estimate_state_size(const rocks_database& database, std::uint64_t staged);

}  // namespace quorate
