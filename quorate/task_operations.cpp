// SPDX-License-Identifier: BSD-3-Clause
// The operations of a workflow's handle that take a task's token.
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "quorate/cluster_access.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"

namespace quorate {

namespace {

using effect_wire::Outcome;

/// `encode` takes the Message, and the event that its token names.
template <class Message, class Encode>
handle_operation task_operation(const std::string& name, Encode encode,
                                message_or_failure (*decode)(const completed_request&)) {
  return {caf::type_id_v<Message>,
          [name, encode](const caf::message& content) {
            const auto& message = content.get_as<Message>(0);
            const auto event = parse_task_token(name, message.token);
            if (!event)
              throw std::invalid_argument{"the token is not the event_info::token of a task of " +
                                          quorate::quoted(name)};
            return detail::apply_options(encode(message, *event), content);
          },
          decode};
}

actor_request outcome_request(const effect_wire::Event& event, Outcome::Kind kind, const std::string& type,
                              std::string body) {
  effect_wire::Answer answer;
  *answer.mutable_ticket() = event.task().ticket();
  answer.mutable_outcome()->set_kind(kind);
  answer.mutable_outcome()->set_type(type);
  answer.mutable_outcome()->set_body(std::move(body));
  return workflow_request(event.from().actor(), workflow_messages::task_done, event.from().key(), answer);
}

actor_request encode_heartbeat(const task_heartbeat& beat, const effect_wire::Event& event) {
  return heartbeat_request(event.from().actor(), event.from().key(), event.task().ticket(), beat.progress);
}

actor_request encode_completion(const complete_task& done, const effect_wire::Event& event) {
  const auto& needed = event.task().result_type();
  if (done.result_type != needed)
    throw std::invalid_argument{needed.empty()
                                    ? "the task has no result"
                                    : "the task needs a result of the type " + quorate::quoted(needed)};
  if (done.result.size() > limits::outcome_bytes_max)
    throw std::invalid_argument{"the result of a task may have 64 KiB"};
  return outcome_request(event, Outcome::OK, needed, done.result);
}

actor_request encode_failure(const fail_task& failed, const effect_wire::Event& event) {
  return outcome_request(event, failed.is_final ? Outcome::REJECTED : Outcome::FAILED, {},
                         failed.reason.substr(0, limits::run_text_bytes_max));
}

message_or_failure decode_task_status(const completed_request& done) {
  const auto state = task_state_in(done.result);
  return caf::make_message(task_status{!state || state->cancelled()});
}

}  // namespace

void detail::add_task_operations(std::vector<handle_operation>& operations, const std::string& name) {
  const auto nothing = [](const completed_request&) { return message_or_failure{caf::message{}}; };
  operations.push_back(task_operation<task_heartbeat>(name, encode_heartbeat, decode_task_status));
  operations.push_back(task_operation<complete_task>(name, encode_completion, nothing));
  operations.push_back(task_operation<fail_task>(name, encode_failure, nothing));
}

}  // namespace quorate
