// SPDX-License-Identifier: BSD-3-Clause
// The client side of workflows: the operations of their handles, and lists of runs.
#include "quorate/workflow_handle.hpp"

#include "quorate/cluster_access.hpp"
#include "runtime/framework/handles/event_reader.hpp"
#include "runtime/framework/workflows/run_replay.hpp"
#include "runtime/state/store_keys.hpp"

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

run_info run_info_of(const workflow_wire::Report& report) {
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
  info.waiting_signals = run.signals();
  info.cancel_requested = run.cancel_requested();
  info.problem = report.problem();
  info.continues = report.continues();
  return info;
}

std::optional<workflow_wire::Report> parse_report(std::string_view bytes) {
  workflow_wire::Report report;
  return report.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))
             ? std::optional{std::move(report)}
             : std::nullopt;
}

/// Responds to the request that a handle delegates to it, from a Report or from the run's last event.
class run_reporter : public caf::event_based_actor {
public:
  struct setup {
    std::optional<workflow_wire::Report> report;
    detail::result_decoder decode = nullptr;  ///< null: the response is a run_info
    std::chrono::milliseconds timeout = {};
    event_reader_setup reader = {};
  };

  run_reporter(caf::actor_config& config, setup given)
      : caf::event_based_actor(config), setup_(std::move(given)) {}

  caf::behavior make_behavior() override {
    return {[this](caf::tick_atom) {
      promise_ = make_response_promise();
      respond();
    }};
  }

private:
  void respond() {
    if (!setup_.report)
      return finish(detail::to_error(unreadable_result()));
    const auto& report = *setup_.report;
    if (!report.has_run())
      return fail(request_error::rejected, "the key has no run, or its retention has ended", "not_found");
    if (setup_.decode == nullptr)
      return finish(run_info_of(report));
    if (has_ended(report.run()))
      return deliver(report.run().status(), report.run().result(), report.run().reason());
    setup_.reader.receiver = this;
    reader_ = spawn_event_reader(system(), std::move(setup_.reader));
    become([this](const std::string& event) { deliver(event); },
           [this](const subscription_ended& end) {
             fail(request_error::unknown_outcome, "the wait failed: " + error_message(end.reason),
                  error_cause(end.reason));
           },
           caf::after(setup_.timeout) >>
               [this] {
                 fail(request_error::unknown_outcome, "the run has not ended in time", "wait_timeout");
               });
  }

  void deliver(const std::string& event) {
    if (workflow_wire::Ended ended; ended.ParseFromString(event))
      return deliver(ended.status(), ended.result(), ended.reason());
    finish(detail::to_error(unreadable_result()));
  }

  void deliver(workflow_wire::Status how, const std::string& result, const std::string& reason) {
    const auto name = to_string(static_cast<run_status>(how));
    if (how != workflow_wire::COMPLETED)
      return fail(request_error::rejected, reason.empty() ? "the run was " + name : reason, "run_" + name);
    std::optional<caf::message> response;
    try {
      response = setup_.decode(result);
    } catch (const std::exception&) {
      // The user's `inspect` may throw.
      response.reset();
    }
    if (response)
      return finish(std::move(*response));
    finish(detail::to_error(unreadable_result()));
  }

  void fail(request_error code, std::string why, std::string cause) {
    finish(caf::make_error(code, std::move(why), std::move(cause)));
  }

  template <class Response>
  void finish(Response response) {
    promise_.deliver(std::move(response));
    reader_ = nullptr;
    quit();
  }

  setup setup_;
  caf::response_promise promise_;
  caf::actor reader_;
};

caf::actor spawn_run_reporter(const completed_request& done, const std::string& /*keyspace*/) {
  return done.system.spawn<run_reporter>(run_reporter::setup{parse_report(done.result)});
}

