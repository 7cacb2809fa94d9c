// SPDX-License-Identifier: BSD-3-Clause
// Reads the segment files of a format-1 journal.
#pragma once

#include "runtime/storage/durable_files.hpp"

#include <cstdint>
#include <functional>

namespace quorate::migration {

/// The header of a format-1 segment file.
struct format1_segment {
  std::filesystem::path path;
  std::uint64_t generation = 0;  ///< 0 for a spare file, which holds no records
  std::uint64_t first_record = 0;
  std::uint64_t bytes = 0;
};

/// Errors: corrupt, io_failed.
[[nodiscard]] std::variant<format1_segment, failure> read_segment_header(const std::filesystem::path& path);

/// Receives a record's body and its offset in the file. Returns false if the body is malformed.
using record_handler = std::function<bool(std::size_t offset, std::string_view body)>;

/// Passes each record to `handle`, in order. `end` is the first record of the next segment. Only the newest
/// segment has none, and only there is a torn tail ignored. Errors: corrupt, io_failed.
[[nodiscard]] status read_records(const format1_segment& segment, std::optional<std::uint64_t> end,
                                  const record_handler& handle);

/// Reads `bytes` bytes at `offset`, or fewer at the end of the file. Errors: io_failed.
[[nodiscard]] status read_range(const std::filesystem::path& path, std::uint64_t offset, std::size_t bytes,
                                std::string& out);

}  // namespace quorate::migration
