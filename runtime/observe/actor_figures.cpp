// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/actor_figures.hpp"

#include <nlohmann/json.hpp>

namespace quorate {

namespace {

nlohmann::ordered_json actor_status_json(const actor_figures::actor& actor) {
  const auto in_ms = [](duration time) { return std::chrono::duration<double, std::milli>(time).count(); };
  nlohmann::ordered_json entry{{"name", actor.name},
                               {"commands", actor.commands.count()},
                               {"queries", actor.queries},
                               {"rejections", actor.rejections},
                               {"exceptions", actor.exceptions},
                               {"handler_ms", in_ms(actor.commands.sum())},
                               {"timers_run", actor.timer_lateness.count()},
                               {"timer_lateness_ms", in_ms(actor.timer_lateness.sum())}};
  if (actor.keyspace)
    entry["keyspace"] = *actor.keyspace;
  return entry;
}

nlohmann::ordered_json workflow_status_json(const actor_figures::workflow& workflow) {
  auto tasks = nlohmann::ordered_json::array();
  for (const auto& one : workflow.tasks)
    tasks.push_back({{"type", one.type}, {"overdue", one.overdue}, {"waited_ms", one.longest_wait.count()}});
  return {{"name", workflow.name}, {"stopped_runs", workflow.stopped_runs}, {"tasks", std::move(tasks)}};
}

nlohmann::ordered_json queue_status_json(const actor_figures::queue& queue) {
  auto types = nlohmann::ordered_json::array();
  for (const auto& one : queue.types)
    types.push_back({{"name", one.name}, {"waiting", one.waiting}, {"workers", one.workers}});
  return {{"workflow", queue.workflow},
          {"name", queue.name},
          {"waiting", queue.waiting},
          {"running", queue.running},
          {"oldest_ms", queue.oldest.count()},
          {"workers", queue.workers},
          {"full", queue.is_full},
          {"paused", queue.is_paused()},
          {"types", std::move(types)}};
}

nlohmann::ordered_json group_status_json(const actor_figures::group& group) {
  auto messages = nlohmann::ordered_json::array();
  for (const auto& one : group.oldest_messages)
    messages.push_back({{"actor", one.actor},
                        {"keyspace", one.keyspace},
                        {"age_ms", one.waited.count()},
                        {"local", one.is_local}});
  auto consumers = nlohmann::ordered_json::array();
  for (const auto& one : group.consumers)
    consumers.push_back({{"actor", one.actor},
                         {"name", one.name},
                         {"lag_ms", one.lag.count()},
                         {"blocks_publishing", one.blocks_publishing},
                         {"types", one.types}});
  auto workflows = nlohmann::ordered_json::array();
  for (const auto& one : group.workflows)
    workflows.push_back(workflow_status_json(one));
  auto queues = nlohmann::ordered_json::array();
  for (const auto& one : group.queues)
    queues.push_back(queue_status_json(one));
  return {{"keyspace", group.keyspace},
          {"shard", group.shard},
          {"timers", group.timers},
          {"messages", group.messages},
          {"events", group.events},
          {"dead_letters", group.dead_letters},
          {"paused", group.paused},
          {"outbox_full", group.outbox_full},
          {"timer_overdue_ms", group.timer_overdue.count()},
          {"time_ahead_ms", group.time_ahead.count()},
          {"oldest_messages", std::move(messages)},
          {"consumers", std::move(consumers)},
          {"misplaced", group.misplaced},
          {"unbound", group.unbound},
          {"without_rule", group.without_rule},
          {"isolated", group.isolated},
          {"workflows", std::move(workflows)},
          {"queues", std::move(queues)},
          {"more_queues", group.has_more_queues}};
}

}  // namespace

std::string actor_status_page(const actor_figures& figures) {
  nlohmann::ordered_json page{{"actors", nlohmann::ordered_json::array()},
                              {"groups", nlohmann::ordered_json::array()}};
  for (const auto& actor : figures.actors)
    page["actors"].push_back(actor_status_json(actor));
  for (const auto& group : figures.groups)
    page["groups"].push_back(group_status_json(group));
  for (const auto& fault : figures.keyspace_faults)
    page["keyspace_faults"].push_back({{"keyspace", fault.keyspace},
                                       {"missing", fault.is_missing},
                                       {"message", fault.message},
                                       {"remedy", fault.remedy}});
  for (const auto& worker : figures.outdated_workers)
    page["outdated_workers"].push_back(
        {{"workflow", worker.workflow}, {"consumer", worker.consumer}, {"silent_ms", worker.silent.count()}});
  return page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace quorate
