// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_census.hpp"

#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/workflows/run_tasks.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t run_bytes_per_cost = 128;

/// Adds the unanswered tasks of one run, and returns the cost of reading it.
std::int64_t count_tasks(const handler_call& call, std::uint64_t now_ms, run_census::workflow& counts) {
  const run_store stored{call};
  stored.for_each_open_step([&](const workflow_wire::Step& step) {
    const auto unserved = unserved_tasks(step);
    if (unserved == 0)
      return;
    const std::chrono::milliseconds waited{now_ms - std::min(now_ms, step.began_ms())};
    auto& of_type = counts.tasks_by_type[step.types(0)];
    of_type.longest_wait = std::max(of_type.longest_wait, waited);
    if (waited >= run_census::overdue_after)
      of_type.overdue += unserved;
  });
  return run_census::run_cost + static_cast<std::int64_t>(stored.run().ByteSizeLong() / run_bytes_per_cost);
}

}  // namespace

void run_census::advance(const source& from, std::int64_t& budget) {
  if (!is_counting_)
    return;
  while (actor_ < from.actors.size()) {
    if (from.actors[actor_].workflow != nullptr && (!is_at_tasks_ || from.counts_tasks) &&
        !read_index(from, budget))
      return;
    next_key_.clear();
    if (std::exchange(is_at_tasks_, !is_at_tasks_))
      ++actor_;
  }
  complete_ = std::exchange(partial_, {});
  actor_ = 0;
  is_counting_ = false;
}

bool run_census::read_index(const source& from, std::int64_t& budget) {
  const auto& name = from.actors[actor_].name;
  const auto prefix = detail::collection::prefix_of(name, detail::collection::kind::map,
                                                    is_at_tasks_ ? task_runs_map : stopped_runs_map);
  // A collection would skip the foreign rows by itself, without a limit on their number.
  const auto is_foreign = actor_features::read(from.rows, name).has_foreign_rows
                              ? foreign_row_test(from.shard, from.shards, from.rows)
                              : nullptr;
  auto has_ended = true;
  from.rows.scan(prefix + next_key_, store_keys::end_of(prefix), [&](std::string_view row, std::string_view) {
    next_key_ = row.substr(prefix.size());
    has_ended = budget > 0;
    if (!has_ended)
      return false;
    --budget;
    if (!is_foreign || !is_foreign(row)) {
      if (is_at_tasks_)
        budget -= count_tasks({name, next_key_, {}, from.rows}, from.now_ms, partial_[name]);
      else
        ++partial_[name].stopped;
    }
    next_key_.push_back('\0');
    return true;
  });
  return has_ended;
}

run_census::totals run_census::result() const {
  auto greatest = complete_;
  for (const auto& [name, counted] : partial_) {
    auto& known = greatest[name];
    known.stopped = std::max(known.stopped, counted.stopped);
    for (const auto& [type, waiting] : counted.tasks_by_type) {
      auto& of_type = known.tasks_by_type[type];
      of_type = {std::max(of_type.overdue, waiting.overdue),
                 std::max(of_type.longest_wait, waiting.longest_wait)};
    }
  }
  return greatest;
}

}  // namespace quorate
