// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/task_offers.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/queues/task_queue.hpp"
#include "runtime/framework/workflows/run_tasks.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

void task_offers::send(std::string_view queue, const queue_wire::Message& message) {
  effects_.send_to_queue(store_.call(), queue, message);
}

void task_offers::offer(std::string_view queue, queue_wire::Task task) {
  report_ended();
  queue_wire::Message message;
  *message.mutable_offer() = std::move(task);
  send(queue, message);
}

void task_offers::report_ended() {
  for (auto& [queue, ticket] : store_.take_ended_attempts()) {
    queue_wire::Message message;
    *message.mutable_done()->mutable_ticket() = std::move(ticket);
    send(queue, message);
  }
}

void task_offers::withdraw(const workflow_wire::Step& step) {
  queue_wire::Message message;
  *message.mutable_done()->mutable_ticket() = store_.ticket_of(step, 0);
  message.mutable_done()->set_only_if_waiting(true);
  send(queue_of(step), message);
}

bool task_offers::adopt_item(workflow_wire::Step& step, int item, const queue_wire::Message::Adopt* known) {
  auto& state = *step.mutable_items(item);
  const auto has_heartbeat = state.beat_ms() != 0;
  // If heartbeats have a timeout, the run notices their end by itself.
  if (step.kind() != workflow_wire::Step::PERFORM || state.done() || state.is_queued() ||
      state.is_deferred() || state.has_again_ms() || (has_heartbeat && step.heartbeat_ms() != 0))
    return false;
  // A deferral was a heartbeat, after which the worker moved its cursor. Retention erases only events behind all cursors.
  if (has_heartbeat && (known == nullptr || known->was_handled())) {
    state.set_is_deferred(true);
  } else if (known == nullptr) {
    state.set_again_ms(static_cast<std::uint64_t>(effects_.now_ms()));
  } else {
    queue_wire::Task task;
    *task.mutable_event() = known->event();
    task.mutable_event()->clear_previous();
    task.mutable_event()->clear_wait();
    state.set_is_queued(true);
    offer(queue_of(step), std::move(task));
  }
  return true;
}

bool task_offers::adopt(const queue_wire::Message::Adopt& message) {
  if (const auto& ticket = message.event().task().ticket(); message.has_event())
    return awaits_attempt(store_, ticket) &&
           adopt_item(*store_.open_step_at(ticket.step()), static_cast<int>(ticket.item()), &message);
  auto has_changed = false;
  store_.for_each_open_step([&](const workflow_wire::Step& open) {
    for (int item = 0; item < open.items_size(); ++item)
      has_changed = adopt_item(*store_.open_step_at(store_.position_of(open)), item, nullptr) || has_changed;
  });
  return has_changed;
}

void task_offers::note_full(const std::string& queue) {
  auto& all = *effects_.head().mutable_full_queues();
  const auto now_ms = effects_.head().now_ms();
  for (auto one = all.begin(); one != all.end();)
    one = one->workflow() == store_.call().actor ? all.erase(one) : one + 1;
  auto& noted = *all.Add();
  noted.set_workflow(std::string{store_.call().actor});
  noted.set_queue(queue);
  noted.set_until_ms(now_ms + full_queue_notice_ms);
}

void task_offers::require_room() {
  auto& all = *effects_.head().mutable_full_queues();
  const auto full = std::ranges::find(all, store_.call().actor, &effect_wire::FullQueue::workflow);
  if (full == all.end())
    return;
  // The second case follows a reset of the group's time.
  if (const auto now_ms = effects_.head().now_ms();
      full->until_ms() <= now_ms || full->until_ms() > now_ms + full_queue_notice_ms) {
    all.erase(full);
    return;
  }
  throw effect_refused{errc::overloaded,
                       "The task queue " + quoted(full->queue()) +
                           " is full, so the run was not started. Add workers, or raise the limit with "
                           "quorate queue set."};
}

}  // namespace quorate
