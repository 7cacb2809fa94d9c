// SPDX-License-Identifier: BSD-3-Clause
// Lists and repairs a group's timers, messages, dead letters and consumers, for administrators.
#pragma once

#include "runtime/framework/effects/effect_tables.hpp"

namespace quorate {

namespace limits {

/// One page or repair looks at this much of a table, so a filtered page may be empty and still not be the last.
inline constexpr std::size_t inspected_rows_max = 1'000;
inline constexpr std::size_t inspected_bytes_max = std::size_t{1} << 20;

}  // namespace limits

/// Timers are ordered by their due time, or by key and name if an actor is selected. Letters come oldest first.
[[nodiscard]] effect_wire::Listing list_effects(const store_view& rows,
                                                const effect_wire::Inspection& wanted);

/// `tables` are those of `rows`, and the caller saves them. \pre their head has a source, if letters are retried
[[nodiscard]] effect_wire::Repaired repair_effects(machine_state& rows, effect_tables& tables,
                                                   const effect_wire::Repair& repair, std::uint64_t time_ms);

}  // namespace quorate
