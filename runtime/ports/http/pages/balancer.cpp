// SPDX-License-Identifier: BSD-3-Clause
// PUT /balancer.
#include "runtime/ports/http/pages/pages.hpp"

#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/policy_body.hpp"

namespace quorate::pages {

page_result put_balancer(const page_request& asked, const edge_backend& backend) {
  if (asked.body.size() > limits::policy_bytes_max)
    return too_large_answer("body", "policy_bytes_max", limits::policy_bytes_max);
  auto read = read_policy_body(asked.body);
  if (const auto* fault = std::get_if<append_fault>(&read))
    return error_answer(bad_body_error(fault->code), fault->message);
  auto& chosen = std::get<balancers::chosen_policy>(read);
  const auto name = chosen.name;
  if (const auto failed = backend.admin->set_balancer(std::move(chosen)))
    return error_answer(http_error_of(failed->code), failed->message);
  http_answer answer;
  answer.body = R"({"status":"success","policy":)";
  append_json_string(answer.body, name);
  answer.body += '}';
  return answer;
}

}  // namespace quorate::pages
