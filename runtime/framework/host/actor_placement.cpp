// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/actor_placement.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/host/actor_move.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/handler_level.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

bool is_bound_in_state(const replicated_actor& actor, const store_view& rows) {
  return actor.keyspace &&
         actor_features::version_of(rows, actor_features::placement(actor.name, *actor.keyspace)) != 0;
}

}  // namespace

std::optional<std::string> home_of(const replicated_actor& actor, const store_view& rows) {
  const auto move = read_move(rows, actor.name);
  return move ? move->keyspace() : actor.keyspace;
}

std::string where_to_reach(const std::string& actor, const std::string& keyspace, const std::string& kind) {
  const auto lead = "The " + kind + " " + quoted(actor) + " runs ";
  const auto path = "/" + kind + "s/" + actor;
  if (keyspace.empty())
    return lead + "outside keyspaces" + std::string{failure_texts::misplaced} + path + ", or no --keyspace.";
  return lead + "in the keyspace " + quoted(keyspace) + std::string{failure_texts::misplaced} +
         "/keyspaces/" + keyspace + path + ", or --keyspace=" + keyspace + ".";
}

std::optional<machine_answer> check_placement(const replicated_actor& actor, const group_location& at,
                                              const store_view& rows, std::uint32_t level) {
  const auto* kind = actor.workflow ? "workflow" : "actor";
  const auto feature = actor_features::read(rows, actor.name);
  if (const auto move = feature.has_moved ? read_move(rows, actor.name) : std::nullopt) {
    if (at.keyspace.empty())
      return machine_answer{errc::invalid_command, where_to_reach(actor.name, move->keyspace(), kind)};
    if (!move->is_done())
      return machine_answer{errc::overloaded,
                            "The actor " + quoted(actor.name) +
                                " is still being moved here; quorate actor move finishes that."};
    return std::nullopt;
  }
  const auto home = actor.keyspace.value_or("");
  // Below level 10, every replica must name the same keyspace, and their programs have only the enabled features in common.
  if (!is_elsewhere(actor, at.keyspace) || (level < schema_level && !is_bound_in_state(actor, rows)))
    return std::nullopt;
  // Data from before the class had a keyspace must stay reachable.
  if (actor_features::has_rows(rows, actor.name))
    return std::nullopt;
  if (level >= actor_lifecycle_level && is_copy_of(read_effects_head(rows), home))
    return std::nullopt;
  auto text = where_to_reach(actor.name, home, kind);
  if (!actor.keyspace)
    text += " To run it here, give its class `keyspace` or `in_every_keyspace`.";
  return machine_answer{errc::invalid_command, std::move(text)};
}

std::uint32_t level_for_queries(const store_view& rows) {
  return rows.get(effect_rows::has_schema_level) ? schema_level : actor_lifecycle_level;
}

void note_level(machine_state& rows) {
  if (rows.level() >= schema_level && !rows.get(effect_rows::has_schema_level))
    rows.put(std::string{effect_rows::has_schema_level}, "1");
}

bool has_actor_data(const store_view& rows, const std::string& actor) {
  auto found = actor_features::has_rows(rows, actor);
  const auto timers = timer_names_of(actor);
  rows.scan(timers, store_keys::end_of(timers), [&](std::string_view, std::string_view position) {
    found = found || !has_timer_failed(position);
    return !found;
  });
  return found;
}

status check_new_keyspaces(std::span<const replicated_actor> actors, const store_view& rows) {
  for (const auto& actor : actors) {
    const auto keyspace = actor.keyspace.value_or("");
    const auto move = read_move(rows, actor.name);
    if (move && !keyspace.empty() && move->keyspace() != keyspace)
      return failure{errc::bad_config, "the actor " + quoted(actor.name) +
                                           " has been moved to the keyspace " + quoted(move->keyspace()) +
                                           ", but its class names " + quoted(keyspace)};
    if (!move && !keyspace.empty() && !is_bound_in_state(actor, rows) && has_actor_data(rows, actor.name))
      return failure{errc::bad_config,
                     "this program gives the actor " + quoted(actor.name) + " the keyspace " +
                         quoted(keyspace) +
                         ", where its entities would be empty. With the cluster's current program, first run "
                         "quorate actor move " +
                         actor.name + " " + keyspace};
  }
  return {};
}

}  // namespace quorate
