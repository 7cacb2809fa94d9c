// SPDX-License-Identifier: BSD-3-Clause
// The names and rows of the program features of replicated actors.
#pragma once

#include "actors/bytes.hpp"
#include "actors/program_features.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"

#include <charconv>

namespace quorate::actor_features {

/// The versions of a message's feature.
inline constexpr std::uint32_t unkeyed = 1;
inline constexpr std::uint32_t keyed = 2;

/// The rows of enabled features start with a zero byte, and those of an actor with its name.
inline constexpr std::string_view rows{"\0", 1};
inline constexpr std::string_view rows_end = "\x01";

[[nodiscard]] inline std::string command(std::string_view actor, std::string_view message) {
  return std::string{actor}.append("/").append(message);
}

/// A message that clients cannot send.
[[nodiscard]] inline std::string internal(std::string_view actor, std::string_view message) {
  return std::string{actor}.append("//").append(message);
}

/// Returns the internal form of a command's feature, or the reverse. Empty if the feature is no message.
[[nodiscard]] inline std::string other_form(std::string_view feature) {
  const auto slash = feature.find('/');
  if (slash == std::string_view::npos)
    return {};
  std::string other{feature};
  return feature.substr(slash).starts_with("//") ? other.erase(slash, 1) : other.insert(slash, "/");
}

/// The version of a feature in a program, or 0. A message counts in both forms, because it has the same handler.
[[nodiscard]] inline std::uint32_t version_in(const feature_set& program, std::string_view feature) {
  auto found = program.find(feature);
  if (found == program.end())
    found = program.find(other_form(feature));
  return found == program.end() ? 0 : found->second;
}

/// Whether the feature is an actor itself, and not one of its messages, its keyspace or a split rule.
[[nodiscard]] inline bool is_actor(std::string_view feature) {
  return feature.find_first_of("/@") == std::string_view::npos;
}

[[nodiscard]] inline std::string placement(std::string_view actor, std::string_view keyspace) {
  return std::string{actor}.append("@").append(keyspace);
}

/// Returns the METHOD in a rule's feature. It includes the form of the keys, on which all programs must agree too.
[[nodiscard]] inline std::string_view split_method(const detail::collection_split& rule) {
  using split = detail::collection_split;
  if (rule.how == split::method::by_key)
    return rule.keys == split::key_form::integer ? "integer_split_by_key" : "split_by_key";
  return rule.how == split::method::copied ? "split_copied" : "split_first";
}

/// Returns "ACTOR@METHOD:NAME", with each byte of the name that is not plain in hexadecimal. The library's own rules are
/// the same in all programs, and so are no features.
[[nodiscard]] inline std::optional<std::string> split_rule(std::string_view actor,
                                                           const detail::collection_split& rule) {
  using split = detail::collection_split;
  if (rule.keys >= split::key_form::raw)
    return std::nullopt;
  auto feature = std::string{actor}.append("@").append(split_method(rule)).append(":");
  constexpr std::string_view digits = "0123456789abcdef";
  for (const auto c : rule.name)
    if (const auto byte = static_cast<unsigned char>(c); byte >= ' ' && byte <= '~' && c != '/' && c != '%')
      feature += c;
    else
      feature.append({'%', digits[byte / 16U], digits[byte % 16U]});
  return feature;
}

/// The row of an enabled feature.
struct enabled {
  std::uint32_t version = 0;      ///< 0: it is not enabled
  bool has_foreign_rows = false;  ///< of an actor, from a split until the end of pruning
  bool is_prepared = false;       ///< of an actor, while its shard is prepared for a split
  bool has_moved = false;         ///< of an actor that has been moved from or to this group
  std::uint64_t schema = 0;  ///< of an actor in a shard: the program_schema::hash_for that was recorded last
};

[[nodiscard]] inline enabled read(const store_view& state, std::string_view feature) {
  const auto row = state.get(std::string{rows}.append(feature));
  if (!row)
    return {};
  const auto has_flag = [&](char flag) {
    return row->find(flag, sizeof(std::uint32_t)) != std::string::npos;
  };
  enabled found{byte_reader{*row}.little<std::uint32_t>(), has_flag('f'), has_flag('p'), has_flag('m')};
  if (const auto digits = row->find('#', sizeof(std::uint32_t)); digits != std::string::npos)
    std::from_chars(row->data() + digits + 1, row->data() + row->size(), found.schema);
  return found;
}

inline void write(machine_state& state, std::string_view feature, const enabled& value) {
  std::string row;
  put_little(row, value.version);
  if (value.has_foreign_rows)
    row += 'f';
  if (value.is_prepared)
    row += 'p';
  if (value.has_moved)
    row += 'm';
  if (value.schema != 0)
    row += '#' + std::to_string(value.schema);
  state.put(std::string{rows}.append(feature), std::move(row));
}

/// Returns 0 if the feature is not enabled.
[[nodiscard]] inline std::uint32_t version_of(const store_view& state, std::string_view feature) {
  return read(state, feature).version;
}

/// The same for a message that a timer or another actor sends, which may be a command or internal.
[[nodiscard]] inline std::uint32_t version_for_actors(const store_view& state, std::string_view actor,
                                                      std::string_view message) {
  // "a/" and "M" would name the internal message "M" of "a".
  if (actor.find('/') != std::string_view::npos)
    return 0;
  const auto version = version_of(state, internal(actor, message));
  return version != 0 ? version : version_of(state, command(actor, message));
}

/// Whether the group stores any data of the actor.
[[nodiscard]] inline bool has_rows(const store_view& state, const std::string& actor) {
  auto found = false;
  state.scan(actor + '\0', actor + '\1', [&](std::string_view, std::string_view) {
    found = true;
    return false;
  });
  return found;
}

}  // namespace quorate::actor_features
