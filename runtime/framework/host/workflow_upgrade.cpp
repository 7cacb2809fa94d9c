// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/workflow_upgrade.hpp"

#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/run_indexing.hpp"
#include "runtime/framework/host/task_adoption.hpp"
#include "runtime/framework/replicated/actor_features.hpp"

#include <vector>

namespace quorate {

namespace {

/// In the order of their rows.
std::vector<std::string> enabled_workflows(const store_view& rows) {
  std::vector<std::string> actors;
  rows.scan(actor_features::rows, actor_features::rows_end, [&](std::string_view key, std::string_view) {
    if (const auto feature = key.substr(actor_features::rows.size()); actor_features::is_actor(feature))
      actors.emplace_back(feature);
    return true;
  });
  std::erase_if(actors, [&](const auto& actor) {
    return actor_features::version_for_actors(rows, actor, workflow_messages::wake) == 0;
  });
  return actors;
}

}  // namespace

void begin_workflow_upgrade(machine_state& rows) {
  effect_tables tables{rows};
  if (tables.head().now_ms() == 0 || enabled_workflows(rows).empty())
    return;
  tables.head().set_task_adoption(std::string{effect_rows::event});
  tables.head().set_run_indexing("");
  tables.save();
}

void continue_workflow_upgrade(machine_state& rows, const group_location& at, std::uint64_t time_ms,
                               std::uint32_t node) {
  effect_tables tables{rows};
  tables.advance_time(time_ms);
  const auto workflows = enabled_workflows(rows);
  if (is_adopting_tasks(tables.head()))
    adopt_earlier_tasks(rows, tables, at, workflows);
  if (tables.head().has_run_indexing())
    index_earlier_runs(rows, tables.head(), at, workflows);
  tables.head().set_ticks(tables.head().ticks() + 1);
  tables.head().set_ticker(node);
  tables.save();
}

}  // namespace quorate
