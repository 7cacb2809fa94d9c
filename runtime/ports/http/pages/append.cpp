// SPDX-License-Identifier: BSD-3-Clause
// POST /append_log.
#include "runtime/ports/http/pages/pages.hpp"

#include "actors/limits.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/append_body.hpp"

namespace quorate::pages {

page_result post_append(const page_request& asked, const edge_backend& node) {
  auto read = read_append_body(asked.body);
  if (const auto* fault = std::get_if<append_fault>(&read))
    return error_answer(bad_body_error(fault->code), fault->message);
  auto& entry = std::get<append_body>(read);
  if (entry.key.size() > limits::key_bytes_max)
    return too_large_answer("key", "key_bytes_max", limits::key_bytes_max);
  if (entry.key.size() + entry.value.size() > limits::command_bytes_max)
    return too_large_answer("combined size of key and value", "command_bytes_max", limits::command_bytes_max);
  client_request request;
  request.kind = request_kind::write;
  request.key = std::move(entry.key);
  request.body = bytes_for(append_log_service, entry.value, node);
  return request;
}

http_answer append_answer(std::string_view body, std::string_view node) {
  const auto index = decode_index(body);
  if (!index)
    return error_answer(http_error::internal, "The state machine's response is not a log index.");
  http_answer answer;
  answer.body.reserve(64 + node.size());
  answer.body += R"({"status":"success","index":)";
  append_number(answer.body, *index);
  answer.body += R"(,"node":)";
  append_json_string(answer.body, node);
  answer.body += '}';
  return answer;
}

}  // namespace quorate::pages
