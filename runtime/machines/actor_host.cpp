// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/actor_host.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/execution_scope.hpp"
#include "actors/wording.hpp"
#include "runtime/state/machine_view.hpp"

#include <map>

namespace quorate {

namespace {

constexpr std::uint32_t unkeyed_message = 1;
constexpr std::uint32_t keyed_message = 2;
constexpr std::size_t rejection_bytes_max = 1024;

// The rows of enabled features start with a zero byte, and those of an actor with its name.
constexpr std::string_view feature_rows{"\0", 1};
constexpr std::string_view feature_rows_end = "\x01";

std::string command_feature(std::string_view actor, std::string_view message) {
  return std::string{actor}.append("/").append(message);
}

/// Returns 0 if the feature is not enabled.
std::uint32_t version_of_feature(const store_view& rows, std::string_view feature) {
  const auto row = rows.get(std::string{feature_rows}.append(feature));
  return row ? byte_reader{*row}.little<std::uint32_t>() : 0;
}

std::string describe_feature(std::string_view feature, std::uint32_t version, bool has_older) {
  const auto slash = feature.find('/');
  const auto actor = "the actor " + quoted(feature.substr(0, slash));
  if (slash == std::string_view::npos)
    return has_older ? "version " + std::to_string(version) + " of " + actor : actor;
  return (has_older ? "a key for the command " : "the command ") + quoted(feature.substr(slash + 1)) +
         " of " + actor;
}

machine_answer malformed_envelope() {
  return {errc::invalid_command, "The request for an actor is malformed, or a name or its key is too long."};
}

machine_answer call_handler(const message_handler& handler, const handler_call& call) {
  // Other exceptions go to the executor, which keeps their texts out of the state: builds may word them
  // differently.
  try {
    if (auto response = handler.run(call))
      return {errc::ok, std::move(*response)};
  } catch (const rejection& e) {
    return {errc::precondition_failed,
            std::string{std::string_view{e.what()}.substr(0, rejection_bytes_max)}};
  }
  return {errc::invalid_command, "The message " + quoted(handler.name) + " for the actor " +
                                     quoted(call.actor) +
                                     " is malformed, or does not match the request's key."};
}

machine_answer run_handler(const message_handler& handler, const handler_call& call) {
  execution_scope::enter_handler(call.actor, handler.name);
  auto answer = call_handler(handler, call);
  execution_scope::leave_handler();
  return answer;
}

std::vector<access_need> actor_needs(access_verb verb, std::string_view request) {
  const auto envelope = parse_envelope(request);
  if (!envelope)
    return {};
  auto key = qualified_key(*envelope);
  if (envelope->key)
    return {access_need::key(verb, key)};
  // '0' follows '/', so this is the range of all the actor's keys.
  return {{verb, 0, std::move(key), std::string{envelope->actor} + '0'}};
}

/// Executes the commands of one batch.
class actor_batch {
public:
  actor_batch(std::span<const replicated_actor> actors, machine_state& state)
      : actors_(actors), state_(state), pending_(&state, state.level()) {}

  machine_answer execute(std::string_view body) {
    const auto envelope = parse_envelope(body);
    if (!envelope)
      return malformed_envelope();
    const auto& type = look_up(*envelope);
    if (type.enabled < (envelope->key ? keyed_message : unkeyed_message))
      return {errc::invalid_command,
              "The actor " + quoted(envelope->actor) + " has no command " + quoted(envelope->message_name) +
                  " in this cluster. A new command works once every member's program has it."};
    ENSURE(type.handler != nullptr,
           "the enabled command " + quoted(envelope->message_name) + " has no handler");
    auto answer = run_handler(*type.handler, {envelope->actor, envelope->key, envelope->message, pending_,
                                              &pending_, type.actor_version});
    if (answer.code == errc::ok)
      commit();
    else
      pending_.undo();
    return answer;
  }

private:
  struct command_type {
    std::uint32_t enabled = 0;
    std::uint32_t actor_version = 0;
    const message_handler* handler = nullptr;
  };

  const command_type& look_up(const actor_envelope& envelope) {
    const auto [entry, is_new] = types_.try_emplace({envelope.actor, envelope.message_name});
    if (is_new) {
      const auto* actor = find_actor(actors_, envelope.actor);
      entry->second = {version_of_feature(state_, command_feature(envelope.actor, envelope.message_name)),
                       version_of_feature(state_, envelope.actor),
                       actor == nullptr ? nullptr : actor->find(envelope.message_name)};
    }
    return entry->second;
  }

