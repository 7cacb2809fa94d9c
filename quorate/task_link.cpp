// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/task_link.hpp"

#include "actors/limits.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/machines/actor_machine.hpp"

#include <stdexcept>
#include <utility>

namespace quorate {

namespace {

/// It is the text of a rejection, because a pool passes on nothing else.
constexpr std::string_view deferral_text = "quorate: the task is deferred";

}  // namespace

void detail::task_link::submit(const actor_request& encoded, const callback& answered) {
  backend::request request{encoded.is_query, encoded.key, encoded.body, {}};
  if (!keyspace_.empty())
    request.shards = {.keyspace = keyspace_, .machine = std::string{actor_machine_name}};
  submit(std::move(request), answered);
}

void detail::task_link::submit(backend::request request, const callback& answered) {
  request.done = [](const backend::response&) {};
  if (answered)
    request.done = [this, self = caf::actor{&owner_}, answered](const backend::response& response) {
      callbacks_.push(self, [answered, response] { answered(response); });
    };
  connection_->submit({std::move(request)});
}

std::function<void()> detail::task_link::in_owner(std::function<void()> task) {
  return [this, self = caf::actor{&owner_}, task = std::move(task)] { callbacks_.push(self, task); };
}

void detail::task_link::run_callbacks() {
  for (const auto& next : callbacks_.take())
    next();
}

bool detail::spares_attempt(const caf::error& error) {
  return error == caf::sec::request_receiver_down || error == caf::sec::unexpected_message ||
         error == caf::sec::unexpected_response || error == request_error::not_executed;
}

bool detail::is_deferral(const caf::error& error) {
  return error == request_error::rejected && error_text(error) == deferral_text;
}

bool detail::is_lasting_error(errc code) {
  return code == errc::forbidden || code == errc::invalid_command || code == errc::precondition_failed ||
         code == errc::shutting_down || code == errc::no_such_keyspace;
}

actor_request detail::report_request(std::string_view workflow, std::string_view key,
                                     const effect_wire::Ticket& ticket, const std::string& result_type,
                                     const caf::expected<std::string>& encoded) {
  if (!encoded && is_deferral(encoded.error()))
    return deferral_request(workflow, key, ticket);
  effect_wire::Answer answer;
  *answer.mutable_ticket() = ticket;
  auto& outcome = *answer.mutable_outcome();
  if (encoded) {
    outcome.set_type(result_type);
    // The run refuses one byte more than the limit, with the right message.
    outcome.set_body(encoded->substr(0, limits::outcome_bytes_max + 1));
  } else {
    const auto is_final = error_cause(encoded.error()) == to_string(errc::precondition_failed);
    outcome.set_kind(is_final ? effect_wire::Outcome::REJECTED : effect_wire::Outcome::FAILED);
    outcome.set_body(error_text(encoded.error()).substr(0, limits::run_text_bytes_max));
  }
  return workflow_request(workflow, workflow_messages::task_done, key, answer);
}

caf::error reject_task(std::string reason) {
  return detail::to_error({errc::precondition_failed, std::move(reason)});
}

caf::error defer_task() {
  return reject_task(std::string{deferral_text});
}

subscription cluster_access::start_task_worker(const std::string& keyspace, const std::string& actor,
                                               const std::string& consumer, const detail::event_type& type,
                                               detail::task_worker worker, const consumer_options& options) {
  if (!worker.receiver)
    throw std::invalid_argument{"the worker of the tasks is a null handle"};
  auto common = options;
  const std::string queue{queue_name(type.name, std::exchange(common.queue, {}))};
  auto setup = worker_setup(keyspace, actor, consumer, {type}, worker.receiver, common);
  if (!setup.refusal && queue.size() > limits::queue_name_bytes_max)
    setup.refusal = failure{errc::invalid_command, "consumer_options::queue may have 255 bytes"};
  return start_reader(std::move(setup), [&](event_reader_setup seeded) {
    return detail::spawn_queue_worker(system_, std::move(seeded), queue, std::move(worker));
  });
}

}  // namespace quorate
