// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_answer.hpp"

#include "runtime/messages/stored_texts.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/shards/shard_count.hpp"

namespace quorate {

std::string_view sentence_of(errc code) {
  switch (code) {
  case errc::no_quorum:
    return "This node cannot reach a majority; the command was not executed and never will be.";
  case errc::unknown_outcome:
    return "The deadline has passed; the command may or may not be executed.";
  case errc::session_expired:
    return "The node's session has expired; the command was not executed.";
  case errc::overloaded:
    return "This node is overloaded; the command was not executed.";
  case errc::too_large:
    return "The command exceeds a size limit of this cluster.";
  case errc::invalid_command:
    return "The state machine cannot parse the command.";
  case errc::not_founded:
    return "This node does not belong to a cluster yet; the command was not executed.";
  case errc::moved:
    return "This node is no longer a member; the command was not executed.";
  case errc::shutting_down:
    return "This node is stopping; the command was not executed.";
  case errc::disk_full:
    return "Too few members have free disk space; the command was not executed and never will be.";
  case errc::state_differs:
    return "This node's state has diverged from the majority; the command was not executed.";
  case errc::no_instance:
    return "No instance of the pool was available before the deadline; the call was not executed.";
  default:
    return "The node failed to process the request.";
  }
}

http_answer error_answer(http_error error, std::string_view message) {
  return error_answer(error, message, {});
}

http_answer error_answer(http_error error, std::string_view message, std::string_view fields) {
  const auto& [_, status, code] = row_of(error);
  http_answer answer;
  answer.status = status;
  answer.body = R"({"status":"error","error":)";
  append_json_string(answer.body, code);
  answer.body += R"(,"message":)";
  append_json_string(answer.body, message);
  if (!fields.empty())
    answer.body.append(",").append(fields);
  answer.body += '}';
  answer.retry = status == 429 || status == 503;
  return answer;
}

http_answer error_answer(errc code, std::string_view message) {
  return error_answer(http_error_of(code), display_text(code, message.empty() ? sentence_of(code) : message));
}

http_answer detailed_error_answer(errc code, const payload& message) {
  if (const auto shards = shard_count_in(code, message); shards != 0)
    return error_answer(http_error::precondition_failed, message.view(),
                        R"("shards":)" + std::to_string(shards));
  return error_answer(code, message.view());
}

http_answer too_large_answer(std::string_view what, std::string_view limit, std::size_t bytes) {
  return error_answer(http_error::too_large, "The " + std::string{what} + " is larger than " +
                                                 std::string{limit} + " (" + std::to_string(bytes) +
                                                 " bytes).");
}

std::string error_code_of(const http_answer& answer) {
  constexpr std::string_view field = R"("error":")";
  const auto at = answer.body.find(field);
  if (answer.status < 400 || at == std::string::npos)
    return "ok";
  const auto begin = at + field.size();
  return answer.body.substr(begin, answer.body.find('"', begin) - begin);
}

}  // namespace quorate
