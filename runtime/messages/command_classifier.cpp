// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/command_classifier.hpp"

#include "actors/admission_hooks.hpp"

namespace quorate {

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

status command_classifier::fault_of(const command_view& c) {
  if (!machine_ && make_machine_)
    machine_ = make_machine_();
  return machine_ ? admission_hooks::in(*machine_).check_on_arrival(c) : std::nullopt;
}

errc command_classifier::verdict(const admission& may, const client_request& request) {
  if (may.room_to_grow)
    return may.verdict(command_class::growing, request.wait);
  if (request.frees_space)
    return may.verdict(command_class::freeing, request.wait);
  const auto kind = request.about_users ? command_kind::access : command_kind::machine;
  return may.verdict(class_of({{}, 0, kind, request.key, request.body.view()}), request.wait);
}

errc command_classifier::verdict(const admission& may, const command& c) {
  if (may.room_to_grow)
    return may.verdict(command_class::growing, false);
  return may.verdict(class_of({c.id, c.done_below, c.kind, c.key, c.body.view()}), false);
}

command_class command_classifier::class_of(const command_view& c) {
  if (c.kind != command_kind::machine)
    return command_class::freeing;
  if (!machine_ && make_machine_)
    machine_ = make_machine_();
  try {
    return machine_ && machine_->frees_space(c) ? command_class::freeing : command_class::growing;
  } catch (const std::exception&) {
    // A command that the machine cannot parse must not end the node.
    return command_class::growing;
  }
}

}  // namespace quorate
