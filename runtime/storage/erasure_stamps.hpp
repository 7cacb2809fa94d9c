// SPDX-License-Identifier: BSD-3-Clause
// Remembers when ranges of keys were erased.
#pragma once

#include "runtime/storage/row_table.hpp"

#include <atomic>
#include <map>
#include <shared_mutex>

namespace quorate {

/// A hash table cannot find the rows of a range, so the row cache checks each row against this instead. Thread-safe.
/// Invariant: a key's stamp is at least that of the last erasure that covered it. It may be higher, because neighbouring
/// ranges are joined to bound the memory.
class erasure_stamps {
public:
  static constexpr std::size_t bounds_max = 1'024;

  /// \pre from < to, and `stamp` is higher than all before
  void erase(const std::string& from, const std::string& to, write_stamp stamp);
  void erase_all(write_stamp stamp);
  /// Whether the key may have been erased after `stamp`.
  [[nodiscard]] bool covers(std::string_view key, write_stamp stamp) const;

private:
  /// Removes up to half of the bounds: those whose neighbours have the longest prefix in common.
  void coarsen();

  std::atomic<write_stamp> newest_ = 0;
  mutable std::shared_mutex mutex_;
  std::map<std::string, write_stamp, std::less<>> bounds_{
      {"", 0}};  ///< each stamp holds up to the next bound
};

}  // namespace quorate
