// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/actor_request.hpp"

#include "actors/bytes.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"

namespace quorate {

namespace {

constexpr std::uint8_t has_key_flag = 1;
constexpr std::uint8_t awaits_event_flag = 2;

}  // namespace

actor_request make_actor_request(const actor_envelope& envelope, bool is_query) {
  const auto key = envelope.key.value_or("");
  std::string bytes(1, static_cast<char>(actor_service));
  if (envelope.actor.size() > limits::actor_name_bytes_max ||
      envelope.message_name.size() > limits::message_name_bytes_max ||
      key.size() > limits::actor_key_bytes_max)
    return {is_query, {}, payload{std::move(bytes)}};
  bytes.reserve(6 + envelope.actor.size() + envelope.message_name.size() + key.size() +
                envelope.message.size());
  put_little(bytes, static_cast<std::uint8_t>((envelope.key ? has_key_flag : 0) |
                                              (envelope.awaits_event ? awaits_event_flag : 0)));
  for (const auto name : {envelope.actor, envelope.message_name}) {
    put_little(bytes, static_cast<std::uint8_t>(name.size()));
    bytes += name;
  }
  if (envelope.key) {
    put_little(bytes, static_cast<std::uint16_t>(key.size()));
    bytes += key;
  }
  bytes += envelope.message;
  return {is_query, qualified_key(envelope), payload{std::move(bytes)}};
}

payload awaiting_event(const payload& body) {
  auto envelope = parse_envelope(body.view().substr(1));
  if (!envelope)
    return body;
  envelope->awaits_event = true;
  return make_actor_request(*envelope, false).body;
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
  envelope.message = in.take(in.left());
  if (!in.ok() || flags > (has_key_flag | awaits_event_flag) ||
      envelope.key.value_or("").size() > limits::actor_key_bytes_max)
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
