// SPDX-License-Identifier: BSD-3-Clause
// The layout of a bbolt file, version 2, as little-endian machines write it.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::etcd_files::bolt {

// A file is a B+ tree of buckets, each of which is such a tree of records. Sizes are in bytes:
//
//   page            ID 8, kind 2, elements 2, further pages that it spans 4; the elements; their keys and values
//   branch element  offset of the key from the element 4, key size 4, child page 8
//   leaf element    flags 4, offset 4, key size 4, value size 4
//   bucket (value)  root page 8, sequence 8; with root 0, its only leaf follows
//   pages 0 and 1   magic 4, version 4, page size 4, flags 4, root bucket 16, free list 8, pages 8, transaction 8, checksum 8
//
// Source: https://github.com/etcd-io/bbolt

inline constexpr std::uint32_t magic = 0xED0CDAED;
inline constexpr std::uint32_t version = 2;
inline constexpr std::size_t header_bytes = 16;  ///< of a page, an element and a bucket
inline constexpr std::size_t meta_bytes = 64;

inline constexpr std::uint16_t branch_page = 1;
inline constexpr std::uint16_t leaf_page = 2;
inline constexpr std::uint16_t meta_page = 4;
inline constexpr std::uint16_t free_list_page = 16;
inline constexpr std::uint32_t bucket_flag = 1;

/// FNV-1a.
[[nodiscard]] constexpr std::uint64_t checksum_of(std::string_view bytes) {
  std::uint64_t sum = 0xcbf29ce484222325;
  for (const auto byte : bytes)
    sum = (sum ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  return sum;
}

}  // namespace quorate::etcd_files::bolt
