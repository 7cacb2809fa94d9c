// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/event_retention.hpp"

namespace quorate {

namespace {

// One command erases this much.
constexpr std::size_t trimmed_events_max = 10'000;
constexpr std::uint64_t trimmed_bytes_max = std::uint64_t{16} << 20;
/// Stays on a full disk, for the subscribers and waits that are under way.
constexpr std::uint64_t recent_event_bytes = std::uint64_t{1} << 20;
constexpr duration trim_pause = std::chrono::milliseconds{100};
constexpr duration trim_check_pause = std::chrono::seconds{1};

bool exceeds(const effect_wire::Retention& limit, const effect_wire::Head& head, std::string_view oldest) {
  const auto is_above = [](std::uint64_t value, std::uint64_t most) { return most != 0 && value > most; };
  const auto time_ms = effect_rows::parse<effect_wire::Event>(oldest).time_ms();
  return is_above(head.events(), limit.events_max()) || is_above(head.event_bytes(), limit.bytes_max()) ||
         is_above(head.now_ms() - std::min(time_ms, head.now_ms()), limit.age_max_ms());
}

/// Returns the keys of the oldest events that `repair` erases, and updates `head` as if they were gone.
std::vector<std::string> excess_events(const store_view& rows, effect_wire::Head& head,
                                       const effect_wire::Repair& repair, std::size_t count_max) {
  const auto end = std::min({handled_position(rows, head) + 1, head.event_last(),
                             repair.has_before() ? repair.before() : UINT64_MAX});
  const auto bytes_before = head.event_bytes();
  std::vector<std::string> keys;
  const auto visit = [&](std::string_view key, std::string_view row) {
    if (!exceeds(head.retention(), head, row) && !exceeds(repair.retention(), head, row))
      return false;
    keys.emplace_back(key);
    count_erased_event(head, key, row);
    return keys.size() < count_max && bytes_before - head.event_bytes() < trimmed_bytes_max;
  };
  if (head.event_erased() + 1 < end)
    rows.scan(effect_rows::key(effect_rows::event, head.event_erased() + 1),
              effect_rows::key(effect_rows::event, end), visit);
  return keys;
}

/// Whether the node may be refusing writes. Its headroom depends on all its stores, so this assumes the largest.
bool is_space_short(const disk_space& space) {
  constexpr std::uint64_t headroom_max = std::uint64_t{128} << 20;
  return space.reserve > 0 && space.free < space.reserve + space.reserve / 4 + headroom_max;
}

}  // namespace

effect_wire::Repaired repair_events(machine_state& rows, effect_wire::Head& head,
                                    const effect_wire::Repair& repair) {
  effect_wire::Repaired result;
  if (rows.level() < event_retention_level)
    return result;
  if (repair.action() == effect_wire::Repair::SET_RETENTION) {
    head.mutable_retention()->MergeFrom(repair.retention());
    head.mutable_retention()->DiscardUnknownFields();
    result.set_count(1);
    return result;
  }
  auto keys = excess_events(rows, head, repair, trimmed_events_max);
  for (auto& key : keys)
    rows.erase(std::move(key));
  result.set_count(keys.size());
  if (!keys.empty())
    result.set_next(head.event_erased() + 1);
  result.set_before(repair.has_before() ? repair.before() : head.event_last());
  return result;
}

event_trimmer::output event_trimmer::step(const store_view& rows, const disk_backed* disk,
                                          std::uint64_t time_ms, time_point now) {
  if (now < check_at_)
    return {std::nullopt, true};
  check_at_ = now + trim_check_pause;
  auto head = read_effects_head(rows);
  const auto is_large = disk != nullptr && head.event_bytes() > recent_event_bytes;
  if (head.events() <= 1 || (!is_large && !head.has_retention()))
    return {};
  effect_wire::Request request;
  auto& repair = *request.mutable_repair();
  repair.set_action(effect_wire::Repair::TRIM_EVENTS);
  if (is_large && is_space_short(disk->space()))
    repair.mutable_retention()->set_bytes_max(recent_event_bytes);
  head.set_now_ms(std::max(head.now_ms(), time_ms));
  if ((!head.has_retention() && !repair.has_retention()) || excess_events(rows, head, repair, 1).empty())
    return {std::nullopt, true};
  check_at_ = now + trim_pause;
  return {encode_effects_request(request), true};
}

}  // namespace quorate
