// SPDX-License-Identifier: BSD-3-Clause
#include "actors/state_machine.hpp"

#include "actors/ensure.hpp"

namespace quorate {

// NOLINTNEXTLINE(performance-unnecessary-value-param): overrides take ownership
void machine_state::erase_range(std::string /*from*/, std::string /*to*/) {
  ENSURE(false, "this machine_state cannot erase ranges: override erase_range, or use batch_state");
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): overrides take ownership
void machine_state::prefetch(std::vector<std::string> /*keys*/) {}

void machine_state::scan(std::string_view /*from*/, std::string_view /*to*/,
                         const std::function<bool(std::string_view, std::string_view)>& /*pair*/) const {
  ENSURE(false, "this machine_state cannot read ranges: override scan, or use batch_state");
}

std::optional<std::pair<std::string, std::string>> machine_state::last(std::string_view /*from*/,
                                                                       std::string_view /*upto*/) const {
  ENSURE(false, "this machine_state cannot read ranges: override last, or use batch_state");
  return std::nullopt;
}

}  // namespace quorate
