// SPDX-License-Identifier: BSD-3-Clause
// The time zones that a group's schedules use. Nodes may have different databases, so one node's offsets enter the state.
#pragma once

#include "runtime/framework/effects/effect_tables.hpp"

namespace quorate {

inline constexpr int time_zones_max = 1'024;  ///< of a group

/// Reads the zone from this node's database, from the year 2000 until some years after `time_ms`. Nothing if it is unknown.
[[nodiscard]] std::optional<effect_wire::TimeZone> read_local_time_zone(std::string_view name,
                                                                        std::uint64_t time_ms);

/// Returns the zone as the group has stored it, if it has.
[[nodiscard]] std::optional<effect_wire::TimeZone> stored_time_zone(const store_view& rows,
                                                                    std::string_view name);
/// Whether `offered` is from a later database, or from the same one and reaches further. So members with different databases
/// do not keep replacing each other's.
[[nodiscard]] bool replaces_time_zone(const effect_wire::TimeZone& offered,
                                      const std::optional<effect_wire::TimeZone>& stored);
/// Stores the zone if it replaces the stored one.
void keep_time_zone(machine_state& rows, const effect_wire::TimeZone& offered);

}  // namespace quorate
