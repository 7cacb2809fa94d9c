// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/payments_mutants.hpp"

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "tests/shards/bank/bank_shapes.hpp"
#include "tests/shards/bank/errands.hpp"
#include "tests/shards/bank/handler_defects.hpp"

namespace quorate::testing::bank::payments {

namespace {

template <int Times>
void reply_arrives(handling& next) {
  if (next.handler.name == reply_name(message_name<Book>()))
    next.times = Times;
}

void ended_run_is_terminated(handling& next) {
  if (next.is_for_payment(workflow_messages::terminate) && !is_extension(next.message))
    next.edit_run([](run_store& stored) { stored.run().set_status(workflow_wire::RUNNING); });
}

void refund_is_empty(handling& next) {
  if (next.handler.name != message_name<Book>())
    return;
  auto booking = decode_value<Book>(next.message).value_or(Book{});
  if (booking.head.id % ids_per_round == slot::refund)
    booking.amount = 0;
  next.message = encode_value(booking);
}

void signal_is_stored_twice(handling& next) {
  if (next.is_for_payment(message_name<Approve>()))
    next.times = 2;
}

void repeated_failure_counts(handling& next) {
  if (!next.is_for_payment(workflow_messages::task_done))
    return;
  auto answer = effect_rows::parse<effect_wire::Answer>(next.message);
  next.edit_run([&](run_store& stored) {
    if (const auto* step = stored.open_step())
      answer.mutable_ticket()->set_attempt(step->items(0).attempt());
  });
  next.message = answer.SerializeAsString();
}

void version_follows_group(handling& next) {
  if (next.is_for_payment(workflow_messages::wake))
    next.edit_run([&](run_store& stored) { stored.run().set_version(next.call.version); });
}

void answer_names_no_run(handling& next) {
  if (!next.is_for_payment(workflow_messages::answer))
    return;
  auto answer = effect_rows::parse<effect_wire::Answer>(next.message);
  next.edit_run([&](run_store& stored) {
    answer.mutable_ticket()->set_run(stored.run().id());
    if (const auto* step = stored.open_step())
      answer.mutable_ticket()->set_digest(step->items(0).digest());
  });
  next.message = answer.SerializeAsString();
}

void retry_ends_wait(handling& next) {
  if (next.is_for_payment(workflow_messages::retry))
    next.edit_run([](run_store& stored) {
      if (auto* step = stored.open_step(); step != nullptr && step->due_ms() != 0)
        step->set_due_ms(1);
    });
}

void cancellation_is_dropped(handling& next) {
  if (next.is_for_payment(workflow_messages::cancel))
    next.times = 0;
}

void review_never_wakes(handling& next) {
  if (next.call.actor == review_name && next.handler.name == workflow_messages::wake &&
      !is_extension(next.message))
    next.times = 0;
}

void unfinished_run_is_erased(handling& next) {
  if (next.is_for_payment(workflow_messages::terminate) && is_extension(next.message))
    next.edit_run([](run_store& stored) { stored.run().set_status(workflow_wire::TERMINATED); });
}

void every_task_is_awaited(handling& next) {
  if (next.is_for_payment(workflow_messages::show))
    next.times = 0;
}

void caller_never_leaves(handling& next) {
  if (next.call.actor == review_name && is_extension(next.message) &&
      next.handler.name == workflow_messages::wake)
    next.times = 0;
}

template <bool Cancels>
void leaving_ignores_the_option(handling& next) {
  if (next.call.actor != review_name || next.handler.name != workflow_messages::wake ||
      !is_extension(next.message))
    return;
  auto request = effect_rows::parse<workflow_wire::Extension>(next.message.substr(1));
  request.mutable_leave()->set_cancel(Cancels);
  next.message = encode_extension(request);
}

template <chore Which>
void follows_earlier_rules(handling& next) {
  if (next.call.actor == errand_name && next.handler.name == workflow_messages::wake &&
      !is_extension(next.message) && chore_of(std::string{next.call.key.value()}) == Which)
    next.edit_run([](run_store& stored) { stored.run().set_is_strict(false); });
}

void all_inputs_are_equal(handling& next) {
  if (next.handler.name == message_name<Errand>())
    next.message = encode_value(Errand{std::string{next.call.key.value()}});
}

template <void (*Defect)(handling&)>
void in_errands(bank_options& how) {
  in_handlers<Defect>(how);
  how.errands = true;
}

/// From level 10, a run whose version changes stops by itself, before the checker sees it.
scenario rolling_restart_at_level_9(std::uint64_t seed) {
  auto plan = rolling_restart(seed);
  plan.level = 9;
  return plan;
}

constexpr bank_mutant all_payment_mutants[] = {
    {"a reply arrives twice", "questions", in_handlers<reply_arrives<2>>, busy},
    {"a reply is lost", "questions", in_handlers<reply_arrives<0>>, busy},
    {"a termination ends a run again", "ends", in_handlers<ended_run_is_terminated>, busy},
    {"a compensation books nothing", "money", in_handlers<refund_is_empty>, busy},
    {"a signal is stored twice", "signals", in_handlers<signal_is_stored_twice>, busy},
    {"a repeated failure of a task counts", "tasks", in_handlers<repeated_failure_counts>, busy},
    {"a run takes its group's version", "versions", in_handlers<version_follows_group, true>,
     rolling_restart_at_level_9},
    {"a reply names no run", "late replies", in_handlers<answer_names_no_run>, busy},
    {"a retry ends a wait", "timers", in_handlers<retry_ends_wait>, busy},
    {"a cancellation is dropped", "cancellations", in_handlers<cancellation_is_dropped>, busy},
    {"a called run never wakes", "progress", in_handlers<review_never_wakes>, busy},
    {"an unfinished run is erased", "ends", in_handlers<unfinished_run_is_erased>, busy},
    {"every task is awaited", "abandoned tasks", in_handlers<every_task_is_awaited>, busy},
    {"a caller never leaves", "called runs", in_handlers<caller_never_leaves>, busy},
    {"every abandoned run is cancelled", "called runs", in_handlers<leaving_ignores_the_option<true>>, busy},
    {"no abandoned run is cancelled", "called runs", in_handlers<leaving_ignores_the_option<false>>, busy},
    {"a run goes on after a dropped failure", "failed steps",
     in_errands<follows_earlier_rules<chore::drops_failure>>, busy},
    {"a run ends with a call open", "open work", in_errands<follows_earlier_rules<chore::leaves_call_open>>,
     busy},
    {"unread signals vanish", "unread signals", in_errands<follows_earlier_rules<chore::leaves_signals>>,
     busy},
    {"a called run misses a cancellation", "cancelled calls",
     in_errands<follows_earlier_rules<chore::calls_for_long>>, busy},
    {"a late answer is dropped", "late effects", in_errands<follows_earlier_rules<chore::asks_hastily>>,
     busy},
    {"a start joins another input", "inputs", in_errands<all_inputs_are_equal>, busy},
};

}  // namespace

std::span<const bank_mutant> payment_mutants() {
  return all_payment_mutants;
}

}  // namespace quorate::testing::bank::payments
