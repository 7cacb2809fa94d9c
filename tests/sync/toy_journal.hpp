// SPDX-License-Identifier: BSD-3-Clause
// The journal rows of one role, for tests of sync strategies.
#pragma once

#include "actors/outbox.hpp"

#include <map>

namespace quorate::testing {

class toy_journal {
public:
  /// Carries out a save, an erasure or a read, and ignores other effects. Returns the result of a read.
  std::optional<journal_rows> run(const effect& e) {
    if (const auto* save = std::get_if<save_effect>(&e))
      rows_[save->key] = {save->key, save->value, save->batch};
    else if (const auto* erase = std::get_if<erase_effect>(&e))
      rows_.erase(rows_.lower_bound(erase->from), rows_.lower_bound(erase->to));
    const auto* read = std::get_if<read_effect>(&e);
    if (read == nullptr)
      return std::nullopt;
    // Few rows at a time, so that a replay takes several reads.
    journal_rows found{read->id, {}, false};
    for (auto row = rows_.lower_bound(read->from);
         row != rows_.lower_bound(read->to) && found.rows.size() < 4; ++row)
      found.rows.push_back(row->second);
    return found;
  }
  [[nodiscard]] bool empty() const { return rows_.empty(); }

private:
  std::map<std::string, journal_row> rows_;
};

}  // namespace quorate::testing
