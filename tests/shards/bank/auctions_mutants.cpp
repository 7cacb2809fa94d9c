// SPDX-License-Identifier: BSD-3-Clause
// Bugs planted in steps side by side, responses and heartbeats.
#include "runtime/framework/effects/effect_rows.hpp"
#include "tests/shards/bank/auctions.hpp"
#include "tests/shards/bank/bank_shapes.hpp"
#include "tests/shards/bank/handler_defects.hpp"
#include "tests/shards/bank/payments_mutants.hpp"

namespace quorate::testing::bank::payments {

namespace {

using workflow_wire::Step;

void erase_map(const handling& next, std::string_view name) {
  detail::collection::of_entity(next.call, detail::collection::kind::map, name).erase_range({}, std::nullopt);
}

void edit_task(const handling& next, const std::function<void(Step&)>& change) {
  next.edit_run([&](run_store& stored) {
    if (auto* task = stored.open_step_at(static_cast<std::uint32_t>(lot_step::task)))
      change(*task);
  });
}

void retry_is_new(handling& next) {
  erase_map(next, "signal IDs");
}

void waiting_sender_is_forgotten(handling& next) {
  erase_map(next, "open signals");
  next.edit_run([](run_store& stored) { stored.run().clear_open_signals(); });
}

void list_order_decides(handling& next) {
  next.edit_run([](run_store& stored) {
    for (auto& step : *stored.run().mutable_tail()->mutable_ended())
      step.set_arrival(0);
  });
}

void replay_sees_another_winner(handling& next) {
  next.edit_run([](run_store& stored) {
    for (auto& step : *stored.run().mutable_tail()->mutable_steps())
      step.clear_winner();
  });
}

void cancelled_task_loses_result(handling& next) {
  if (next.handler.name != workflow_messages::task_done || is_extension(next.message))
    return;
  auto answer = effect_rows::parse<effect_wire::Answer>(next.message);
  edit_task(next, [&](const Step& task) {
    if (task.cancel_requested())
      answer.mutable_outcome()->set_kind(effect_wire::Outcome::REJECTED);
  });
  next.message = answer.SerializeAsString();
}

void task_is_not_cancelled(handling& next) {
  edit_task(next, [](Step& task) { task.clear_cancel_requested(); });
}

void call_is_not_cancelled(handling& next) {
  if (next.call.actor == appraisal_name && next.handler.name == workflow_messages::wake &&
      is_extension(next.message))
    next.times = 0;
}

void heartbeat_timeout_is_short(handling& next) {
  edit_task(next, [](Step& task) { task.set_heartbeat_ms(1); });
}

void silence_goes_unnoticed(handling& next) {
  edit_task(next, [](Step& task) { task.clear_heartbeat_ms(); });
}

void next_attempt_has_no_progress(handling& next) {
  edit_task(next, [&](const Step& task) {
    if (task.items(0).has_again_ms())
      erase_map(next, "progress");
  });
}

template <void (*Defect)(handling&)>
void in_commands_of_auctions(handling& next) {
  if (next.call.actor == auction_name && !next.handler.is_query)
    Defect(next);
}

template <void (*Defect)(handling&)>
void in_auctions(bank_options& how) {
  in_handlers<in_commands_of_auctions<Defect>>(how);
  how.auctions = true;
}

constexpr bank_mutant all_auction_mutants[] = {
    {"a retried signal is new", "responses", in_auctions<retry_is_new>, busy},
    {"a waiting sender is forgotten", "responses", in_auctions<waiting_sender_is_forgotten>, busy},
    {"the order of the list decides a wait", "winners", in_auctions<list_order_decides>, busy},
    {"a replay sees another winner", "progress", in_auctions<replay_sees_another_winner>, busy},
    {"a cancelled task loses its result", "cancelled steps", in_auctions<cancelled_task_loses_result>, busy},
    {"a task is not cancelled", "cancelled steps", in_auctions<task_is_not_cancelled>, busy},
    {"a started call is not cancelled", "progress",
     [](bank_options& how) {
       in_handlers<call_is_not_cancelled>(how);
       how.auctions = true;
     },
     busy},
    {"an attempt times out despite heartbeats", "heartbeats", in_auctions<heartbeat_timeout_is_short>, busy},
    {"a silent attempt never times out", "heartbeats", in_auctions<silence_goes_unnoticed>, busy},
    {"the next attempt gets no progress", "heartbeats", in_auctions<next_attempt_has_no_progress>, busy},
};

}  // namespace

std::span<const bank_mutant> auction_mutants() {
  return all_auction_mutants;
}

}  // namespace quorate::testing::bank::payments
