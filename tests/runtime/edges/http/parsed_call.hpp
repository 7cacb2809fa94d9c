// SPDX-License-Identifier: BSD-3-Clause
// Checks on what the HTTP interface makes of a request.
#pragma once

#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/http_routes.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "tests/runtime/edges/http/idle_backend.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate {

/// Of a node that is well, and has neither a cluster nor a balancer.
inline edge_backend page_backend() {
  struct node : idle_backend {
    void submit(std::vector<client_request>) override { FAIL("a page submits nothing itself"); }
  };
  static node one;
  return one.interfaces();
}

inline std::variant<http_call, http_answer> parse_call(const http_request& request,
                                                       const edge_backend& backend = page_backend()) {
  static const http_routes routes{http_pages()};
  return routes.find(request, backend, std::chrono::seconds{5});
}

/// The answer to what needs no node.
inline http_answer at_once(std::string_view method, std::string_view target, std::string_view body = {},
                           const edge_backend& backend = page_backend()) {
  auto result = parse_call({method, target, body}, backend);
  REQUIRE_MESSAGE(std::holds_alternative<http_answer>(result), method << " " << target << " " << body);
  return std::get<http_answer>(std::move(result));
}
inline http_answer refusal(std::string_view method, std::string_view target, std::string_view body = {}) {
  return at_once(method, target, body);
}

inline http_call accepted(std::string_view method, std::string_view target, std::string_view body = {}) {
  auto result = parse_call({method, target, body});
  if (const auto* answer = std::get_if<http_answer>(&result))
    FAIL(method << " " << target << " " << body << ": " << answer->body);
  return std::get<http_call>(std::move(result));
}

/// The table's first row for a path.
inline const http_page& page_at(std::string_view path) {
  const auto found = std::ranges::find(http_pages(), path, &http_page::path);
  REQUIRE(found != http_pages().end());
  return *found;
}

struct bad_request {
  std::string body_or_target;
  unsigned status;
  std::string code;
  std::string message;  ///< must be in the answer's message
};

inline void check_error(const http_answer& answer, const bad_request& wanted) {
  CAPTURE(wanted.body_or_target);
  CAPTURE(answer.body);
  CHECK(answer.status == wanted.status);
  const auto json = nlohmann::json::parse(answer.body);
  CHECK(json.size() == 3);
  CHECK(json.at("status") == "error");
  CHECK(json.at("error") == wanted.code);
  const auto message = json.at("message").get<std::string>();
  CHECK(message.find(wanted.message) != std::string::npos);
  CHECK(message.ends_with('.'));
  CHECK(answer.retry == (wanted.status == 429 || wanted.status == 503));
}

}  // namespace quorate
