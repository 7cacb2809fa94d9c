// SPDX-License-Identifier: BSD-3-Clause
// The sync strategies, by name.
#pragma once

#include "sync/contract.hpp"

#include <span>
#include <string_view>

namespace quorate::sync {

[[nodiscard]] std::span<const strategy> all_strategies();
/// Registers a strategy. Call it at the start of `main`; docs/internals/plugins.md lists the errors.
[[nodiscard]] status add_strategy(strategy own);
/// Null where there is none of that name.
[[nodiscard]] const strategy* find_strategy(std::string_view name);

}  // namespace quorate::sync

namespace quorate {
using sync::add_strategy;
}  // namespace quorate
