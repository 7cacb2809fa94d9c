// SPDX-License-Identifier: BSD-3-Clause
// Finds the entry that a key had at an earlier revision.
#pragma once

#include "runtime/machines/kv/reading.hpp"

#include <map>

namespace quorate::kvs {

/// Calls `each` for the changes in the rows from key `from_row` on, in order, and subtracts each row's cost from `allowance`:
/// 1 per row, per 8 changes and per KiB. Stops after the row that uses it up, or for which `each` returned false.
/// `after_row`, if set, gets the key and the bytes of each row after its changes.
/// \returns the key at which to continue, or nothing at the end of the history
std::optional<std::string>
scan_changes(const store_view& rows, std::string_view from_row, std::int64_t& allowance,
             const std::function<bool(const change&)>& each,
             const std::function<void(std::string_view, std::string_view)>& after_row = {});

/// The history rows that searches for one past place have read. Rows of changes never change, so the notes stay valid
/// until that place is compacted, and the pages of a list can share them.
struct history_notes {
  /// Rows of changes that were read, by key, since many keys share a row. Charges to the budget do not depend
  /// on it.
  std::map<std::string, std::string, std::less<>> rows;
  std::size_t rows_bytes = 0;
  std::map<std::string, place, std::less<>> first_changes;  ///< from that place on, found by the forward scan
  std::size_t first_changes_bytes = 0;
  std::int64_t forward_allowance = 0;  ///< negative after a row that cost more than was left
  /// Where the forward scan continues: empty before it begins, nothing after it has ended.
  std::optional<std::string> forward_row = std::string{};
};

/// Looks up the past entries of keys in one range, in ascending order of the keys.
///
/// Every change holds the key's previous entry, so the wanted entry is in the key's first change from `before` on. Walking back
/// from the current entry reaches that change, at one lookup per later version. Two shortcuts get effort in proportion to the walk:
/// a forward scan from `before`, shared by all keys, which soon meets a key that changes often; and a bisection, which finds
/// where a key began to change often.
///
/// From feature level 4 on the effort counts against a command's budget, so changing it needs a new level.
class history_search {
public:
  /// The arguments are those of `moment`, and outlive this object.
  history_search(const store_view& rows, const key_range& range, place before, const change_writer* pending,
                 row_budget* budget, history_notes* notes = nullptr)
      : rows_(rows), range_(range), before_(before), pending_(pending), budget_(budget),
        notes_(notes != nullptr ? *notes : own_notes_) {}
  history_search(const history_search&) = delete;
  history_search& operator=(const history_search&) = delete;

  /// The encoded entry that `key` had, given its current row. Nothing if it did not exist, or if the budget is exceeded.
  [[nodiscard]] std::optional<std::string> entry_of(std::string_view key, std::string row);

private:
  /// The result is valid until the next call.
  [[nodiscard]] change find(place at);
  /// The row of changes that contains `at`, from the cache if possible; empty if there is none.
  [[nodiscard]] std::string_view row_with(place at);
  /// Extends the notes' `first_changes`, for keys from `key` on.
  void scan_forward(std::string_view key, std::int64_t allowance);
  /// A change of `key` between `before_` and its change `latest`, as early as can be found.
  [[nodiscard]] place bisect(std::string_view key, place latest, std::int64_t allowance);
  void charge(std::int64_t cost);

  const store_view& rows_;
  const key_range& range_;
  place before_;
  const change_writer* pending_;
  row_budget* budget_;
  history_notes own_notes_;
  history_notes& notes_;
  std::string_view row_;  ///< the one in the notes that was used last
};

}  // namespace quorate::kvs
