// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/actor_definition.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/replicated/actor_features.hpp"

#include <algorithm>

namespace quorate {

namespace {

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool is_actor_name(std::string_view name) {
  return !name.empty() && name.size() <= limits::actor_name_bytes_max && is_letter_or_digit(name.front()) &&
         std::ranges::all_of(
             name, [](char c) { return is_letter_or_digit(c) || c == '-' || c == '_' || c == '.'; });
}

bool is_message_name(std::string_view name) {
  return !name.empty() && name.size() <= limits::message_name_bytes_max &&
         std::ranges::all_of(name, [](char c) { return c >= ' ' && c <= '~' && c != '/'; });
}

status check_actor(const replicated_actor& actor) {
  const auto fail = [&](const std::string& why) {
    return failure{errc::bad_config, "the actor " + quoted(actor.name) + " " + why};
  };
  if (!is_actor_name(actor.name))
    return fail(
        "needs a name of 1 to 64 letters, digits, '-', '_' and '.' that starts with a letter or a digit");
  if (actor.version == 0)
    return fail("has version 0; versions start at 1");
  if (actor.keyspace &&
      (actor.keyspace->size() > 32 ||
       actor.keyspace->find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string::npos))
    return fail("has the keyspace " + quoted(*actor.keyspace) +
                "; use up to 32 characters from a-z, 0-9, - and _");
  for (const auto& handler : actor.handlers) {
    if (!is_message_name(handler.name))
      return fail("has a message named " + quoted(handler.name) +
                  "; use 1 to 255 printable ASCII characters without '/'");
    if (actor.find(handler.name) != &handler)
      return fail("has two messages named " + quoted(handler.name) + "; give each type its own message_name");
  }
  for (const auto& rule : actor.splits)
    if (std::ranges::count(actor.splits, rule.name, &detail::collection_split::name) > 1)
      return fail("has two split rules for " + quoted(rule.name) + "; keep one");
  for (const auto& stored : actor.stored)
    if (actor.find_stored(stored.name, stored.is_map, stored.is_own) != &stored ||
        std::ranges::contains(actor.retired, stored.name))
      return fail("lists " + quoted(stored.name) + " twice in `stored`; keep one");
  return std::nullopt;
}

}  // namespace

const message_handler* replicated_actor::find(std::string_view message) const {
  const auto found = std::ranges::find(handlers, message, &message_handler::name);
  return found == handlers.end() ? nullptr : &*found;
}

const detail::stored_collection* replicated_actor::find_stored(std::string_view collection, bool is_map,
                                                               bool is_own) const {
  const auto found = std::ranges::find_if(stored, [&](const detail::stored_collection& one) {
    return one.name == collection && one.is_map == is_map && one.is_own == is_own;
  });
  return found == stored.end() ? nullptr : &*found;
}

const replicated_actor* find_actor(std::span<const replicated_actor> actors, std::string_view name) {
  const auto found = std::ranges::find(actors, name, &replicated_actor::name);
  return found == actors.end() ? nullptr : &*found;
}

status check_actors(const std::vector<replicated_actor>& actors) {
  std::size_t name_bytes = 0;
  for (const auto& actor : actors) {
    if (auto failed = check_actor(actor))
      return failed;
    if (find_actor(actors, actor.name) != &actor)
      return failure{errc::bad_config, "two actors are named " + quoted(actor.name) + "; rename one"};
    if (const auto& target = actor.scheduled) {
      const auto* found = find_actor(actors, target->first);
      if (found == nullptr || !found->workflow || found->find(target->second) == nullptr)
        return failure{errc::bad_config,
                       "the schedule " + quoted(actor.name) + " starts " + quoted(target->first) +
                           ", but the program has no workflow of that name with the input " + target->second +
                           "; correct make_schedule"};
    }
    name_bytes += actor.name.size();
    for (const auto& handler : actor.handlers)
      name_bytes += actor.name.size() + handler.name.size();
    for (const auto& rule : actor.splits)
      if (const auto feature = actor_features::split_rule(actor.name, rule))
        name_bytes += feature->size();
  }
  if (name_bytes > limits::actor_names_bytes_max)
    return failure{errc::bad_config, "the names of all actors and their messages take " +
                                         std::to_string(name_bytes) + " bytes, and the limit is " +
                                         std::to_string(limits::actor_names_bytes_max) + "; shorten them"};
  return std::nullopt;
}

}  // namespace quorate
