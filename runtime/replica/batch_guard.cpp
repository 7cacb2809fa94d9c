// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/batch_guard.hpp"

#include "actors/hash.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/framework/replicated/crash_texts.hpp"

#include <algorithm>
#include <ranges>

namespace quorate {

namespace {

using suspension = wire::HandlerCall;

/// A sample delays its replica, and a slow call is no crash.
constexpr duration sample_time_max = std::chrono::seconds{5};

suspension named_call(const guarded_call& call, std::uint64_t hash, log_index index) {
  suspension named;
  named.set_actor(std::string{call.actor});
  named.set_message(std::string{call.message});
  named.set_key(std::string{call.key.substr(0, crash_notes::key_bytes_max)});
  named.set_hash(hash);
  named.set_index(index.value);
  return named;
}

/// Never 0, which stands for several commands.
std::uint64_t id_in_notes(const command_view& command) {
  return detail::hash_word(command.id.session.value, command.id.number.value) | 1U;
}

std::uint64_t command_hash(const command_view& command) {
  return hash_bytes(hash_bytes(0, command.key), command.body);
}

/// Deaths for an unknown reason may have hit a call that is only slow, so a probe that passes excuses some of them.
bool is_convicted(const noted_call* note, probe_result::kind verdict) {
  const auto deaths_max = crash_notes::crash_deaths * (verdict == probe_result::kind::passed ? 2 : 1);
  return verdict == probe_result::kind::crashed || (note != nullptr && note->deaths >= deaths_max);
}

}  // namespace

std::optional<wire::HandlerCall> crashed_call(const crash_notes& notes, group_id group, log_index index,
                                              std::string_view batch) {
  const auto crashes = notes.crashes();
  // The last note is the most precise one.
  const auto crash = std::find_if(crashes.rbegin(), crashes.rend(), [&](const noted_call& one) {
    return !one.is_query && one.group == group && one.index == index && one.faults > 0;
  });
  if (crash == crashes.rend())
    return std::nullopt;
  if (!crash->actor.empty())
    return named_call({crash->actor, crash->message, crash->key}, crash->key_hash, index);
  if (const auto commands = decode_commands(batch))
    for (const auto& command : *commands)
      if (id_in_notes(command) == crash->id)
        return named_call({{}, {}, command.key}, command_hash(command), index);
  return named_call({}, 0, index);
}

batch_guard::batch_guard(setup given)
    : handler_guard(given.own.crashes.get(), given.group, given.index, crash_notes::slot_use::batch),
      setup_(std::move(given)) {
  if (setup_.trial == trial_kind::none || !setup_.own.crashes)
    return;
  notes_ = setup_.own.crashes->crashes();
  std::erase_if(notes_, [this](const noted_call& one) {
    return one.is_query || one.group != setup_.group || one.index != setup_.index;
  });
  has_passed_notes_ = notes_.empty();
}

bool batch_guard::take_bytes(std::size_t bytes) {
  const auto fits = bytes <= bytes_left_;
  bytes_left_ -= fits ? bytes : 0;
  return fits;
}

probe_result batch_guard::probe(const guarded_call& call, std::span<const command_view> commands,
                                bool stops_runs) {
  if (!setup_.own.probes)
    return {};
  slot().enter_probe(call);
  auto result = setup_.own.probes->probe(
      {.machine = &setup_.own.machine,
       .commands = commands,
       .state = state_,
       .level = setup_.level,
       .index = setup_.index,
       .stops_runs = stops_runs,
       .is_aborted = [this] { return slot().is_probe_aborted(); },
       .patience = setup_.trial == trial_kind::sample ? sample_time_max : duration::max()});
  slot().leave_handler();
  return result;
}

bool batch_guard::may_majority_refuse() const {
  return shows_only_confirmed(setup_.programs.get(), setup_.level);
}

void batch_guard::add_entry(wire::HandlerCall call) {
  // A machine executes its commands again, one by one, if one of them throws.
  if (!crashed_.empty() && is_same_call(crashed_.back(), call))
    return;
  setup_.record->add_crash(call);
  crashed_.push_back(std::move(call));
}

std::string batch_guard::add_crash(const guarded_call& call, std::uint64_t hash) {
  setup_.own.crashes->add_suspect(call.actor, call.message);
  auto entry = named_call(call, hash, setup_.index);
  const auto is_probed = may_majority_refuse() && setup_.own.probes && setup_.own.probes->is_available();
  entry.set_scope(is_probed ? suspension::NONE : suspension::KEY);
  add_entry(std::move(entry));
  return is_probed ? crashed_call_text(call) : suspended_key_text(call);
}

// --- handlers of actors --------------------------------------------------------------------------

std::optional<std::string> batch_guard::refusal_by_state(const guarded_call& call) const {
  const auto hash = hash_bytes(0, call.key);
  std::size_t keys = 0;
  auto is_type_suspended = false;
  for (const auto& one : setup_.programs->suspensions()) {
    const auto is_of_type = one.actor() == call.actor && one.message() == call.message;
    // Any message of a run replays the same function.
    if (one.scope() == suspension::KEY && one.hash() == hash &&
        (call.is_workflow ? one.actor() == call.actor : is_of_type))
      return suspended_key_text(call);
    keys += is_of_type && one.scope() == suspension::KEY ? 1 : 0;
    is_type_suspended |= is_of_type && (one.scope() == suspension::ALL ||
                                        (one.scope() == suspension::CLIENTS && call.is_client));
  }
  if (!may_majority_refuse())
    is_type_suspended |= keys >= (call.is_client ? suspended_keys_for_clients : suspended_keys_for_all);
  return is_type_suspended ? std::optional{suspended_type_text(call)} : std::nullopt;
}

std::optional<std::string> batch_guard::refusal_by_node(const guarded_call& call, const noted_call* note,
                                                        const lone_command& alone) {
  const auto crashes = setup_.own.crashes->crashes_of_type(call, false);
  if (!crashes && note == nullptr)
    return std::nullopt;
  const auto hash = hash_bytes(0, call.key);
  std::string body;
  if (note != nullptr && note->faults > 0)
    return add_crash(call, hash);
  if (is_convicted(note, probe(call, std::array{alone(body)}).what))
    return add_crash(call, hash);
  const auto crashes_max = call.is_client ? suspended_keys_for_clients : suspended_keys_for_all;
  // A handler that is not deterministic may never get to the note again.
  if (crashes.value_or(0) < (has_passed_notes_ ? crashes_max : 2 * suspended_keys_for_all))
    return std::nullopt;
  if (!may_majority_refuse())
    return add_crash(call, hash);
  auto entry = named_call({call.actor, call.message, {}}, 0, setup_.index);
  entry.set_scope(call.is_client ? suspension::CLIENTS : suspension::ALL);
  add_entry(std::move(entry));
  return suspended_type_text(call);
}

bool batch_guard::crashes_without_replay(const guarded_call& call, const noted_call* note,
                                         const lone_command& alone) {
  if (setup_.trial == trial_kind::none)
    return false;
  std::string body;
  const auto has_crashed = (note != nullptr && note->faults * crash_notes::crash_deaths + note->deaths >=
                                                   2 * crash_notes::crash_deaths) ||
                           probe(call, std::array{alone(body)}, true).what == probe_result::kind::crashed;
  if (has_crashed)
    static_cast<void>(add_crash(call, hash_bytes(0, call.key)));
  return has_crashed;
}

std::optional<std::string> batch_guard::enter(const guarded_call& call, const lone_command& alone) {
  replay_refusal_.reset();
  const auto found = std::ranges::find_if(notes_, [&](const noted_call& one) { return one.is(call); });
  const auto* note = found != notes_.end() ? &*found : nullptr;
  has_passed_notes_ = has_passed_notes_ || note == &notes_.back();
  auto refusal = setup_.programs->suspensions().empty() ? std::nullopt : refusal_by_state(call);
  if (!refusal && setup_.trial != trial_kind::none && setup_.own.crashes)
    refusal = refusal_by_node(call, note, alone);
  // A run records its message and stops, so that it can be retried. If that crashes too, the message fails.
  if (refusal && (!call.is_workflow || (call.is_client && *refusal == suspended_type_text(call)) ||
                  crashes_without_replay(call, note, alone)))
    return refusal;
  replay_refusal_ = std::move(refusal);
  slot().enter_handler(call);
  return std::nullopt;
}

void batch_guard::leave(const guarded_call& call, std::uint64_t digest) {
  handler_guard::leave(call, digest);
  if (setup_.record != nullptr)
    setup_.record->add_call(call, digest);
}

const std::string* batch_guard::replay_refusal() const {
  return replay_refusal_ ? &*replay_refusal_ : nullptr;
}

// --- commands of a custom state machine ----------------------------------------------------------

bool batch_guard::is_for_custom_machine(const command_view& command) const {
  return setup_.machine.calls_user_code(command) && !setup_.machine.needs_time(command);
}

std::optional<std::string> batch_guard::refuse_commands(std::span<const command_view> commands) {
  const auto& first = commands.front();
  const auto is_alone = commands.size() == 1;
  const guarded_call call{
      {}, {}, is_alone ? first.key : std::string_view{}, is_alone ? id_in_notes(first) : 0};
  const auto refuse = [&] {
    return is_alone ? add_crash(call, command_hash(first)) : suspended_key_text(call);
  };
  for (const auto& one : setup_.programs->suspensions())
    if (one.actor().empty() && one.scope() == suspension::KEY &&
        std::ranges::contains(commands, one.hash(), command_hash))
      return suspended_key_text(call);
  if (setup_.trial == trial_kind::none || !setup_.own.crashes)
    return std::nullopt;

  const auto found = std::ranges::find_if(notes_, [&](const noted_call& one) {
    return one.actor.empty() &&
           ((one.id == 0 && !is_alone) || std::ranges::contains(commands, one.id, id_in_notes));
  });
  const auto* note = found != notes_.end() ? &*found : nullptr;
  if (note != nullptr && note->faults > 0)
    return refuse();
  const auto crashes = setup_.own.crashes->crashes_of_type(call, false);
  const auto is_suspect = crashes && std::ranges::any_of(commands, [this](const auto& one) {
                            return is_for_custom_machine(one);
                          });
  if ((note != nullptr || is_suspect) && is_convicted(note, probe(call, commands).what))
    return refuse();
  // Without types to suspend, only the crashes of one batch can be bounded.
  if (is_suspect && notes_.size() >= suspended_keys_for_all && crashed_.size() + 1 >= notes_.size())
    return refuse();
  return std::nullopt;
}

void batch_guard::take_sample(std::span<const command_view> commands) {
  std::vector<command_view> sampled;
  std::ranges::copy_if(commands, std::back_inserter(sampled),
                       [this](const command_view& one) { return setup_.machine.calls_user_code(one); });
  const auto result = sampled.empty() ? probe_result{} : probe({}, sampled);
  if (result.what == probe_result::kind::crashed)
    add_entry(named_call({result.actor, result.message, result.key}, 0, setup_.index));
}

std::optional<std::string> batch_guard::enter_machine(std::span<const command_view> commands,
                                                      const machine_state& state) {
  state_ = &state;
  if (setup_.trial == trial_kind::sample) {
    if (!std::exchange(has_sampled_, true))
      take_sample(commands);
    return std::string{};
  }
  if (setup_.trial != trial_kind::none || !setup_.programs->suspensions().empty())
    if (auto refusal = refuse_commands(commands))
      return refusal;
  slot().enter_machine(commands.size() == 1 ? id_in_notes(commands.front()) : 0);
  return std::nullopt;
}

}  // namespace quorate
