// SPDX-License-Identifier: BSD-3-Clause
// The rules of the protocol contract, by the names of the checks that enforce them.
#pragma once

#include <span>
#include <string_view>

namespace quorate::testing {

struct protocol_rule {
  std::string_view check;
  std::string_view anchor;  ///< of a section of docs/internals/protocols.md
  std::string_view text;
};

[[nodiscard]] std::span<const protocol_rule> protocol_rules();

/// The rule behind a failure of the form "check: details"; the contract as a whole if the check has none.
[[nodiscard]] const protocol_rule& rule_behind(std::string_view failure);

}  // namespace quorate::testing
