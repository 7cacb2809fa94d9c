// SPDX-License-Identifier: BSD-3-Clause
// Translates a machine's needs into the terms in which grants describe a keyspace.
#pragma once

#include "actors/access.hpp"
#include "actors/service.hpp"

#include <span>
#include <string_view>

namespace quorate {

/// In a grant, this keyspace stands for all keyspaces. It does not include group 0.
inline constexpr std::string_view any_keyspace = "*";

/// Returns the number by which grants name a service of a keyspace that runs `machine`.
/// A machine that runs alone reports service 0, which in a grant means the log. Without this translation, a grant for the
/// logs of all keyspaces would cover their key-value stores too.
[[nodiscard]] inline service_id granted_service(std::string_view machine, service_id service) {
  constexpr service_id custom_machine = own_services_from - 1;
  if (service != 0 || machine == "append_log" || is_services_machine(machine))
    return service;
  return machine == "key_value" ? key_value_service : custom_machine;
}

/// Prepares the needs that `machine` reported for `access_rules::refuse`. Applying it twice changes nothing.
inline void place_in_keyspace(std::span<access_need> needs, std::string_view keyspace,
                              std::string_view machine) {
  for (auto& need : needs) {
    need.keyspace = keyspace;
    need.service = granted_service(machine, need.service);
  }
}

}  // namespace quorate
