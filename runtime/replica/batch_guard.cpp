// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/batch_guard.hpp"

#include "actors/hash.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string suspension_text(std::string call, std::string_view where = {}) {
  call.front() = call.front() == 't' ? 'T' : 'A';
  return call.append(" has crashed or hung").append(where).append(failure_texts::suspended);
}

std::string suspension_text(const guarded_call& call, std::string_view where = {}) {
  return suspension_text(describe_call(call.actor, call.message, call.key), where);
}

/// It names no key, since the sender may not be allowed to know the others.
std::string type_suspension_text(const guarded_call& call, std::string_view where = {}) {
  return suspension_text(describe_call(call.actor, call.message, {}),
                         " for several keys" + std::string{where});
}

wire::HandlerCall named_call(const guarded_call& call, std::uint64_t hash, log_index index) {
  wire::HandlerCall named;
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

}  // namespace

std::optional<wire::HandlerCall> crashed_call(const crash_notes& notes, group_id group, log_index index,
                                              std::string_view batch) {
  const auto crashes = notes.crashes();
  // The last note is the most precise one.
  const auto crash = std::find_if(crashes.rbegin(), crashes.rend(), [&](const noted_call& one) {
    return !one.is_query && one.group == group && one.index == index;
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
    : handler_guard(given.notes, given.group, given.index, false), setup_(std::move(given)) {
  if (!setup_.is_trial || setup_.notes == nullptr)
    return;
  crashes_ = setup_.notes->crashes();
  std::erase_if(crashes_, [this](const noted_call& one) {
    return one.is_query || one.group != setup_.group || one.index != setup_.index;
  });
}

void batch_guard::add_crash(wire::HandlerCall call) {
  setup_.record->add_crash(call);
  crashed_.push_back(std::move(call));
}

std::optional<std::string> batch_guard::refuse_handler(const guarded_call& call) {
  const auto hash = hash_bytes(0, call.key);
  const auto crash = std::ranges::find_if(crashes_, [&](const noted_call& one) { return one.is(call); });
  auto is_suspended = crash != crashes_.end();
  if (is_suspended)
    add_crash(named_call(call, hash, setup_.index));
  std::size_t keys = 0;
  for (const auto& one : setup_.programs->suspensions()) {
    const auto is_of_type = one.actor() == call.actor && one.message() == call.message;
    keys += is_of_type ? 1 : 0;
    // Any message of a run replays the same function.
    is_suspended =
        is_suspended || (one.hash() == hash && (call.is_workflow ? one.actor() == call.actor : is_of_type));
  }
  if (!is_suspended && call.is_client && keys >= suspended_keys_for_clients)
    return type_suspension_text(call);
  if (!is_suspended && keys < suspended_keys_for_all)
    return std::nullopt;
  auto text = is_suspended ? suspension_text(call) : type_suspension_text(call);
  // A run records its message and stops, so that it can be retried. If that has crashed too, the message fails.
  if (!call.is_workflow || (crash != crashes_.end() && crash->deaths >= 2 * crash_notes::crash_deaths))
    return text;
  replay_refusal_ = std::move(text);
  return std::nullopt;
}

std::optional<std::string> batch_guard::enter(const guarded_call& call) {
  replay_refusal_.reset();
  if (!crashes_.empty() || !setup_.programs->suspensions().empty())
    if (auto refusal = refuse_handler(call))
      return refusal;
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

std::optional<std::string> batch_guard::refuse_command(const command_view& command, bool is_alone) {
  const auto hash = command_hash(command);
  const guarded_call call{{}, {}, command.key};
  const auto has_crashed = std::ranges::any_of(crashes_, [&](const noted_call& one) {
    return one.actor.empty() && (one.id == id_in_notes(command) || (one.id == 0 && !is_alone));
  });
  if (has_crashed && is_alone)
    add_crash(named_call(call, hash, setup_.index));
  const auto is_suspended = std::ranges::any_of(setup_.programs->suspensions(), [&](const auto& one) {
    return one.actor().empty() && one.hash() == hash;
  });
  return has_crashed || is_suspended ? std::optional{suspension_text(call)} : std::nullopt;
}

std::optional<std::string> batch_guard::enter_machine(std::span<const command_view> commands) {
  const auto is_alone = commands.size() == 1;
  const auto& suspended = setup_.programs->suspensions();
  if (!crashes_.empty() ||
      std::ranges::any_of(suspended, [](const auto& one) { return one.actor().empty(); }))
    for (const auto& command : commands)
      if (auto refusal = refuse_command(command, is_alone))
        return refusal;
  slot().enter_machine(is_alone ? id_in_notes(commands.front()) : 0);
  return std::nullopt;
}

bool batch_guard::take_bytes(std::size_t bytes) {
  const auto fits = bytes <= bytes_left_;
  bytes_left_ -= fits ? bytes : 0;
  return fits;
}

query_guard::query_guard(crash_notes& notes, std::string_view request)
    : handler_guard(&notes, {}, {}, true), crashes_(notes.crashes()), request_(hash_bytes(0, request)) {
  std::erase_if(crashes_, [](const noted_call& one) { return !one.is_query; });
  slot().enter_machine(request_);
}

std::optional<std::string> query_guard::refusal() const {
  if (std::ranges::none_of(crashes_,
                           [this](const auto& one) { return one.actor.empty() && one.id == request_; }))
    return std::nullopt;
  return suspension_text(guarded_call{}, " on this node");
}

std::optional<std::string> query_guard::enter(const guarded_call& call) {
  std::size_t keys = 0;
  for (const auto& one : crashes_) {
    if (one.is(call))
      return suspension_text(call, " on this node");
    keys += one.is(guarded_call{call.actor, call.message, one.key}) ? 1 : 0;
  }
  if (keys >= suspended_keys_for_clients)
    return type_suspension_text(call, " on this node");
  slot().enter_handler(call);
  return std::nullopt;
}

}  // namespace quorate
