// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_responses.hpp"

#include "actors/hash.hpp"
#include "actors/idempotency_key.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"

namespace quorate {

namespace {

constexpr std::string_view open_signals_map = "open signals";
constexpr std::string_view responded_signals_map = "responded";
constexpr std::string_view expiring_signals_map = "expiring signal IDs";

std::optional<std::uint64_t> time_of_automatic_id(std::string_view id) {
  return idempotency_key::time_of_automatic(id.substr(id.find('\0') + 1));
}

}  // namespace

std::string run_responses::own_id() {
  const auto* envelope = effects_.envelope();
  if (envelope == nullptr || envelope->signal_id.value_or("").empty())
    return {};
  return (effects_.caller().name + effects_.incarnation() + '\0').append(envelope->signal_id.value_or(""));
}

std::uint64_t run_responses::own_digest(const std::string& type) const {
  return hash_bytes(hash_bytes(0, type), store_.call().message);
}

void run_responses::refuse_retry_to_erased_run() {
  if (const auto id = own_id(); !id.empty() && effects_.is_erased_signal(store_.call(), id))
    throw effect_refused{errc::compacted, std::string{failure_texts::erased_response}};
}

bool run_responses::is_retry(const std::string& type) {
  const auto id = own_id();
  const auto row = id.empty() ? std::nullopt : store_.map_named(known_signals_map).get(id);
  if (const auto made_ms = time_of_automatic_id(id).value_or(0);
      !row && made_ms != 0 && made_ms <= store_.run().forgotten_key_ms())
    throw effect_refused{
        errc::idempotency_expired,
        "This automatic idempotency key is older than the keys that the run remembers, so this "
        "copy of the signal was not delivered."};
  if (!row)
    return false;
  const auto known = effect_rows::parse<workflow_wire::KnownSignal>(*row);
  if (known.digest() != own_digest(type))
    throw effect_refused{errc::idempotency_mismatch,
                         "The run has got another signal with this idempotency key."};
  if (known.lost_response())
    throw effect_refused{errc::compacted, "The run has had this signal, but no longer keeps its response."};
  own_.emplace().set_signal(known.arrival());
  if (known.has_response())
    *own_->mutable_outcome() = known.response();
  return true;
}

void run_responses::open(std::uint64_t arrival, const std::string& type) {
  own_.emplace().set_signal(arrival);
  workflow_wire::OpenSignal signal;
  signal.set_id(own_id());
  signal.set_has_client(effects_.envelope() != nullptr && effects_.envelope()->signal_id);
  if (auto question = effects_.defer_response())
    *signal.mutable_question() = std::move(*question);
  store_.map_named(open_signals_map).put(ordered_key(arrival), signal.SerializeAsString());
  store_.run().set_open_signals(store_.run().open_signals() + 1);
  if (signal.id().empty())
    return;
  workflow_wire::KnownSignal known;
  known.set_arrival(arrival);
  known.set_digest(own_digest(type));
  store_.map_named(known_signals_map).put(signal.id(), known.SerializeAsString());
}

void run_responses::respond(std::uint64_t arrival, const effect_wire::Outcome& outcome) {
  const auto rows = store_.map_named(open_signals_map);
  const auto row = rows.get(ordered_key(arrival));
  if (!row)
    return;
  const auto signal = effect_rows::parse<workflow_wire::OpenSignal>(*row);
  rows.erase(ordered_key(arrival));
  ENSURE(store_.run().open_signals() > 0, "a run does not count one of its open signals");
  store_.run().set_open_signals(store_.run().open_signals() - 1);
  if (!signal.id().empty())
    keep(signal.id(), outcome);
  if (signal.has_question())
    effects_.answer(signal.question(), outcome);
  if (own_ && own_->signal() == arrival) {
    *own_->mutable_outcome() = outcome;
  } else if (signal.has_client()) {
    workflow_wire::Response event;
    event.set_signal(arrival);
    *event.mutable_outcome() = outcome;
    effects_.publish(store_.call(), {std::string{workflow_messages::response}, event.SerializeAsString()});
    // The limits of signals bound these events.
    effects_.reset_limits();
  }
}

bool run_responses::has_sender(std::uint64_t arrival) const {
  const auto signal = effect_rows::parse<workflow_wire::OpenSignal>(
      store_.map_named(open_signals_map).get(ordered_key(arrival)).value_or(""));
  return signal.has_client() || signal.has_question();
}

void run_responses::keep(const std::string& id, const effect_wire::Outcome& outcome) {
  auto& run = store_.run();
  const auto known_rows = store_.map_named(known_signals_map);
  const auto order = store_.map_named(responded_signals_map);
  const auto read = [&](const std::string& of) {
    return effect_rows::parse<workflow_wire::KnownSignal>(known_rows.get(of).value_or(""));
  };
  auto known = read(id);
  *known.mutable_response() = outcome;
  known_rows.put(id, known.SerializeAsString());
  order.put(ordered_key(run.responses_next()), id);
  run.set_responses_next(run.responses_next() + 1);
  run.set_response_bytes(run.response_bytes() + outcome.body().size());
  while (run.responses_next() - run.responses_first() > limits::kept_responses_max ||
         run.response_bytes() > limits::run_bytes_max) {
    const auto oldest = order.get(ordered_key(run.responses_first()));
    ENSURE(oldest, "a run miscounts its kept responses");
    run.set_response_bytes(run.response_bytes() - read(*oldest).response().body().size());
    if (level_of(store_.call()) >= lasting_signal_keys_level)
      keep_only_key(*oldest, read(*oldest));
    else
      known_rows.erase(*oldest);
    order.erase(ordered_key(run.responses_first()));
    run.set_responses_first(run.responses_first() + 1);
  }
}

void run_responses::keep_only_key(const std::string& id, workflow_wire::KnownSignal known) {
  const auto known_rows = store_.map_named(known_signals_map);
  const auto expiring = store_.map_named(expiring_signals_map);
  const auto now_ms = static_cast<std::uint64_t>(effects_.now_ms());
  // More than are added, so that the map shrinks after a burst.
  for (const auto& [key, expired] : expiring.scan({}, {}, ordered_key(now_ms), 2, false)) {
    const auto made_ms = std::min(time_of_automatic_id(expired).value_or(0),
                                  now_ms - std::min(now_ms, idempotency_key::automatic_kept_ms / 2));
    store_.run().set_forgotten_key_ms(std::max(store_.run().forgotten_key_ms(), made_ms));
    known_rows.erase(expired);
    expiring.erase(key);
  }
  const auto kept_ms =
      time_of_automatic_id(id) ? idempotency_key::automatic_kept_ms : idempotency_key::kept_ms;
  expiring.put(ordered_key(now_ms + kept_ms) + ordered_key(known.arrival()), id);
  known.clear_response();
  known.set_lost_response(true);
  known_rows.put(id, known.SerializeAsString());
}

void run_responses::reject_open(const std::string& reason, bool spares_waiting) {
  effect_wire::Outcome outcome;
  outcome.set_kind(effect_wire::Outcome::REJECTED);
  outcome.set_body(reason.substr(0, limits::run_text_bytes_max));
  for (const auto& [key, row] : store_.map_named(open_signals_map).scan({}, {}, {}, SIZE_MAX, false))
    if (!spares_waiting || !store_.map_named("signals").get(key))
      respond(effect_rows::number_in(key), outcome);
}

void run_responses::reject_all(workflow_wire::Status end, std::string_view reason) {
  if (store_.run().open_signals() == 0)
    return;
  const auto has_reason = end != workflow_wire::COMPLETED && !reason.empty();
  reject_open("The run has ended without responding" + (has_reason ? ": " + std::string{reason} : "."),
              false);
}

void run_responses::reject_received() {
  if (store_.run().open_signals() > 0)
    reject_open("The run has restarted without responding.", true);
}

std::string run_responses::result() {
  if (own_ && !own_->has_outcome()) {
    own_->set_event_last(read_effects_head(store_.call().rows).event_last());
    own_->set_shard(effects_.shard());
    own_->set_key(std::string{store_.call().key.value_or("")});
  }
  return own_ ? own_->SerializeAsString() : std::string{};
}

}  // namespace quorate