caf::actor spawn_run_waiter(const completed_request& done, const std::string& keyspace,
                            const std::string& name, detail::result_decoder decode) {
  run_reporter::setup setup{parse_report(done.result), decode, done.request.get_as<await_run>(0).timeout};
  auto& reader = setup.reader;
  reader.connection = done.connection;
  reader.actor = name;
  reader.types = {std::string{workflow_messages::ended}};
  if (setup.report) {
    reader.groups.push_back({actor_shard(keyspace, setup.report->shard()), setup.report->event_last()});
    reader.entity.emplace().set_key(setup.report->key());
  }
  reader.make_request = [](const effect_wire::Event& event, std::uint32_t, std::uint64_t) {
    return caf::make_message(event.body());
  };
  reader.make_end = [](caf::actor_id id, const failure& why) {
    return caf::make_message(subscription_ended{id, detail::to_error(why)});
  };
  return done.system.spawn<run_reporter>(std::move(setup));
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
  operations.push_back(run_operation<retry_run>(
      name, names::retry, [](const retry_run& message) { return control_with({}, message.resend); }));
  const auto encode_erase = [name](const caf::message& content) {
    return detail::apply_options(erase_run_request(name, content.get_as<erase_run>(0).key), content);
  };
  operations.push_back({caf::type_id_v<erase_run>, encode_erase, nullptr, false, &spawn_run_reporter});
  operations.push_back(run_operation<show_run>(name, names::show, [](const show_run&) {
    workflow_wire::Show show;
    show.set_with_steps(true);
    return show;
  }));
  operations.push_back(run_operation<await_run>(name, names::show, [](const await_run& message) {
    if (message.timeout.count() <= 0 || message.timeout > std::chrono::days{365})
      throw std::invalid_argument{"the timeout of await_run must be between 1 ms and 365 days"};
    return workflow_wire::Show{};
  }));
  operations.back().delegate = [name, decode](const completed_request& done, const std::string& keyspace) {
    return spawn_run_waiter(done, keyspace, name, decode);
  };
  return operations;
}

caf::expected<run_page> cluster_access::list_runs(const std::string& name, const std::string& keyspace,
                                                  const run_filter& filter) {
  if (filter.limit == 0 || filter.limit > limits::listed_runs_max)
    return detail::to_error({errc::invalid_command, "run_filter::limit must be from 1 to 1000"});
  workflow_wire::List list;
  if (!filter.prefix.empty()) {
    list.add_ranges()->set_from(filter.prefix);
    if (const auto last = filter.prefix.find_last_not_of('\xff'); last != std::string::npos)
      list.mutable_ranges(0)->set_to(store_keys::end_of(filter.prefix.substr(0, last + 1)));
  }
  for (const auto status : filter.statuses)
    list.add_statuses(static_cast<workflow_wire::Status>(status));
  list.set_check(filter.check);
  run_page page{{}, filter.from};
  while (page.next && page.runs.size() < filter.limit) {
    list.set_from(*page.next);
    list.set_limit(filter.limit - static_cast<std::uint32_t>(page.runs.size()));
    const auto responses =
        ask_groups(keyspace, workflow_request(name, workflow_messages::list, {}, list).body.view().substr(1));
    if (!responses)
      return responses.error();
    const auto merged =
        merge_listings(std::vector<std::string_view>{responses->begin(), responses->end()}, list.limit());
    if (!merged)
      return detail::to_error(unreadable_result());
    for (const auto& report : merged->runs())
      page.runs.push_back(run_info_of(report));
    page.next = merged->has_next() ? std::optional{merged->next()} : std::nullopt;
  }
  return page;
}

caf::expected<std::size_t>
cluster_access::for_each_run(const std::string& name, const std::string& keyspace, run_filter filter,
                             const std::function<caf::error(const std::string& key)>& send) {
  std::size_t accepted = 0;
  for (;;) {
    const auto page = list_runs(name, keyspace, filter);
    if (!page)
      return page.error();
    for (const auto& run : page->runs) {
      const auto error = send(run.key);
      if (error && error_cause(error) != to_string(errc::precondition_failed))
        return error;
      accepted += error ? 0U : 1U;
    }
    if (!page->next)
      return accepted;
    filter.from = *page->next;
  }
}

}  // namespace quorate
