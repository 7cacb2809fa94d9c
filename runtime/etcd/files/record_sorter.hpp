// SPDX-License-Identifier: BSD-3-Clause
// Sorts more records than fit in memory.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::etcd_files {

struct sort_space {
  std::size_t memory_bytes = 64U << 20;
  std::filesystem::path directory = {};  ///< for a file without a name, once the memory is full
  std::uint64_t reserve_bytes = 0;       ///< of that disk, which stay free
};

/// A merge sort with one pass over its sorted runs. Throws `bad_file` if the disk fails or is too full.
class record_sorter {
public:
  explicit record_sorter(sort_space space) : space_(std::move(space)) {}
  ~record_sorter();
  record_sorter(const record_sorter&) = delete;
  record_sorter& operator=(const record_sorter&) = delete;

  void add(std::string record);
  /// Visits all records in ascending order. It may be called again.
  void for_each(const std::function<void(std::string_view)>& visit);

private:
  class run_cursor;
  struct block {
    std::uint64_t offset;
    std::size_t bytes;
  };

  void spill();
  void append_block(std::string_view bytes);

  sort_space space_;
  std::vector<std::string> held_;
  std::size_t held_bytes_ = 0;
  int file_ = -1;
  std::uint64_t file_bytes_ = 0;
  std::vector<std::vector<block>> runs_;
};

}  // namespace quorate::etcd_files
