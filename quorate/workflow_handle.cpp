// SPDX-License-Identifier: BSD-3-Clause
// The client side of workflows: the operations of their handles.
#include "quorate/workflow_handle.hpp"

#include "quorate/cluster_access.hpp"
#include "quorate/run_list.hpp"
#include "quorate/run_waiter.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/workflows/step_kinds.hpp"

#include <array>

namespace quorate {

namespace {

static_assert(static_cast<int>(run_status::terminated) == workflow_wire::Status_MAX);

std::optional<step_info::time> time_or_none(std::uint64_t time_ms) {
  return time_ms == 0 ? std::nullopt : std::optional{step_info::time{std::chrono::milliseconds{time_ms}}};
}

step_info step_info_of(const workflow_wire::Step& step) {
  return {describe_step(step),
          time_or_none(step.began_ms()).value_or(step_info::time{}),
          time_or_none(step.ended_ms()),
          time_or_none(step.due_ms()),
          step.cancelled(),
          step.last_failure()};
}

template <class Message>
std::optional<Message> parse(std::string_view bytes) {
  Message message;
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))
             ? std::optional{std::move(message)}
             : std::nullopt;
}

caf::expected<caf::message> decoded(detail::result_decoder decode, const std::string& bytes) {
  // The user's `inspect` may throw.
  try {
    if (auto response = decode(bytes))
      return std::move(*response);
  } catch (const std::exception&) {
    return detail::to_error(unreadable_result());
  }
  return detail::to_error(unreadable_result());
}

caf::expected<workflow_wire::Report> report_of_run(std::string_view bytes) {
  auto report = parse<workflow_wire::Report>(bytes);
  if (!report)
    return detail::to_error(unreadable_result());
  if (!report->has_run())
    return caf::make_error(request_error::rejected,
                           std::string{"the key has no run, or its retention has ended"},
                           std::string{"not_found"});
  return std::move(*report);
}

caf::actor spawn_run_reporter(const completed_request& done, const std::string& /*keyspace*/) {
  const auto report = report_of_run(done.result);
  if (!report)
    return spawn_responder(done.system, report.error());
  return spawn_responder(done.system, caf::make_message(detail::run_info_of(*report)));
}

/// `end` is a Run or an Ended.
template <class End>
caf::expected<caf::message> result_of_run(const End& end, detail::result_decoder decode) {
  if (end.status() == workflow_wire::COMPLETED)
    return decoded(decode, end.result());
  const auto name = to_string(static_cast<run_status>(end.status()));
  return caf::make_error(request_error::rejected, end.reason().empty() ? "the run was " + name : end.reason(),
                         "run_" + name);
}

caf::actor spawn_result_waiter(const completed_request& done, const std::string& keyspace,
                               const std::string& name, detail::result_decoder decode) {
  const auto report = report_of_run(done.result);
  if (!report)
    return spawn_responder(done.system, report.error());
  if (has_ended(report->run()))
    return spawn_responder(done.system, result_of_run(report->run(), decode));
  const auto convert = [decode](const std::string& event) -> std::optional<caf::expected<caf::message>> {
    const auto ended = parse<workflow_wire::Ended>(event);
    return ended ? result_of_run(*ended, decode) : detail::to_error(unreadable_result());
  };
  return spawn_run_waiter(done, {name, report->key(), actor_shard(keyspace, report->shard()),
                                 report->event_last(), workflow_messages::ended, convert,
                                 done.request.get_as<await_run>(0).timeout, "the run has not ended in time"});
}

request_options options_in(const caf::message& request) {
  return request.size() > 1 && request.match_element<request_options>(1) ? request.get_as<request_options>(1)
                                                                         : request_options{};
}

caf::expected<caf::message> response_to_signal(const effect_wire::Outcome& outcome,
                                               detail::result_decoder decode) {
  if (outcome.kind() == effect_wire::Outcome::OK)
    return decoded(decode, outcome.body());
  return detail::to_error({errc::precondition_failed, outcome.body()});
}

caf::actor spawn_response_waiter(const completed_request& done, const std::string& keyspace,
                                 const std::string& name, detail::result_decoder decode) {
  const auto receipt = parse<workflow_wire::Response>(done.result);
  if (!receipt)
    return spawn_responder(done.system, detail::to_error(unreadable_result()));
  if (receipt->has_outcome())
    return spawn_responder(done.system, response_to_signal(receipt->outcome(), decode));
  const auto convert = [decode, arrival = receipt->signal()](
                           const std::string& event) -> std::optional<caf::expected<caf::message>> {
    const auto response = parse<workflow_wire::Response>(event);
    if (!response || response->signal() != arrival)
      return std::nullopt;
    return response_to_signal(response->outcome(), decode);
  };
  return spawn_run_waiter(done, {name, receipt->key(), actor_shard(keyspace, receipt->shard()),
                                 receipt->event_last(), workflow_messages::response, convert,
                                 options_in(done.request).response_timeout,
                                 "the run has the signal, but has not responded in time; repeat it with its "
                                 "idempotency key to wait longer"});
}

