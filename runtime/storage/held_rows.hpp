// SPDX-License-Identifier: BSD-3-Clause
// Small writes, coalesced before they reach the database.
#pragma once

#include "actors/key_less.hpp"
#include "actors/store.hpp"

#include <map>

namespace quorate {

/// The newest version of each row that some small writes have changed. Most rows of a batch are those of the batch before
/// (applied point, session, counters), and each version costs the database a search and the flush a row to drop.
/// Invariant: at most `rows_max` rows, of at most `bytes_max` bytes.
class held_rows {
public:
  static constexpr std::size_t rows_max = 128;
  /// In a larger write, the rows that repeat are too few to pay for copying the others.
  static constexpr std::size_t write_rows_max = 16;
  static constexpr std::size_t bytes_max = 64 * 1024;

  /// All of them, or none. \returns false where there is no room, or a range is erased
  [[nodiscard]] bool add(const store_batch& changes) {
    using kind = store_batch::op::kind;
    if (changes.ops().size() > write_rows_max || rows_.size() + changes.ops().size() > rows_max)
      return false;
    auto bytes = bytes_;
    for (const auto& op : changes.ops()) {
      bytes += op.key.size() + op.value.size();
      if (op.what == kind::erase_range || bytes > bytes_max)
        return false;
    }
    bytes_ = bytes;
    for (const auto& op : changes.ops())
      if (op.what == kind::put)
        rows_[op.key] = op.value;
      else
        rows_[op.key].reset();
    return true;
  }

  /// Null where the row was not changed; nothing where it was erased.
  [[nodiscard]] const std::optional<std::string>* find(std::string_view key) const {
    const auto row = rows_.find(key);
    return row == rows_.end() ? nullptr : &row->second;
  }

  /// What all writes have come to, in the order of the keys.
  [[nodiscard]] const auto& rows() const { return rows_; }

  /// Of the keys and values of all writes.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  void clear() {
    rows_.clear();
    bytes_ = 0;
  }

private:
  std::map<std::string, std::optional<std::string>, key_less> rows_;
  std::size_t bytes_ = 0;  ///< of all versions
};

}  // namespace quorate
