// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/command_classifier.hpp"

#include "actors/admission_hooks.hpp"
#include "actors/service.hpp"

namespace quorate {

namespace {

// Protobuf tags in a key-value command.
constexpr char revoke_tag = 6 << 3 | 2;
constexpr char keep_alive_tag = 7 << 3 | 2;

}  // namespace

bool is_freeing(const state_machine* machine, const command_view& c) {
  try {
    return machine != nullptr && machine->frees_space(c);
  } catch (const std::exception&) {
    // A command that the machine cannot parse must not end the node.
    return false;
  }
}

bool is_exempt_from_overload(const state_machine* machine, const command_view& c) {
  if (c.kind != command_kind::machine)
    return true;
  const auto has_service = c.body.starts_with(static_cast<char>(key_value_service));
  const auto body = c.body.substr(has_service ? 1 : 0);
  return (body.starts_with(keep_alive_tag) || body.starts_with(revoke_tag)) && is_freeing(machine, c) &&
         machine->name() == (has_service ? "services" : "key_value");
}

command_kind command_kind_of(const client_request& request) {
  return request.about_keyspaces ? command_kind::shard_map
         : request.about_users   ? command_kind::access
         : request.about_cut     ? command_kind::cut
         : request.from_node     ? command_kind::node
                                 : command_kind::machine;
}

status command_classifier::check(const client_request& request) {
  if (request.about_users || request.about_keyspaces || request.about_cut)
    return std::nullopt;
  return fault_of({{}, 0, command_kind::machine, request.key, request.body.view()});
}

status command_classifier::check(const command& c) {
  if (c.kind != command_kind::machine)
    return std::nullopt;
  return fault_of({c.id, c.done_below, c.kind, c.key, c.body.view()});
}

const state_machine* command_classifier::machine() {
  if (!machine_ && make_machine_)
    machine_ = make_machine_();
  return machine_.get();
}

status command_classifier::fault_of(const command_view& c) {
  if (hooks_ == nullptr && machine() != nullptr)
    hooks_ = &admission_hooks::in(*machine_);
  return hooks_ != nullptr ? hooks_->check_on_arrival(c) : std::nullopt;
}

errc command_classifier::verdict(const admission& may, const client_request& request) {
  if (may.lag.refuses_write(request.timeout) && !may.majority_lost &&
      !is_exempt_from_overload(machine(),
                               {{}, 0, command_kind_of(request), request.key, request.body.view()}))
    return errc::overloaded;
  if (may.room_to_grow)
    return may.verdict(command_class::growing, request.wait);
  if (request.frees_space)
    return may.verdict(command_class::freeing, request.wait);
  const auto kind = request.about_users ? command_kind::access : command_kind::machine;
  return may.verdict(class_of({{}, 0, kind, request.key, request.body.view()}), request.wait);
}

errc command_classifier::verdict(const admission& may, const command& c) {
  // The client's deadline is not known here.
  if ((may.lag.refuses_write(duration::max()) || may.lag.pace == member_pace::lagging) &&
      !may.majority_lost &&
      !is_exempt_from_overload(machine(), {c.id, c.done_below, c.kind, c.key, c.body.view()}))
    return errc::overloaded;
  if (may.room_to_grow)
    return may.verdict(command_class::growing, false);
  return may.verdict(class_of({c.id, c.done_below, c.kind, c.key, c.body.view()}), false);
}

command_class command_classifier::class_of(const command_view& c) {
  return c.kind != command_kind::machine || is_freeing(machine(), c) ? command_class::freeing
                                                                     : command_class::growing;
}

}  // namespace quorate
