// SPDX-License-Identifier: BSD-3-Clause
// The layout of the rows with timers, messages and events, within the service that hosts replicated actors.
#pragma once

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/store.hpp"
#include "runtime/framework/effects/effects.pb.h"
#include "runtime/framework/replicated/actor_request.hpp"

namespace quorate {

/// The feature level from which actors have time, timers, messages, entities and a keyspace of their own.
inline constexpr std::uint32_t actor_effects_level = 6;
/// From this level on, failed effects are kept, copies keep their messages, and effects are paced.
inline constexpr std::uint32_t actor_lifecycle_level = 7;

inline constexpr duration consumer_lease = std::chrono::seconds{10};
inline constexpr std::uint64_t consumer_lease_ms = consumer_lease / std::chrono::milliseconds{1};
inline constexpr std::size_t consumer_name_bytes_max = 255;
/// From this level on, workers store their attempts and set events aside.
inline constexpr std::uint32_t consumer_jobs_level = 8;
/// A worker takes this many of its events beyond the cursor.
inline constexpr std::size_t consumer_jobs_max = 1'024;
inline constexpr std::size_t set_aside_reason_bytes_max = 1'024;

/// The first byte of a request for the service itself. No envelope of a message begins with it.
inline constexpr std::string_view effects_request_tag = "\x80";

/// Returns the body of a command.
[[nodiscard]] inline payload encode_effects_request(const effect_wire::Request& request) {
  std::string bytes(1, static_cast<char>(actor_service));
  request.AppendToString(&bytes.append(effects_request_tag));
  return payload{std::move(bytes)};
}

/// Queries for administrators, without the service's number. Their responses are a Head and DeadLetters.
inline constexpr std::string_view effects_head_query = "\200h";
inline constexpr std::string_view dead_letters_query = "\200d";
/// The same. An Inspection follows, and the response is a Listing.
inline constexpr std::string_view inspection_query = "\200l";

/// The same, and the response is an Entity.
inline constexpr std::string_view entity_query = "\200n";
/// The same for the entries of an actor's own maps whose keys belong to other shards.
inline constexpr std::string_view misplaced_query = "\200m";
/// For a user who may read those keys. An EntityList follows, and the response is EntityKeys.
inline constexpr std::string_view entity_list_query = "\200k";

/// For any user. The response is a Head with only `event_last`. If an actor's name follows, it must run in the group.
/// If "/KEY" follows the name, the user needs `read` for that key.
inline constexpr std::string_view last_event_query = "\200e";

/// Parses a command without the service's number. Nothing if it is not an effect_wire::Request.
[[nodiscard]] inline std::optional<effect_wire::Request> parse_effects_request(std::string_view body) {
  if (!body.starts_with(effects_request_tag))
    return std::nullopt;
  body.remove_prefix(effects_request_tag.size());
  effect_wire::Request request;
  return request.ParseFromArray(body.data(), static_cast<int>(body.size()))
             ? std::optional{std::move(request)}
             : std::nullopt;
}

/// Whether a command without the service's number has only Request::schema. It is not parsed, as it may be large.
[[nodiscard]] inline bool is_schema_request(std::string_view body) {
  constexpr auto length_delimited = 2;
  return body.starts_with(effects_request_tag) &&
         body.substr(1).starts_with(static_cast<char>(effect_wire::Request::kSchema << 3 | length_delimited));
}

/// Returns "ACTOR/KEY", which decides the shard.
[[nodiscard]] inline std::string qualified_key(const effect_wire::Address& address) {
  return address.actor() + "/" + address.key();
}

/// These keys and those of schema_rows.hpp lie between the enabled features, which start with a zero byte, and the actors' rows.
namespace effect_rows {

inline constexpr std::string_view head = "\1h";   ///< a Head
inline constexpr std::string_view timer = "\1t";  ///< + due time + number: a Letter
/// + actor, key, name: the due time and number, or of a failed timer only the number of its dead letter
inline constexpr std::string_view timer_name = "\1n";
inline constexpr std::string_view inbox = "\1i";   ///< + number: a Letter to this group
inline constexpr std::string_view outbox = "\1o";  ///< + number: a Letter to another group
inline constexpr std::string_view mark = "\1m";    ///< + source: letters below this number have been executed
inline constexpr std::string_view dead = "\1d";    ///< + number: a Letter
inline constexpr std::string_view event = "\1e";   ///< + position: an Event
inline constexpr std::string_view consumer = "\1c";    ///< + "ACTOR/NAME": a Consumer
inline constexpr std::string_view lease = "\1p";       ///< + a singleton's name: a lease_wire::Lease
inline constexpr std::string_view next_token = "\1k";  ///< the first token of the next lease
inline constexpr std::string_view fence = "\1f";       ///< + "SINGLETON/ACTOR" + "/KEY" if any: a token
/// A Pruning. Exactly the shards of a split keyspace have it.
inline constexpr std::string_view pruning = "\1s";
/// Exists while the shard is prepared for a split.
inline constexpr std::string_view prepared = "\1r";
/// Exists from feature level 10 on.
inline constexpr std::string_view has_schema_level = "\1l";
/// + an actor's name: a Move; and then + "/" + number: a Letter that waits for its end
inline constexpr std::string_view move = "\1v";
inline constexpr std::string_view secret = "\1a";
inline constexpr std::string_view time_zone = "\1g";  ///< + name: a TimeZone
/// An Erasures. It exists from a group's first mark on.
inline constexpr std::string_view erasures = "\1x";
/// + "ACTOR/KEY", or + "/" + the hash of a signal's ID: an ErasureMark
inline constexpr std::string_view erasure_mark = "\1j";
/// Changes whenever readers must no longer get events that they could have got before.
inline constexpr std::string_view hidden_version = "\1b";
/// Never stored. A view for queries returns its node's estimate of the time under this key.
inline constexpr std::string_view query_time = "\1q";
/// The same for the query's authenticated sender: 'a' for an administrator or else 'u', and the name.
inline constexpr std::string_view query_caller = "\1u";

[[nodiscard]] inline std::string key(std::string_view table, std::uint64_t number) {
  return std::string{table} + ordered_key(number);
}

[[nodiscard]] inline std::uint64_t number_in(std::string_view bytes) {
  return byte_reader{bytes}.big<std::uint64_t>();
}

template <class Message>
[[nodiscard]] Message parse(std::string_view row) {
  Message message;
  const auto parsed = message.ParseFromArray(row.data(), static_cast<int>(row.size()));
  QUORATE_ENSURE(parsed, "a stored " + std::string{message.GetTypeName()} + " cannot be read");
  return message;
}

}  // namespace effect_rows

}  // namespace quorate
