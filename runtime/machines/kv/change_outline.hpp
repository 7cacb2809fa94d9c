// SPDX-License-Identifier: BSD-3-Clause
// Lets the watch of one key skip the rows of other keys.
#pragma once

#include "runtime/machines/kv/rows.hpp"
#include "runtime/state/row_outline.hpp"

namespace quorate::kvs {

/// The row_outliner for rows of changes.
[[nodiscard]] std::optional<row_outline> outline_of_changes(std::string_view row);

/// Advances a reader's next place to the start of `row`, so that the rows before it do not count as a gap.
void skip_to_row(std::string_view row, std::optional<place>& next);

}  // namespace quorate::kvs
