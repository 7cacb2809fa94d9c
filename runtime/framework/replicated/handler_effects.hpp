// SPDX-License-Identifier: BSD-3-Clause
// What a handler can do besides reading and writing its rows: the non-template part of quorate/state.hpp.
#pragma once

#include "actors/bytes.hpp"
#include "actors/prng.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/replicated/caller_info.hpp"

#include <chrono>

namespace quorate {

namespace limits {

inline constexpr std::size_t handler_effects_max = 1'000;  ///< timers, messages and events of one handler
inline constexpr std::size_t handler_effect_bytes_max = std::size_t{1} << 20;
inline constexpr std::size_t timer_name_bytes_max = 255;
inline constexpr std::chrono::days timer_delay_max{3'653};

}  // namespace limits

/// A message that a handler sends, schedules or publishes.
struct outgoing_message {
  std::string type;
  std::string body;
  // These four are for `send`.
  std::string_view actor = {};
  std::optional<std::string> key = {};
  std::optional<std::string> keyspace = {};  ///< the one that the target's class names
  bool is_in_every_keyspace = false;         ///< so it goes to the sender's
  type_getter event_type = nullptr;          ///< for `publish`
};

/// The name under which an actor receives its messages of this type back.
[[nodiscard]] inline std::string undelivered_name(std::string_view type) {
  return "undelivered<" + std::string{type} + ">";
}

/// The same if their handler has failed in another way than by a `rejection`.
[[nodiscard]] inline std::string handler_failed_name(std::string_view type) {
  return "handler_failed<" + std::string{type} + ">";
}

/// The name under which an actor receives the responses to its questions of this type.
[[nodiscard]] inline std::string reply_name(std::string_view type) {
  return "reply<" + std::string{type} + ">";
}

/// What the reason of a failed message contains if no handler has rejected it. Reasons are stored, so these never change.
namespace failure_texts {

inline constexpr std::string_view thrown = "The handler threw an exception.";
inline constexpr std::string_view malformed = " is malformed, or does not match the request's key.";
inline constexpr std::string_view misplaced = "; use its default handle, ";
inline constexpr std::string_view suspended = ", and is suspended; see quorate program status.";
inline constexpr std::string_view crashed = ", and was not executed; see quorate program status.";
inline constexpr std::string_view erased_response =
    "The command was executed earlier, and its response has been erased.";

/// What a user who is no administrator gets in place of an exception's text. It is not stored.
[[nodiscard]] inline std::string hidden(std::string_view reference) {
  return "The handler threw an exception. Its text is in the nodes' logs, with the reference " +
         std::string{reference} + ".";
}

[[nodiscard]] constexpr bool is_of_crash(std::string_view reason) {
  return reason.ends_with(suspended) || reason.ends_with(crashed);
}

}  // namespace failure_texts

/// The body of a message that returns to its sender.
struct returned_message {
  std::string_view reason;   ///< of a reply: the encoded response
  std::string_view message;  ///< encoded
};

[[nodiscard]] inline std::string encode_returned(const returned_message& returned) {
  std::string bytes;
  put_little(bytes, static_cast<std::uint32_t>(returned.reason.size()));
  return bytes.append(returned.reason).append(returned.message);
}

/// The result points into `bytes`.
[[nodiscard]] inline returned_message decode_returned(std::string_view bytes) {
  byte_reader in{bytes};
  const auto reason = in.take(in.little<std::uint32_t>());
  return {reason, in.take(in.left())};
}

/// The effects of one invocation. They are written together with its rows. All functions throw if the cluster is below
/// feature level 6, and `rejection` for an invalid argument. A query may call only `now_ms`.
class handler_effects {
public:
  virtual ~handler_effects() = default;

  /// Does nothing but the check of the feature level.
  virtual void require_level() = 0;
  [[nodiscard]] virtual std::int64_t now_ms() = 0;
  [[nodiscard]] virtual prng& random() = 0;
  virtual void schedule(const handler_call& by, std::string_view name, std::int64_t due_ms,
                        outgoing_message message) = 0;
  /// Returns whether there was such a timer.
  virtual bool cancel(const handler_call& by, std::string_view name) = 0;
  /// Cancels all timers of the call's key, and hides its earlier events.
  virtual void end_entity(const handler_call& by) = 0;
  virtual void send(const handler_call& by, outgoing_message message) = 0;
  virtual void publish(const handler_call& by, outgoing_message event) = 0;
  /// See state::fence.
  virtual void fence(const handler_call& /*by*/, std::string_view /*singleton*/, std::uint64_t /*token*/) {
    throw std::logic_error{"only a command in a cluster can check a fence"};
  }
  virtual void fence_key(const handler_call& /*by*/, std::string_view /*pool*/, std::string_view /*key*/,
                         std::uint64_t /*token*/) {
    throw std::logic_error{"only a command in a cluster can check a fence"};
  }
  /// Like `send`, and the response returns to the call's key.
  virtual void ask(const handler_call& /*by*/, const outgoing_message& /*question*/) {
    throw std::logic_error{"only a command in a cluster can ask"};
  }
  /// A query may call it too, at any feature level.
  [[nodiscard]] virtual caller_info caller() { return {}; }
  /// Likewise. See state::log.
  virtual void log(const handler_call& /*by*/, std::string_view /*text*/) {}
};

namespace detail {

/// Joins strings, characters and numbers.
template <class... Parts>
[[nodiscard]] std::string log_text(const Parts&... parts) {
  std::string text;
  const auto append = [&]<class Part>(const Part& part) {
    if constexpr (std::is_same_v<Part, bool>)
      text += part ? "true" : "false";
    else if constexpr (std::is_arithmetic_v<Part> && !std::is_same_v<Part, char>)
      text += std::to_string(part);
    else
      text += part;
  };
  (append(parts), ...);
  return text;
}

}  // namespace detail

/// Throws std::logic_error if the call has none, as in a test that invokes a handler directly.
[[nodiscard]] inline handler_effects& effects_of(const handler_call& call) {
  if (call.effects == nullptr)
    throw std::logic_error{"time, timers and messages exist only in a cluster; use quorate::test_cluster"};
  return *call.effects;
}

}  // namespace quorate
