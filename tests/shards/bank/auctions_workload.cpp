// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/auctions_workload.hpp"

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/workflows/run_store.hpp"
#include "tests/shards/bank/bank_workload.hpp"

namespace quorate::testing::bank::payments {

namespace {

namespace names = workflow_messages;

void publish(const handler_call& call, const Note& note) {
  effects_of(call).publish(call, {message_name<Note>(), encode_value(note)});
}

outcome outcome_of(const effect_wire::Outcome& given) {
  if (given.kind() == effect_wire::Outcome::OK)
    return outcome::ok;
  return given.kind() == effect_wire::Outcome::FAILED ? outcome::failed : outcome::rejected;
}

std::int64_t value_of(const effect_wire::Outcome& given) {
  return outcome_of(given) == outcome::ok ? decode_value<std::int64_t>(given.body()).value_or(-1) : 0;
}

/// Notes the outcome of a question, a call or a task's attempt, unless its step has ended.
void note_answer(const handler_call& call) {
  const auto answer = effect_rows::parse<effect_wire::Answer>(call.message);
  if (run_store{call}.open_item(answer.ticket()) != nullptr)
    publish(call, {fact::reported,
                   answer.ticket().attempt(),
                   outcome_of(answer.outcome()),
                   value_of(answer.outcome()),
                   {},
                   answer.ticket().step()});
}

/// Notes what a check of the task returns just before its heartbeat, whose own turn may run the function.
void note_heartbeat(const message_handler& show, handler_call call) {
  const auto beat = effect_rows::parse<workflow_wire::Extension>(call.message.substr(1)).heartbeat();
  workflow_wire::Show check;
  *check.mutable_task() = beat.ticket();
  const auto encoded = check.SerializeAsString();
  call.message = encoded;
  if (const auto task = task_state_in(show.run(call).value()))
    publish(call, {fact::beat, beat.ticket().attempt(), task->cancelled() ? outcome::cancelled : outcome::ok,
                   std::stoll(beat.progress()), task->progress()});
}

std::optional<std::string> handle_bid(const message_handler& handler, const handler_call& call) {
  const auto id = decode_value<Bid>(call.message).value().id;
  if (!run_store{call}.exists())
    publish(call, {fact::started});
  publish(call, {fact::signalled, id});
  auto receipt = handler.run(call);
  const auto response = effect_rows::parse<workflow_wire::Response>(receipt.value());
  publish(call, {.what = fact::accepted, .id = id, .number = static_cast<std::int64_t>(response.signal())});
  if (response.has_outcome())
    publish(call, note_of_response(response));
  return receipt;
}

actor_request work_on(const effect_wire::Event& task, prng& random, std::int64_t id) {
  const auto& key = task.from().key();
  if (random.chance(75))
    return heartbeat_request(auction_name, key, task.task().ticket(), std::to_string(id));
  effect_wire::Answer answer;
  *answer.mutable_ticket() = task.task().ticket();
  auto& given = *answer.mutable_outcome();
  given.set_kind(random.chance(50) ? effect_wire::Outcome::OK : effect_wire::Outcome::FAILED);
  given.set_type(task.task().result_type());
  given.set_body(encode_value(id));
  return workflow_request(auction_name, names::task_done, key, answer);
}

}  // namespace

Note note_of_response(const workflow_wire::Response& response) {
  return {.what = fact::delivered,
          .how = outcome_of(response.outcome()),
          .value = value_of(response.outcome()),
          .number = static_cast<std::int64_t>(response.signal())};
}

void note_auction_messages(replicated_actor& actor) {
  const auto show = *actor.find(names::show);
  for (auto& handler : actor.handlers)
    handler.run = [show, sound = handler](const handler_call& call) {
      if (sound.name == message_name<Bid>())
        return handle_bid(sound, call);
      if (sound.name == names::task_done && is_extension(call.message))
        note_heartbeat(show, call);
      else if (sound.name == names::task_done || sound.name == names::answer)
        note_answer(call);
      return sound.run(call);
    };
}

actor_request auction_clients::next(prng& random, std::int64_t id,
                                    std::span<const effect_wire::Event> tasks) {
  const auto recent = [&](std::size_t size) {
    return size - 1 - random.below(std::min<std::size_t>(size, 3));
  };
  if (!tasks.empty() && random.chance(55))
    return work_on(tasks[recent(tasks.size())], random, id);
  const auto is_retry = !bids_.empty() && random.chance(30);
  const auto bid = is_retry ? bids_[recent(bids_.size())]
                            : bids_.emplace_back(Bid{"a" + std::to_string(random.below(3)), id});
  const auto draw = [&](std::uint64_t most) { return static_cast<std::int64_t>(random.between(1, most)); };
  const Lot lot{bid.key, draw_account(true, random), id, draw(300), random.chance(50) ? draw(30) : 0};
  const auto request =
      awaiting_response(encode_request<workflow<auction>>(auction_name, bid), std::to_string(bid.id));
  return random.chance(80) ? starting_with(request, message_name<Lot>(), encode_value(lot)) : request;
}

}  // namespace quorate::testing::bank::payments
