// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/time_zones.hpp"

#include <chrono>
#include <stdexcept>

namespace quorate {

std::optional<effect_wire::TimeZone> read_local_time_zone(std::string_view name, std::uint64_t time_ms) try {
  using namespace std::chrono;
  const auto* zone = locate_zone(name);
  // A whole year, so that it changes once a year.
  const year_month_day today{floor<days>(sys_time<milliseconds>{milliseconds{time_ms}})};
  const sys_seconds until = sys_days{(today.year() + years{10}) / January / 1};
  effect_wire::TimeZone found;
  found.set_name(std::string{name});
  found.set_version(get_tzdb().version);
  found.set_until_s(until.time_since_epoch().count());
  for (sys_seconds time = sys_days{2000y / January / 1}; time < until;) {
    const auto info = zone->get_info(time);
    if (found.periods().empty() || found.periods().rbegin()->offset_s() != info.offset.count()) {
      auto& period = *found.add_periods();
      period.set_begin_s(time.time_since_epoch().count());
      period.set_offset_s(static_cast<std::int32_t>(info.offset.count()));
    }
    time = info.end;
  }
  return found;
} catch (const std::runtime_error&) {
  return std::nullopt;
}

std::optional<effect_wire::TimeZone> stored_time_zone(const store_view& rows, std::string_view name) {
  return rows.get(std::string{effect_rows::time_zone}.append(name))
      .transform(effect_rows::parse<effect_wire::TimeZone>);
}

bool replaces_time_zone(const effect_wire::TimeZone& offered,
                        const std::optional<effect_wire::TimeZone>& stored) {
  // Otherwise the zone would run out once the node with the latest database has left.
  constexpr std::int64_t outdated_s = std::chrono::seconds{std::chrono::years{5}}.count();
  return !offered.periods().empty() &&
         (!stored || offered.until_s() > stored->until_s() + outdated_s ||
          std::pair{offered.version(), offered.until_s()} > std::pair{stored->version(), stored->until_s()});
}

void keep_time_zone(machine_state& rows, const effect_wire::TimeZone& offered) {
  if (replaces_time_zone(offered, stored_time_zone(rows, offered.name())))
    rows.put(std::string{effect_rows::time_zone} + offered.name(), offered.SerializeAsString());
}

}  // namespace quorate
