// SPDX-License-Identifier: BSD-3-Clause
// The replicated side of singletons: their leases, and the fences that check their tokens.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/framework/effects/singleton_leases.pb.h"

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

namespace limits {
inline constexpr std::size_t singleton_leases_max = 1'024;
/// The instances that one lease can start. Its holder then hands it over.
inline constexpr std::uint64_t lease_tokens = 1'000;
/// The same for a partition. A restore's floor grows by 100,000 a second, which bounds how many the leases may take.
inline constexpr std::uint64_t partition_tokens = 10'000;
}  // namespace limits

/// The first byte of a command or query about leases, after the service's number. No envelope begins with it.
inline constexpr std::string_view lease_request_tag = "\x81";

/// These two return whole bodies, which begin with the service's number.
[[nodiscard]] payload encode_lease_request(const lease_wire::Request& request);
[[nodiscard]] payload lease_query();
[[nodiscard]] bool is_lease_request(std::string_view body);

/// Executes a command without the service's number. `rows` are those of the actors' service.
/// Invariants: every change of the holder and every renewal raises the row's version. A lease's tokens are above those of all earlier leases.
[[nodiscard]] machine_answer execute_lease_request(std::string_view body, machine_state& rows);
[[nodiscard]] lease_wire::Leases read_leases(const store_view& rows);

/// Raises the fence of a singleton at an actor, or at one of its entities. If the fence is above `token`, it
/// returns the fence instead. With `instance_key`, it is the fence of that key of virtual actors.
[[nodiscard]] std::optional<std::uint64_t> raise_fence(machine_state& rows, std::string_view singleton,
                                                       std::string_view actor,
                                                       std::optional<std::string_view> key,
                                                       std::uint64_t token,
                                                       std::optional<std::string_view> instance_key = {});
/// Erases all fences of a singleton. Returns whether there were any.
bool reset_fences(machine_state& rows, std::string_view singleton);

}  // namespace quorate
