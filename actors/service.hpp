// SPDX-License-Identifier: BSD-3-Clause
// Several state machines beside each other in one cluster: how a command or a query says which one it is for.
#pragma once

#include "actors/payload.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

/// Which of them. The same number means the same machine on every node, for as long as the cluster lives.
using service_id = std::uint8_t;

inline constexpr service_id append_log_service = 0;
inline constexpr service_id key_value_service = 1;
/// A command for this service wraps a command for another one, behind a header of this size.
inline constexpr service_id sequence_service = 3;
inline constexpr std::size_t sequence_header_bytes = 18;
inline constexpr service_id own_services_from = 64;  ///< below: those that come with Quorate

/// Whether the state machine of this name consists of services, so that each request begins with a service's ID.
[[nodiscard]] constexpr bool is_services_machine(std::string_view machine) {
  return machine.starts_with("services");
}

/// The body of a command, or the request of a query, for this service: its number stands in front.
[[nodiscard]] inline payload to_service(service_id id, std::string_view body) {
  std::string bytes;
  bytes.reserve(1 + body.size());
  bytes.push_back(static_cast<char>(id));
  bytes += body;
  return payload{std::move(bytes)};
}

}  // namespace quorate