void check_wait(std::chrono::milliseconds timeout, const std::string& what) {
  if (timeout.count() <= 0 || timeout > std::chrono::days{365})
    throw std::invalid_argument{what + " must be between 1 ms and 365 days"};
}

/// `fill` returns the body for a Message.
template <class Message, class Fill>
handle_operation run_operation(const std::string& name, std::string_view request, Fill fill) {
  const auto encode = [=](const caf::message& content) {
    const auto& message = content.get_as<Message>(0);
    return detail::apply_options(workflow_request(name, request, message.key, fill(message)), content);
  };
  return {caf::type_id_v<Message>, encode, nullptr, false, &spawn_run_reporter};
}

workflow_wire::Control control_with(const std::string& reason, bool resend = false) {
  workflow_wire::Control control;
  control.set_reason(reason);
  control.set_resend(resend);
  return control;
}

}  // namespace

run_info detail::run_info_of(const workflow_wire::Report& report) {
  const auto& run = report.run();
  run_info info{report.key(),
                static_cast<run_status>(run.status()),
                run.note(),
                run.reason(),
                run.version(),
                time_or_none(run.started_ms()).value_or(step_info::time{}),
                time_or_none(run.ended_ms())};
  if (report.has_open())
    info.waiting = step_info_of(report.open());
  for (const auto& step : report.journal().steps())
    info.steps.push_back(step_info_of(step));
  for (const auto& progress : report.progress())
    if (progress.step() < info.steps.size())
      info.steps[progress.step()].progress.push_back(progress.text());
  info.status_type = run.status_type();
  info.encoded_status = run.status_value();
  info.waiting_signals = run.signals();
  info.cancel_requested = run.cancel_requested();
  info.problem = report.problem();
  info.continues = report.continues();
  for (const auto& attribute : run.attributes())
    info.attributes.emplace(attribute.name(), attribute.value());
  return info;
}

std::string to_string(run_status status) {
  constexpr std::array names{"running", "stopped", "completed", "failed", "cancelled", "terminated"};
  return static_cast<std::size_t>(status) < names.size() ? names[static_cast<std::size_t>(status)]
                                                         : "unknown";
}

std::vector<handle_operation> detail::with_run_operations(std::vector<handle_operation> operations,
                                                          const std::string& name, result_decoder decode) {
  namespace names = workflow_messages;
  const auto with_reason = [](const auto& message) { return control_with(message.reason); };
  operations.push_back(run_operation<cancel_run>(name, names::cancel, with_reason));
  operations.push_back(run_operation<terminate_run>(name, names::terminate, with_reason));
  operations.push_back(run_operation<retry_run>(name, names::retry, [](const retry_run& message) {
    auto control = control_with({}, message.resend);
    control.set_accept_changes(message.accept_changes);
    return control;
  }));
  const auto encode_erase = [name](const caf::message& content) {
    return detail::apply_options(erase_run_request(name, content.get_as<erase_run>(0).key), content);
  };
  operations.push_back({caf::type_id_v<erase_run>, encode_erase, nullptr, false, &spawn_run_reporter});
  operations.push_back(run_operation<show_run>(name, names::show, [](const show_run&) {
    workflow_wire::Show show;
    show.set_with_steps(true);
    return show;
  }));
  operations.back().encode_reduced = run_operation<show_run>(name, names::show, [](const show_run&) {
                                       workflow_wire::Show show;
                                       show.set_with_status_value(true);
                                       return show;
                                     }).encode;
  operations.push_back(run_operation<await_run>(name, names::show, [](const await_run& message) {
    check_wait(message.timeout, "the timeout of await_run");
    return workflow_wire::Show{};
  }));
  operations.back().delegate = [name, decode](const completed_request& done, const std::string& keyspace) {
    return spawn_result_waiter(done, keyspace, name, decode);
  };
  add_task_operations(operations, name);
  return operations;
}

handle_operation detail::with_later_response(handle_operation signal, const std::string& name,
                                             result_decoder decode) {
  signal.delegate = [name, decode](const completed_request& done, const std::string& keyspace) {
    return spawn_response_waiter(done, keyspace, name, decode);
  };
  signal.encode = [encode = signal.encode](const caf::message& request) {
    const auto options = options_in(request);
    check_wait(options.response_timeout, "request_options::response_timeout");
    auto encoded = awaiting_response(encode(request), options.idempotency_key);
    // The group would answer a retry with the first result, which may lack the response.
    encoded.idempotency.clear();
    return encoded;
  };
  return signal;
}

}  // namespace quorate
