// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/queue_survey.hpp"

#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/queues/queue_status.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/framework/workflows/run_census.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

const std::set<std::string>& queues_of_task_types() {
  static const auto queues = [] {
    std::set<std::string> names;
    for (const auto name_of : flow_type_names<true>())
      names.emplace(queue_name(name_of(), {}));
    return names;
  }();
  return queues;
}

actor_figures::queue_limits figures_of_limits(const queue_wire::Limits& set) {
  actor_figures::queue_limits figures;
  if (set.has_concurrency())
    figures.concurrency = set.concurrency();
  if (set.rate().period_ms() != 0)
    figures.rate_per_second = 1000.0 * set.rate().count() / static_cast<double>(set.rate().period_ms());
  return figures;
}

actor_figures::queue figures_of_queue(const std::string& workflow, const queue_wire::Summary& summary) {
  actor_figures::queue queue{.workflow = workflow,
                             .name = summary.name(),
                             .is_of_task_type = queues_of_task_types().contains(summary.name()),
                             .waiting = summary.waiting(),
                             .running = summary.running(),
                             .oldest = actor_figures::age{static_cast<std::int64_t>(summary.oldest_ms())},
                             .workers = summary.workers(),
                             .is_full = summary.is_full(),
                             .limits = figures_of_limits(summary.settings().limits()),
                             .group_limits = figures_of_limits(summary.settings().group_limits()),
                             .waiting_max = summary.settings().waiting_max()};
  for (const auto& type : summary.types())
    queue.types.push_back({type.name(), type.waiting(), type.workers()});
  return queue;
}

}  // namespace

void add_queues(actor_figures::group& group, std::uint32_t shards, const store_view& rows,
                const std::string& workflow, std::uint64_t now_ms) {
  queue_source source{rows, workflow, now_ms};
  if (actor_features::read(rows, workflow).has_foreign_rows)
    source.is_foreign = foreign_row_test(group.shard, shards, rows);
  queue_wire::List wanted;
  wanted.set_limit(surveyed_queues_max);
  const auto listing = list_queues(source, wanted);
  for (const auto& summary : listing.queues())
    group.queues.push_back(figures_of_queue(workflow, summary));
  if (!listing.has_next())
    return;
  group.has_more_queues = true;
  for (const auto& name : queues_of_task_types()) {
    const auto is_listed =
        std::ranges::any_of(listing.queues(), [&](const auto& one) { return one.name() == name; });
    if (is_listed || shard_of(workflow + '/' + queue_key(name), shards) != group.shard)
      continue;
    if (const auto summary = summarize_queue(source, name); !summary.types().empty())
      group.queues.push_back(figures_of_queue(workflow, summary));
  }
}

void add_tasks_without_workers(actor_figures::group& group) {
  for (const auto& queue : group.queues)
    for (const auto& type : queue.types) {
      if (type.waiting == 0 || type.workers > 0 || queue.is_paused())
        continue;
      auto workflow = std::ranges::find(group.workflows, queue.workflow, &actor_figures::workflow::name);
      if (workflow == group.workflows.end())
        workflow = group.workflows.insert(workflow, {queue.workflow});
      auto tasks = std::ranges::find(workflow->tasks, type.name, &actor_figures::waiting_tasks::type);
      if (tasks == workflow->tasks.end())
        tasks = workflow->tasks.insert(tasks, {type.name});
      tasks->overdue += queue.oldest >= run_census::overdue_after ? type.waiting : 0;
      tasks->longest_wait = std::max(tasks->longest_wait, queue.oldest);
    }
}

}  // namespace quorate
