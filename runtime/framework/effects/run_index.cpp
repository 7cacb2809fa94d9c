// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/run_index.hpp"

#include "actors/bytes.hpp"
#include "runtime/framework/replicated/collection.hpp"

#include <algorithm>

namespace quorate::run_index {

namespace {

using workflow_wire::List;

std::size_t time_bytes(order by) {
  return by == List::KEY ? 0 : sizeof(std::uint64_t);
}

std::vector<std::string> rows_of(const handler_call& call, const std::optional<entry>& run) {
  std::vector<std::string> rows;
  if (!run)
    return rows;
  rows.reserve((run->attributes.size() + 1) * List::Order_ARRAYSIZE);
  for (const auto by : {List::KEY, List::STARTED, List::ENDED}) {
    if (by == List::ENDED && !has_ended(run->status))
      break;
    const auto place = position(by, {run->started_ms, run->ended_ms}, call.key.value());
    rows.push_back(list_prefix(call.actor, by, run->status, {}, {}) + place);
    for (const auto& [name, value] : run->attributes)
      rows.push_back(list_prefix(call.actor, by, run->status, name, value) + place);
  }
  return rows;
}

}  // namespace

std::optional<entry> entry_of(const workflow_wire::Run& run) {
  if (run.id() == 0)
    return std::nullopt;
  entry found{run.status(), run.started_ms(), run.ended_ms(), {}};
  for (const auto& attribute : run.attributes())
    found.attributes.emplace_back(attribute.name(), attribute.value());
  return found;
}

void update(const handler_call& call, const std::optional<entry>& before, const std::optional<entry>& after) {
  if (before == after || level_of(call) < run_search_level)
    return;
  auto rows = rows_of(call, after);
  for (auto& row : rows_of(call, before))
    if (!std::ranges::contains(rows, row))
      call.writable->erase(std::move(row));
  if (!after)
    return;
  std::string times;
  put_little(times, after->started_ms);
  put_little(times, after->ended_ms);
  for (auto& row : rows)
    call.writable->put(std::move(row), times);
}

std::string list_prefix(std::string_view workflow, order by, workflow_wire::Status status,
                        std::string_view name, std::string_view value) {
  auto prefix = detail::collection::prefix_of(workflow, detail::collection::kind::map, run_index_map);
  // The offset of the key, as key_form::at_offset requires. It also keeps one list's prefix from beginning another's.
  constexpr std::size_t fixed_bytes = sizeof(std::uint16_t) + 3;
  put_little(prefix, static_cast<std::uint16_t>(fixed_bytes + name.size() + value.size() + time_bytes(by)));
  prefix.append({static_cast<char>(by), static_cast<char>(status), static_cast<char>(name.size())});
  return std::move(prefix.append(name).append(value));
}

run_times times_in(std::string_view value) {
  byte_reader in{value};
  return {in.little<std::uint64_t>(), in.little<std::uint64_t>()};
}

std::string position(order by, run_times times, std::string_view key) {
  if (by == List::KEY)
    return std::string{key};
  return ordered_key(~(by == List::STARTED ? times.started_ms : times.ended_ms)).append(key);
}

std::string_view key_at(order by, std::string_view position) {
  return position.substr(time_bytes(by));
}

}  // namespace quorate::run_index
