// SPDX-License-Identifier: BSD-3-Clause
// POST /command and POST /query: any state machine, bytes in and bytes out.
#include "runtime/ports/http/pages/pages.hpp"

#include "actors/limits.hpp"
#include "runtime/ports/http/http_options.hpp"

#include <limits>

namespace quorate::pages {

namespace {

/// The body, behind the number of the service that the request names. \returns what is wrong
std::optional<http_answer> read_body(const page_request& asked, const edge_backend& node,
                                     client_request& request) {
  if (asked.query.find("service") == nullptr) {
    request.body = payload{std::string{asked.body}};
    return std::nullopt;
  }
  std::uint64_t service = 0;
  if (auto fault = asked.query.read("service", 0, std::numeric_limits<service_id>::max(), service))
    return error_answer(http_error::bad_parameter, *fault);
  if (!node.services)
    return error_answer(http_error::bad_parameter,
                        "This cluster runs a single state machine without services; omit \"service\".");
  request.body = to_service(static_cast<service_id>(service), asked.body);
  return std::nullopt;
}

}  // namespace

page_result post_command(const page_request& asked, const edge_backend& node) {
  client_request request;
  request.kind = request_kind::write;
  if (const auto* key = asked.query.find("key"))
    request.key = *key;
  if (request.key.size() > limits::key_bytes_max)
    return too_large_answer("key", "key_bytes_max", limits::key_bytes_max);
  if (request.key.size() + asked.body.size() > limits::command_bytes_max)
    return too_large_answer("combined size of key and command", "command_bytes_max",
                            limits::command_bytes_max);
  if (auto wrong = read_body(asked, node, request))
    return std::move(*wrong);
  return request;
}

page_result post_query(const page_request& asked, const edge_backend& node) {
  client_request request;
  if (auto wrong = read_consistency(asked.query, request.kind))
    return std::move(*wrong);
  if (auto wrong = read_body(asked, node, request))
    return std::move(*wrong);
  return request;
}

http_answer bytes_answer(std::string_view body, std::string_view) {
  http_answer answer;
  answer.body = body;
  answer.type = "application/octet-stream";
  return answer;
}

std::optional<http_answer> read_consistency(const http_query& query, request_kind& kind) {
  kind = request_kind::read;
  const auto* consistency = query.find("consistency");
  if (consistency == nullptr || *consistency == "linearizable")
    return std::nullopt;
  if (*consistency != "local")
    return error_answer(http_error::bad_parameter,
                        "The parameter \"consistency\" must be \"linearizable\" or \"local\".");
  kind = request_kind::read_local;
  return std::nullopt;
}

}  // namespace quorate::pages
