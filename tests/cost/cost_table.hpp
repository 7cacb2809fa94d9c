// SPDX-License-Identifier: BSD-3-Clause
// The committed counts, and the rules for changing them.
#pragma once

#include "tests/cost/counts.hpp"

#include <map>
#include <string>

namespace quorate::testing::cost {

struct cost_table {
  struct row {
    counts work;
    std::string reason = {};  ///< for the last increase
  };

  std::string toolchain;            ///< the only one for which the allocations hold
  std::map<std::string, row> rows;  ///< by "PROTOCOL/OPERATION/NODE"
};

/// Throws std::runtime_error if the toolchain is missing, or a row is repeated or lacks a count or its reason.
[[nodiscard]] cost_table parse_table(const std::string& text);
[[nodiscard]] std::string format_table(const cost_table& table);

/// Returns a line for each count that differs, and for each row that only one table has. Allocations are compared only if the
/// toolchains are equal.
[[nodiscard]] std::string differences(const cost_table& recorded, const cost_table& measured);

/// Returns the table to commit, in which new and raised rows have `reason`. Throws std::runtime_error if there are such rows and the
/// reason is not one line of text. With another toolchain, the recorded allocations are kept.
[[nodiscard]] cost_table updated(const cost_table& recorded, const cost_table& measured,
                                 const std::string& reason);

}  // namespace quorate::testing::cost
