// SPDX-License-Identifier: BSD-3-Clause
// What the parts of the client service share to respond to clients.
#pragma once

#include "runtime/ports/native/client_service.hpp"

namespace quorate::client_responses {

inline constexpr std::size_t message_bytes_max = std::size_t{1} << 20;         ///< of several responses
inline constexpr std::uint64_t unfetched_bytes_max = std::uint64_t{32} << 20;  ///< on their way to a client

template <class... Content>
void enqueue(client_service_actor::pointer self, const caf::strong_actor_ptr& to, Content&&... content) {
  to->enqueue(self->ctrl(), caf::make_message_id(), caf::make_message(std::forward<Content>(content)...),
              self->context());
}

/// Clients retry `overloaded` until their deadline, which is how they wait for a rate limit.
[[nodiscard]] inline errc code_of(const denial& why) {
  const auto temporary = why.reason == denial_reason::rate_limited ||
                         why.reason == denial_reason::audit_failed ||
                         why.reason == denial_reason::rules_outdated;
  return temporary ? errc::overloaded : errc::forbidden;
}

[[nodiscard]] inline principal sender_of(const request_guard& guard) {
  auto who = guard.who();
  who.direct = true;
  return who;
}

}  // namespace quorate::client_responses