  void commit() {
    writes_.clear();
    pending_.keep(writes_);
    for (const auto& op : writes_.ops())
      if (op.what == store_batch::op::kind::put)
        state_.put(op.key, op.value);
      else if (op.what == store_batch::op::kind::erase)
        state_.erase(op.key);
      else
        state_.erase_range(op.key, op.value);
  }

  std::span<const replicated_actor> actors_;
  machine_state& state_;
  batch_state pending_;  ///< the writes of the current command
  store_batch writes_;
  std::map<std::pair<std::string_view, std::string_view>, command_type> types_;
};

}  // namespace

bool actor_host::is_enabled(const store_view& rows, std::string_view actor, std::string_view message) {
  return version_of_feature(rows, command_feature(actor, message)) != 0;
}

std::optional<std::uint32_t> actor_host::enabled_version(const store_view& rows, std::string_view actor) {
  const auto version = version_of_feature(rows, actor);
  return version == 0 ? std::nullopt : std::optional{version};
}

void actor_host::apply(log_index, std::span<const command_view> commands, machine_state& state,
                       std::vector<machine_answer>& answers) {
  // Members of release 4716c50 give this answer, and it becomes part of the state.
  if (state.level() < program_features_level) {
    answers.insert(answers.end(), commands.size(), {errc::invalid_command, "This cluster has no service 2."});
    return;
  }
  actor_batch batch{*actors_, state};
  for (const auto& c : commands)
    answers.push_back(batch.execute(c.body));
}

machine_answer actor_host::query(std::string_view request, const store_view& view) const {
  const auto envelope = parse_envelope(request);
  if (!envelope)
    return malformed_envelope();
  const auto* handler = find_handler(*envelope);
  if (handler == nullptr || !handler->is_query)
    return {errc::invalid_command, "The actor " + quoted(envelope->actor) + " has no query " +
                                       quoted(envelope->message_name) + " in this node's program."};
  const auto* actor = find_actor(*actors_, envelope->actor);
  return run_handler(*handler, {envelope->actor, envelope->key, envelope->message, view, nullptr,
                                enabled_version(view, actor->name).value_or(actor->version)});
}

const message_handler* actor_host::find_handler(const actor_envelope& envelope) const {
  const auto* actor = find_actor(*actors_, envelope.actor);
  return actor == nullptr ? nullptr : actor->find(envelope.message_name);
}

std::optional<std::string> actor_host::user_query_type(std::string_view request) const {
  const auto envelope = parse_envelope(request);
  if (!envelope || find_handler(*envelope) == nullptr)
    return std::nullopt;
  return command_feature(envelope->actor, envelope->message_name);
}

bool actor_host::frees_space(const command_view& command) const {
  const auto envelope = parse_envelope(command.body);
  const auto* handler = envelope ? find_handler(*envelope) : nullptr;
  try {
    return handler != nullptr && handler->frees_space && handler->frees_space(envelope->message);
  } catch (const std::exception&) {
    return false;
  }
}

std::vector<access_need> actor_host::needs(const command_view& command) const {
  return actor_needs(access_verb::write, command.body);
}

std::vector<access_need> actor_host::needs_to_ask(std::string_view request) const {
  return actor_needs(access_verb::read, request);
}

feature_set actor_host::features() const {
  feature_set own;
  for (const auto& actor : *actors_) {
    own.emplace(actor.name, actor.version);
    for (const auto& handler : actor.handlers)
      if (!handler.is_query)
        own.emplace(command_feature(actor.name, handler.name),
                    handler.key_of ? keyed_message : unkeyed_message);
  }
  return own;
}

void actor_host::enable(const feature_set& common, machine_state& state) const {
  for (const auto& [feature, version] : common)
    if (version > version_of_feature(state, feature)) {
      std::string row;
      put_little(row, version);
      state.put(std::string{feature_rows} + feature, std::move(row));
    }
}

status actor_host::check_enabled(const store_view& state) const {
  const auto own = features();
  status missing;
  state.scan(feature_rows, feature_rows_end, [&](std::string_view key, std::string_view row) {
    const auto feature = key.substr(feature_rows.size());
    const auto version = byte_reader{row}.little<std::uint32_t>();
    if (const auto found = own.find(feature); found == own.end() || found->second < version)
      missing = failure{errc::bad_config,
                        "the cluster uses " + describe_feature(feature, version, found != own.end()) +
                            ", which this program lacks; run this node with the cluster's current program"};
    return !missing;
  });
  return missing;
}

}  // namespace quorate
