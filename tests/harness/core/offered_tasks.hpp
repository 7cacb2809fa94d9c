// SPDX-License-Identifier: BSD-3-Clause
// Lets a test see the tasks that runs offer to their queues.
#pragma once

#include "runtime/framework/host/command_effects.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/replicated/handler_level.hpp"

#include <vector>

namespace quorate::testing {

/// Returns the tasks in the letters of the inbox or the outbox with the numbers [from, to).
inline std::vector<effect_wire::Event> offered_tasks(const store_view& rows, std::string_view table,
                                                     std::uint64_t from, std::uint64_t to) {
  std::vector<effect_wire::Event> tasks;
  for (auto number = from; number < to; ++number) {
    const auto letter =
        effect_rows::parse<effect_wire::Letter>(rows.get(effect_rows::key(table, number)).value_or(""));
    if (const auto message = parse_queue_message(letter.body()); message && message->has_offer())
      tasks.push_back(message->offer().event());
  }
  return tasks;
}

/// Makes the workflow also publish each task that it offers, so that its events are a whole history of its runs.
inline replicated_actor publishing_offers(replicated_actor workflow) {
  for (auto& handler : workflow.handlers)
    handler.run = [proceed = handler.run](const handler_call& call) {
      auto* effects = dynamic_cast<command_effects*>(call.effects);
      if (effects == nullptr || level_of(call) < task_queues_level)
        return proceed(call);
      const auto before = effects->head();
      auto response = proceed(call);
      const auto after = effects->head();
      for (const auto& tasks :
           {offered_tasks(call.rows, effect_rows::inbox, before.inbox_next(), after.inbox_next()),
            offered_tasks(call.rows, effect_rows::outbox, before.outbox_next(), after.outbox_next())})
        for (const auto& task : tasks)
          effects->publish(call, {task.type(), task.body()}, task.task());
      return response;
    };
  return workflow;
}

}  // namespace quorate::testing
