// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/run_indexing.hpp"

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/run_index.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

// One step reads this much.
constexpr std::size_t indexing_rows_max = 512;
constexpr std::size_t indexing_bytes_max = std::size_t{2} << 20;

}  // namespace

void index_earlier_runs(machine_state& rows, effect_wire::Head& head, const group_location& at,
                        std::span<const std::string> workflows) {
  std::string run_suffix{static_cast<char>(detail::collection::kind::value)};
  detail::append_key_string(run_suffix, run_value);
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const auto& workflow : workflows) {
    const auto prefix = detail::collection::entities_of(workflow);
    const auto end = store_keys::end_of(prefix);
    if (head.run_indexing() >= end)
      continue;
    const auto is_foreign = actor_features::read(rows, workflow).has_foreign_rows
                                ? foreign_row_test(at.shard, at.shards, rows)
                                : nullptr;
    std::vector<std::pair<std::string, std::optional<run_index::entry>>> runs;
    std::optional<std::string> next;
    rows.scan(std::max(prefix, head.run_indexing()), end, [&](std::string_view row, std::string_view value) {
      if (++count > indexing_rows_max || bytes > indexing_bytes_max) {
        next = row;
        return false;
      }
      bytes += value.size();
      auto rest = row.substr(prefix.size());
      if (auto key = detail::take_key_string(rest); rest == run_suffix && !(is_foreign && is_foreign(row)))
        runs.emplace_back(std::move(key), run_index::entry_of(effect_rows::parse<workflow_wire::Run>(value)));
      return true;
    });
    for (const auto& [key, entry] : runs)
      run_index::update({workflow, key, {}, rows, &rows}, std::nullopt, entry);
    if (next)
      return head.set_run_indexing(std::move(*next));
  }
  head.clear_run_indexing();
}

}  // namespace quorate
