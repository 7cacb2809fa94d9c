// SPDX-License-Identifier: BSD-3-Clause
// The live rows of a segment journal, and the locations of their batches.
#pragma once

#include "actors/journal.hpp"
#include "actors/key_less.hpp"
#include "runtime/storage/segment_file.hpp"

#include <map>
#include <unordered_map>
#include <vector>

namespace quorate {

/// Names a batch in an error message.
[[nodiscard]] std::string batch_name(const group_batch_id& id);

/// The part of a journal that is kept in memory. A new index is replaying: a row may precede the bytes of its batch,
/// unreferenced batches are kept, and live bytes are not counted. Not thread-safe.
/// Invariant: a batch's `rows` is the number of rows that refer to it. After the replay, a batch is removed with its
/// last row, and a file's `live_bytes` is the size of its rows and batches until they are moved to another file.
class segment_index {
public:
  struct stored_row {
    std::string value;
    std::optional<group_batch_id> batch;
    segment_file* home = nullptr;
  };
  struct stored_batch {
    std::shared_ptr<segment_file> home;
    std::size_t at = 0;
    std::uint32_t size = 0;
    std::uint32_t sum = 0;
    std::uint32_t rows = 0;
    bool is_vote = false;  ///< whether its last save since the start was a protocol's
  };

  segment_index() = default;
  segment_index(const segment_index&) = delete;
  segment_index& operator=(const segment_index&) = delete;

  [[nodiscard]] const auto& rows() const { return rows_; }
  [[nodiscard]] const auto& batches() const { return batches_; }

  /// Adds or replaces a row. \pre after the replay, its batch has been located
  void put(std::string key, stored_row row);
  /// Erases the rows in [from, to).
  void erase(const std::string& from, const std::string& to);
  /// Records that an existing row has been written again, to `home`.
  void move_row(const std::string& key, segment_file& home);

  /// Returns the batch's entry, and whether it is new.
  [[nodiscard]] std::pair<stored_batch&, bool> find_or_add(const group_batch_id& id) {
    const auto [entry, is_new] = batches_.try_emplace(id);
    return {entry->second, is_new};
  }
  /// Records that the `size` bytes of `batch` are at offset `at` of `home`.
  void locate(stored_batch& batch, const std::shared_ptr<segment_file>& home, std::size_t at,
              std::size_t size);

  /// Drops the unreferenced batches and counts the live bytes. \pre every row's batch has been located
  void end_replay();

private:
  [[nodiscard]] static std::uint64_t row_bytes(std::string_view key, std::string_view value) {
    return 9 + key.size() + value.size();
  }
  void release(const stored_row& row);

  std::map<std::string, stored_row, key_less> rows_;
  std::unordered_map<group_batch_id, stored_batch, group_batch_id::hash> batches_;
  /// The last row put, by a hash of its key's prefix. A role usually overwrites that row or adds the next one.
  std::vector<decltype(rows_)::iterator> hints_{64, rows_.end()};
  bool replaying_ = true;
};

}  // namespace quorate
