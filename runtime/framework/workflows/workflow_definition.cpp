// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/workflow_definition.hpp"

#include "runtime/framework/workflows/run_queries.hpp"
#include "runtime/framework/workflows/run_turn.hpp"

namespace quorate {

namespace {

enum class sent_by : std::uint8_t { client_command, client_query, cluster };

/// `handle` takes the decoded Request and the call, and returns the encoded response.
template <class Request, class Handle>
message_handler& add_handler(replicated_actor& actor, std::string_view name, sent_by sender,
                             const Handle& handle) {
  auto& handler = actor.handlers.emplace_back();
  handler.name = name;
  handler.response_name = "struct";
  handler.is_query = sender == sent_by::client_query;
  handler.is_internal = sender == sent_by::cluster;
  // The envelope has the key, and the message does not repeat it.
  handler.key_of = [](std::string_view) { return std::optional<std::string>{}; };
  handler.run = [handle](const handler_call& call) -> std::optional<std::string> {
    Request request;
    if (!request.ParseFromArray(call.message.data(), static_cast<int>(call.message.size())))
      return std::nullopt;
    return handle(request, call);
  };
  return handler;
}

/// Lets an older message carry one kind of Extension. `handle` takes that and the call, and returns the encoded response.
template <class Handle>
void add_extension(message_handler& carrier, workflow_wire::Extension::WhatCase kind, const Handle& handle) {
  carrier.run = [kind, handle, older = carrier.run](const handler_call& call) -> std::optional<std::string> {
    workflow_wire::Extension request;
    if (!is_extension(call.message) || level_of(call) < run_control_level ||
        !request.ParseFromArray(call.message.data() + 1, static_cast<int>(call.message.size() - 1)) ||
        request.what_case() != kind)
      return older(call);
    return handle(request, call);
  };
}

void add_queue_messages(message_handler& carrier, const std::shared_ptr<const workflow_definition>& flow) {
  carrier.run = [flow, older = carrier.run](const handler_call& call) -> std::optional<std::string> {
    const auto message =
        level_of(call) >= task_queues_level ? parse_queue_message(call.message) : std::nullopt;
    if (!message)
      return older(call);
    run_turn::execute(*flow, call, [&](run_turn& turn) { return turn.hear_queue(*message); });
    return std::string{};
  };
}

std::string encoded_report(workflow_wire::Run run, const handler_call& call) {
  auto& effects = dynamic_cast<command_effects&>(effects_of(call));
  auto report = report_of(call.key.value(), std::move(run), effects.now_ms());
  // A command does not know whether its sender may read the key.
  if (level_of(call) >= strict_runs_level && effects.is_restricted()) {
    workflow_wire::Run bare;
    bare.set_status(report.run().status());
    bare.set_version(report.run().version());
    bare.set_started_ms(report.run().started_ms());
    bare.set_cancel_requested(report.run().cancel_requested());
    hide_steps(report);
    *report.mutable_run() = std::move(bare);
  }
  return report.SerializeAsString();
}

}  // namespace

bool start_run(const workflow_definition& flow, const handler_call& call) {
  auto is_new = false;
  run_turn::execute(flow, call, [&](run_turn& turn) {
    const auto has_changed = turn.start();
    is_new = turn.is_new();
    return has_changed;
  });
  return is_new;
}

std::string signal_run(const workflow_definition& flow, const handler_call& call, const std::string& type) {
  std::string response;
  run_turn::execute(
      flow, call, [&](run_turn& turn) { return turn.signal(type); }, &response);
  return response;
}

std::string run_ended_name() {
  return std::string{workflow_messages::ended};
}

void add_workflow_handlers(replicated_actor& actor, const std::shared_ptr<const workflow_definition>& flow) {
  using workflow_wire::Control;
  using workflow_wire::Extension;
  namespace names = workflow_messages;
  actor.workflow = flow;
  std::ranges::find(actor.handlers, flow->input_type, &message_handler::name)->starts_run = true;
  std::ranges::move(workflow_split_rules(), std::back_inserter(actor.splits));
  const auto control = [flow](bool (run_turn::*record)(const Control&)) {
    return [flow, record](const Control& request, const handler_call& call) {
      return encoded_report(
          run_turn::execute(*flow, call, [&](run_turn& turn) { return (turn.*record)(request); }), call);
    };
  };
  const auto always = [](std::string_view) { return true; };
  add_handler<Control>(actor, names::cancel, sent_by::client_command, control(&run_turn::cancel))
      .frees_space = always;
  add_handler<Control>(actor, names::retry, sent_by::client_command, control(&run_turn::retry));
  add_handler<Control>(actor, names::terminate, sent_by::client_command, control(&run_turn::terminate))
      .frees_space = always;
  add_extension(actor.handlers.back(), Extension::kErase, [flow](const Extension&, const handler_call& call) {
    return encoded_report(run_turn::execute(*flow, call, &run_turn::erase), call);
  });

  const auto answer = [flow](bool from_worker) {
    return [flow, from_worker](const effect_wire::Answer& given, const handler_call& call) {
      run_turn::execute(*flow, call, [&](run_turn& turn) { return turn.answer(given, from_worker); });
      return std::string{};
    };
  };
  add_handler<effect_wire::Answer>(actor, names::task_done, sent_by::client_command, answer(true));
  add_extension(actor.handlers.back(), Extension::kHeartbeat,
                [flow](const Extension& request, const handler_call& call) {
                  workflow_wire::Report report;
                  run_turn::execute(*flow, call, [&](run_turn& turn) {
                    return turn.heartbeat(request.heartbeat(), report);
                  });
                  return report.SerializeAsString();
                });
  add_handler<effect_wire::Answer>(actor, names::answer, sent_by::cluster, answer(false));
  add_handler<Control>(actor, names::wake, sent_by::cluster,
                       [flow](const Control&, const handler_call& call) {
                         run_turn::execute(*flow, call, &run_turn::wake);
                         return std::string{};
                       });
  add_extension(actor.handlers.back(), Extension::kLeave,
                [flow](const Extension& request, const handler_call& call) {
                  run_turn::execute(*flow, call, [&](run_turn& turn) { return turn.leave(request.leave()); });
                  return std::string{};
                });

  add_queue_messages(actor.handlers.back(), flow);
  add_handler<workflow_wire::Show>(actor, names::show, sent_by::client_query,
                                   [flow](const workflow_wire::Show& wanted, const handler_call& call) {
                                     return show_stored_run(*flow, call, wanted).SerializeAsString();
                                   });
  add_handler<workflow_wire::List>(actor, names::list, sent_by::client_query,
                                   [flow](const workflow_wire::List& wanted, const handler_call& call) {
                                     return list_stored_runs(*flow, call, wanted).SerializeAsString();
                                   });
}

}  // namespace quorate
