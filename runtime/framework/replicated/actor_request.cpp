// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/actor_request.hpp"

#include "actors/bytes.hpp"
#include "actors/command_headers.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/replicated/trace_link.hpp"

namespace quorate {

namespace {

constexpr std::uint8_t has_key_flag = 1;
constexpr std::uint8_t awaits_event_flag = 2;
constexpr std::uint8_t has_signal_id_flag = 4;
constexpr std::uint8_t has_start_flag = 8;
constexpr std::uint8_t has_trace_flag = 16;
constexpr std::uint8_t has_long_trace_flag = 32;  ///< in place of has_trace_flag
constexpr std::uint8_t trace_flags = has_trace_flag | has_long_trace_flag;
constexpr std::uint8_t option_flags = has_signal_id_flag | has_start_flag | trace_flags;
constexpr std::uint8_t known_flags = has_key_flag | awaits_event_flag | option_flags;

void put_name(std::string& bytes, std::string_view name) {
  put_little(bytes, static_cast<std::uint8_t>(name.size()));
  bytes += name;
}

template <class Change>
payload changed_body(const payload& body, const Change& change) {
  auto envelope = parse_envelope(body.view().substr(1));
  if (!envelope)
    return body;
  change(*envelope);
  return make_actor_request(*envelope, false).body;
}

}  // namespace

actor_request make_actor_request(const actor_envelope& envelope, bool is_query) {
  const auto key = envelope.key.value_or("");
  std::string bytes(1, static_cast<char>(actor_service));
  if (envelope.actor.size() > limits::actor_name_bytes_max ||
      envelope.message_name.size() > limits::message_name_bytes_max ||
      key.size() > limits::actor_key_bytes_max || envelope.signal_id.value_or("").size() > UINT8_MAX ||
      envelope.start_name.size() > limits::message_name_bytes_max)
    return {is_query, {}, payload{std::move(bytes)}};
  const auto has_long_trace = envelope.trace.size() > trace_link::basic_bytes;
  bytes.reserve(6 + envelope.actor.size() + envelope.message_name.size() + key.size() +
                envelope.message.size());
  put_little(bytes, static_cast<std::uint8_t>((envelope.key ? has_key_flag : 0) |
                                              (envelope.awaits_event ? awaits_event_flag : 0) |
                                              (envelope.signal_id ? has_signal_id_flag : 0) |
                                              (envelope.start_name.empty() ? 0 : has_start_flag) |
                                              (envelope.trace.empty() ? 0
                                               : has_long_trace       ? has_long_trace_flag
                                                                      : has_trace_flag)));
  put_name(bytes, envelope.actor);
  put_name(bytes, envelope.message_name);
  if (envelope.key) {
    put_little(bytes, static_cast<std::uint16_t>(key.size()));
    bytes += key;
  }
  if (envelope.signal_id)
    put_name(bytes, *envelope.signal_id);
  if (!envelope.start_name.empty()) {
    put_name(bytes, envelope.start_name);
    put_little(bytes, static_cast<std::uint32_t>(envelope.start.size()));
    bytes += envelope.start;
  }
  if (has_long_trace)
    put_little(bytes, static_cast<std::uint16_t>(envelope.trace.size()));
  bytes += envelope.trace;
  bytes += envelope.message;
  return {is_query, qualified_key(envelope), payload{std::move(bytes)}};
}

payload awaiting_event(const payload& body) {
  return changed_body(body, [](actor_envelope& envelope) { envelope.awaits_event = true; });
}

actor_request awaiting_response(actor_request signal, std::string_view id) {
  signal.body = changed_body(signal.body, [&](actor_envelope& envelope) { envelope.signal_id = id; });
  return signal;
}

actor_request starting_with(actor_request signal, std::string_view name, std::string_view input) {
  signal.body = changed_body(signal.body, [&](actor_envelope& envelope) {
    envelope.start_name = name;
    envelope.start = input;
  });
  return signal;
}

actor_request joining_any_run(actor_request input) {
  input.body =
      changed_body(input.body, [](actor_envelope& envelope) { envelope.start_name = envelope.message_name; });
  return input;
}

payload with_trace(const payload& body, std::string_view link) {
  const auto inner = split_headers(body.view()).command;
  if (!inner.starts_with(static_cast<char>(actor_service)))
    return body;
  auto changed = changed_body(body.slice(inner), [&](actor_envelope& envelope) { envelope.trace = link; });
  const auto headers = body.view().substr(0, body.size() - inner.size());
  return headers.empty() ? changed : payload{std::string{headers}.append(changed.view())};
}

std::string_view trace_in(std::string_view body) {
  body = split_headers(body).command;
  if (body.size() < 2 || body.front() != static_cast<char>(actor_service) || (body[1] & trace_flags) == 0)
    return {};
  return parse_envelope(body.substr(1)).value_or(actor_envelope{}).trace;
}

std::uint32_t level_of_envelope(std::string_view bytes) {
  // Other flags belong to the service's own requests.
  const auto flags = bytes.empty() ? 0U : static_cast<std::uint8_t>(bytes.front());
  if (flags <= known_flags && (flags & has_long_trace_flag) != 0)
    return trace_link::whole_context_level;
  if (flags <= known_flags && (flags & option_flags) != 0)
    return envelope_options_level;
  return awaits_event(bytes) ? event_waits_level : 0;
}

bool awaits_event(std::string_view bytes) {
  return !bytes.empty() && (bytes.front() & awaits_event_flag) != 0;
}

std::optional<actor_envelope> parse_envelope(std::string_view bytes) {
  byte_reader in{bytes};
  actor_envelope envelope;
  const auto flags = in.little<std::uint8_t>();
  envelope.actor = in.take(in.little<std::uint8_t>());
  envelope.message_name = in.take(in.little<std::uint8_t>());
  envelope.awaits_event = awaits_event(bytes);
  if ((flags & has_key_flag) != 0)
    envelope.key = in.take(in.little<std::uint16_t>());
  if ((flags & has_signal_id_flag) != 0)
    envelope.signal_id = in.take(in.little<std::uint8_t>());
  if ((flags & has_start_flag) != 0) {
    envelope.start_name = in.take(in.little<std::uint8_t>());
    envelope.start = in.take(in.little<std::uint32_t>());
  }
  if ((flags & trace_flags) != 0)
    envelope.trace =
        in.take((flags & has_long_trace_flag) != 0 ? in.little<std::uint16_t>() : trace_link::basic_bytes);
  envelope.message = in.take(in.left());
  if (!in.ok() || flags > known_flags || envelope.key.value_or("").size() > limits::actor_key_bytes_max ||
      envelope.trace.size() > trace_link::basic_bytes + 1 + tracestate_bytes_max)
    return std::nullopt;
  return envelope;
}

access_need need_of_pool_call(const actor_envelope& envelope) {
  const auto key = qualified_key(envelope);
  // '0' follows '/'.
  return {access_verb::write, actor_service, key,
          envelope.key ? key + '\0' : std::string{envelope.actor} + '0'};
}

std::string qualified_key(const actor_envelope& envelope) {
  return std::string{envelope.actor}.append("/").append(envelope.key.value_or(""));
}

}  // namespace quorate
