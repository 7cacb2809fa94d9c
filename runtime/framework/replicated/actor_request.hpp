// SPDX-License-Identifier: BSD-3-Clause
// The format of commands and queries for replicated actors.
#pragma once

#include "actors/access.hpp"
#include "actors/payload.hpp"
#include "actors/service.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// The service that hosts all replicated actors of a cluster.
inline constexpr service_id actor_service = 2;

/// The feature level from which the sender of a command can wait for an event.
inline constexpr std::uint32_t event_waits_level = 7;

/// The feature level from which a command can have the last parts of `actor_envelope`.
inline constexpr std::uint32_t envelope_options_level = 9;

/// The parts of a request. Format: flags (1 byte), actor and message name (each after a 1-byte length), the
/// key if there is one (after a 2-byte length), the signal's ID if there is one (after a 1-byte length), the start's name and
/// message if there is one (after lengths of 1 and 4 bytes), the trace_link if there is one (a long one after a 2-byte length), and the encoded message.
struct actor_envelope {
  std::string_view actor;
  std::string_view message_name;
  std::optional<std::string_view> key;
  std::string_view message;
  bool awaits_event = false;  ///< the response is a position in the event stream, instead of the handler's
  /// Set if the sender waits for a run's response to this signal. Unless it is empty, a retry has the same one.
  /// On a call of a pool, it says that a cancellation is to have no effect once the handler has begun.
  std::optional<std::string_view> signal_id = {};
  /// Unless the name is empty, this input starts the signal's run if its key has none. Of an input, see `joining_any_run`.
  std::string_view start_name = {};
  std::string_view start = {};
  std::string_view trace = {};  ///< a trace_link
};

/// A request that is ready for `client::submit`, `client::query` or a `client_request`.
///
/// The reply's code is one of these, or an error of the cluster such as no_quorum or forbidden:
/// - ok: the body is the encoded response;
/// - precondition_failed: the handler threw a `rejection`, and the body is its text;
/// - invalid_command: a malformed message, a message type that is unknown or that not every member's program
///   has yet, or another exception.
/// With the last two, the state is unchanged.
struct actor_request {
  bool is_query = false;
  std::string key;               ///< the routing key: "ACTOR/KEY", or "ACTOR/" for a message without a key
  payload body;                  ///< starts with `actor_service`
  std::string idempotency = {};  ///< of a command
  bool linearizable = true;      ///< of a query
};

/// Encodes a request. Names and keys above their limits give a request that every node rejects.
[[nodiscard]] actor_request make_actor_request(const actor_envelope& envelope, bool is_query);

/// Returns the body of a command with `awaits_event` set.
[[nodiscard]] payload awaiting_event(const payload& body);
/// Whether that is set in a request without its service byte.
[[nodiscard]] bool awaits_event(std::string_view bytes);

/// These two set `signal_id`, or the start. \pre the ID and the name have at most 255 bytes
[[nodiscard]] actor_request awaiting_response(actor_request signal, std::string_view id);
[[nodiscard]] actor_request starting_with(actor_request signal, std::string_view name,
                                          std::string_view input);
/// Lets a workflow's input succeed if its key has a run with another one.
[[nodiscard]] actor_request joining_any_run(actor_request input);
/// Returns the body of a command or a pool's call with this trace_link, which may be empty. Any other body stays as it is.
[[nodiscard]] payload with_trace(const payload& body, std::string_view link);
/// Returns the trace_link of a command's body, with its service byte, if it has one.
[[nodiscard]] std::string_view trace_in(std::string_view body);
/// Returns the feature level below which a command without its service byte counts as malformed.
[[nodiscard]] std::uint32_t level_of_envelope(std::string_view bytes);

/// Parses a request without its service byte. The result points into `bytes`.
[[nodiscard]] std::optional<actor_envelope> parse_envelope(std::string_view bytes);

/// Returns "ACTOR/KEY", which is the routing key and the key that grants refer to.
[[nodiscard]] std::string qualified_key(const actor_envelope& envelope);

/// Returns the right to write the request's key, or all keys of its actor if it has none, as a call of a pool needs it.
[[nodiscard]] access_need need_of_pool_call(const actor_envelope& envelope);

}  // namespace quorate
