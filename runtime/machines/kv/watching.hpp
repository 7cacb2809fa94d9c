// SPDX-License-Identifier: BSD-3-Clause
// Follows the key-value store's history, row by row.
#pragma once

#include "actors/errors.hpp"
#include "runtime/machines/kv/rows.hpp"

#include <functional>
#include <optional>

namespace quorate::kvs {

/// Calls `each` for the changes of a row from `next` on, and moves `next` behind the row; where it is not set, for all of them.
/// \returns what is wrong, where the row is damaged or begins behind `next`: what lies between is forgotten
/// \pre rows come in their order; some may come again
[[nodiscard]] std::optional<failure> read_changes(std::string_view row, std::optional<place>& next,
                                                  const std::function<void(const change&)>& each);

/// The same from the change with index `at` on, until `each` returns false. `at` is the index of the change during each call, and
/// afterwards that of the first one not read.
[[nodiscard]] std::optional<failure> read_changes(const change_row& row, std::size_t& at,
                                                  std::optional<place>& next,
                                                  const std::function<bool(const change&)>& each);

}  // namespace quorate::kvs
