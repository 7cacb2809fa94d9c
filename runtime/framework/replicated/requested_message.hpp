// SPDX-License-Identifier: BSD-3-Clause
// Finds the message type in a client's request, for grants that name messages.
#pragma once

#include "actors/command_headers.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

namespace quorate {

/// Returns the full names of the messages in the body of a command, sequenced command, query or call of a pool. The
/// result points into `body`, and is empty if that is not for an actor.
[[nodiscard]] inline sent_messages requested_message(std::string_view body) {
  body = split_headers(body).command;
  if (!body.starts_with(static_cast<char>(actor_service)))
    return {};
  const auto envelope = parse_envelope(body.substr(1));
  return envelope ? sent_messages{envelope->message_name, envelope->start_name} : sent_messages{};
}

}  // namespace quorate
