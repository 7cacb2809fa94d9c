// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/restricted_mode.hpp"

#include "actors/service.hpp"

namespace quorate::restricted_mode {

bool allows_route(std::string_view path) {
  return path == "/append_log" || path == "/log" || path == "/healthz" || path == "/cluster" ||
         path == "/balancer";
}

bool allows_command(std::string_view machine, std::string_view body) {
  // A log command without a value is a trim.
  if (is_services_machine(machine))
    return body.size() > 1 && static_cast<service_id>(body.front()) == append_log_service;
  return machine != "append_log" || !body.empty();
}

}  // namespace quorate::restricted_mode
