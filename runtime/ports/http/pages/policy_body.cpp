// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/policy_body.hpp"

#include "actors/spelling.hpp"
#include "balancers/registry.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"

namespace quorate {

std::variant<balancers::chosen_policy, append_fault> read_policy_body(std::string_view body) {
  const auto all = parse_json_body(body);
  if (all.is_discarded())
    return append_fault{
        "malformed_json",
        json_fault_of(body).message +
            " The body must be JSON without duplicate fields: {\"policy\":\"adaptive\",\"options\":{}}."};
  if (!all.is_object())
    return append_fault{"wrong_field", "The body must be an object."};
  std::string policy;
  balancers::policy_options options;
  for (const auto& [name, value] : all.items()) {
    if (name == "policy") {
      if (!value.is_string())
        return append_fault{"wrong_field", "The field \"policy\" must be a string."};
      policy =
          spelling::resolve(value.get_ref<const std::string&>(), all_balancers(), &balancer_policy::name);
    } else if (name == "options") {
      if (auto fault = read_json_options(value, options))
        return std::move(*fault);
    } else {
      return append_fault{"unknown_field",
                          "Unknown field " + in_quotes(name) + "; known: \"policy\", \"options\"."};
    }
  }
  if (!all.contains("policy"))
    return append_fault{"missing_field", "The field \"policy\" is missing."};
  if (const auto* known = find_balancer(policy))
    options =
        spelling::respell_options(options, [&](const auto& some) { return !known->check_options(some); });
  auto chosen = choose_balancer(policy, options);
  if (const auto* wrong = std::get_if<failure>(&chosen))
    return append_fault{find_balancer(policy) ? "bad_option" : "unknown_policy", wrong->message + "."};
  return std::get<balancers::chosen_policy>(std::move(chosen));
}

}  // namespace quorate
