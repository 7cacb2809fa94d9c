// SPDX-License-Identifier: BSD-3-Clause
// Connects a running node's access control to its rules, its state machine and its audit log.
#include "runtime/log/logging.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/running_node.hpp"

#include <algorithm>

namespace quorate {

void running_node::start_access_control() {
  audit = std::make_shared<audit_log>((disk->path() / "audit.log").string(), self.name);
  access_control_setup setup;
  setup.rules = [board = rules] { return board->get(); };
  setup.needs = [machine = machine](const client_request& request) {
    if (request.kind != request_kind::write)
      return needs_of_query(*machine, request.body.view());
    command_view command;
    command.key = request.key;
    command.body = request.body.view();
    return needs_of_command(*machine, command);
  };
  setup.needs_in_state = [this](const command_view& command) {
    std::optional<machine_view> view;
    return needs_in_state(*machine, command, [&]() -> const store_view* {
      const auto record = node->figures().replica.epoch;
      return record && record->level() >= strict_access_level ? nullptr : &view.emplace(state->view());
    });
  };
  setup.alternative_needs = [machine = machine](const client_request& request, const principal& who) {
    return alternative_needs_of_query(*machine, request.body.view(), who, nullptr);
  };
  setup.redactor = [machine = machine](service_id service) {
    const auto* hooks = dynamic_cast<const partial_access*>(machine.get());
    return hooks == nullptr ? nullptr : hooks->redactor_of(service);
  };
  setup.audit = [this](const audit_entry& entry) {
    show(entry);
    return audit->write(entry);
  };
  setup.audit_writes = spec.audit.writes;
  setup.audit_reads = spec.audit.reads;
  access = std::make_shared<access_control>(std::move(setup));
}

std::function<void(shared_rules)> running_node::rules_listener() const {
  return [board = rules, logged = std::vector<std::string>{}](shared_rules now) mutable {
    auto warnings = now->warnings();
    for (const auto& warning : warnings)
      if (std::ranges::find(logged, warning) == logged.end())
        log(severity::warning, "access", warning);
    logged = std::move(warnings);
    board->set(std::move(now));
  };
}

std::string running_node::identity_of_token(std::string_view text) const {
  const auto known = rules->get();
  const auto who = known ? authenticator::owner_of(*known, text) : std::nullopt;
  if (who)
    return who->name + "#" + std::to_string(who->token);
  access->count_authentication_failure();
  return {};
}

}  // namespace quorate
