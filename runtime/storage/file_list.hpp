// SPDX-License-Identifier: BSD-3-Clause
// The list of files at the start of a checkpoint's stream.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

struct listed_file {
  std::string name;
  std::uint64_t size = 0;
  std::uint64_t from = 0;  ///< the receiver has the bytes before this
};
using file_list = std::vector<listed_file>;

/// The list begins with the length of its rest, in this many bytes.
inline constexpr std::size_t file_list_head_bytes = 4;
inline constexpr std::size_t file_list_bytes_max = 1U << 20;

/// Files are exchanged only between stores for which this is the same.
[[nodiscard]] std::string file_stream_format();
/// Whether this names a table or a blob file, which never changes once it is written.
[[nodiscard]] bool is_data_file(std::string_view name);
[[nodiscard]] bool is_manifest(std::string_view name);

[[nodiscard]] std::string encode(const file_list& files);
/// Nothing unless `bytes` is exactly one list of data files and manifests, in ascending order of their names.
[[nodiscard]] std::optional<file_list> decode_file_list(std::string_view bytes);

}  // namespace quorate
