// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/entity_admin.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_batch.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

using detail::collection;

std::optional<machine_answer> refuse_actor(const store_view& rows, const std::string& actor) {
  if (actor_features::is_actor(actor) && actor_features::version_of(rows, actor) != 0)
    return std::nullopt;
  return machine_answer{errc::precondition_failed,
                        "This cluster has no actor " + quorate::quoted(actor) + "."};
}

std::optional<machine_answer> refuse_entity(const store_view& rows, const effect_wire::Selection& entity,
                                            const group_location& at) {
  effect_wire::Address address;
  address.set_actor(entity.actor());
  address.set_key(entity.key());
  address.set_keyspace(at.keyspace);
  if (!entity.has_key() || entity.key().size() > limits::actor_key_bytes_max || !at.holds(address))
    return machine_answer{errc::precondition_failed,
                          "The entity's key is missing, too long, or of another shard."};
  return refuse_actor(rows, entity.actor());
}

/// `suffix` follows the entity's prefix in the row's key.
effect_wire::EntityRow entity_row_of(std::string_view suffix, std::string_view value) {
  effect_wire::EntityRow row;
  const auto is_map = suffix.front() == static_cast<char>(collection::kind::map);
  suffix.remove_prefix(1);
  row.set_name(detail::take_key_string(suffix));
  if (is_map)
    row.set_entry(std::string{suffix});
  row.set_value(std::string{value});
  return row;
}

}  // namespace

machine_answer list_entities(std::string_view query, const store_view& rows, const group_location& at) {
  effect_wire::EntityList wanted;
  if (!wanted.ParseFromArray(query.data(), static_cast<int>(query.size())))
    return malformed_envelope();
  if (auto refusal = refuse_actor(rows, wanted.actor()))
    return std::move(*refusal);
  handler_call call{wanted.actor(), {}, {}, rows};
  if (actor_features::read(rows, wanted.actor()).has_foreign_rows)
    call.is_foreign = foreign_row_test(at.shard, at.shards, rows);
  const auto limit = static_cast<int>(std::clamp(wanted.limit(), 1U, limits::listed_entities_max));
  effect_wire::EntityKeys page;
  std::size_t bytes = 0;
  auto key = collection::first_entity(call, std::max(wanted.from(), wanted.prefix()));
  for (; key && key->starts_with(wanted.prefix()); key = collection::first_entity(call, *key + '\0')) {
    if (page.keys_size() == limit || bytes >= limits::inspected_bytes_max) {
      page.set_next(*key);
      break;
    }
    bytes += key->size();
    page.add_keys(*key);
  }
  return {errc::ok, page.SerializeAsString()};
}

machine_answer show_entity(std::string_view query, const store_view& rows, const group_location& at) {
  effect_wire::Inspection wanted;
  if (!wanted.ParseFromArray(query.data(), static_cast<int>(query.size())))
    return malformed_envelope();
  if (auto refusal = refuse_entity(rows, wanted.of(), at))
    return std::move(*refusal);
  auto prefix = collection::entities_of(wanted.of().actor());
  detail::append_key_string(prefix, wanted.of().key());
  const auto limit = static_cast<int>(std::clamp<std::size_t>(wanted.limit(), 1, limits::inspected_rows_max));
  effect_wire::Entity page;
  std::size_t bytes = 0;
  // The kind of a collection is a letter.
  rows.scan(prefix + wanted.from(), prefix + '\x7f', [&](std::string_view key, std::string_view value) {
    key.remove_prefix(prefix.size());
    if (page.rows_size() == limit || bytes >= limits::inspected_bytes_max)
      page.set_next(std::string{key});
    else
      *page.add_rows() = entity_row_of(key, value);
    bytes += key.size() + value.size();
    return !page.has_next();
  });
  if (wanted.from().empty()) {
    wanted.mutable_of()->set_table(effect_wire::Selection::TIMERS);
    wanted.set_limit(limits::inspected_rows_max);
    *page.mutable_timers() = list_effects(rows, wanted);
  }
  return {errc::ok, page.SerializeAsString()};
}

machine_answer correct_entity(const effect_wire::Repair& request, machine_state& rows,
                              const group_location& at) {
  const auto& entity = request.of();
  effect_wire::EntityRow row;
  if (!row.ParseFromString(request.row()))
    return malformed_envelope();
  if (auto refusal = refuse_entity(rows, entity, at))
    return std::move(*refusal);
  if (actor_features::version_for_actors(rows, entity.actor(), workflow_messages::wake) != 0)
    return {errc::precondition_failed,
            "The rows of a workflow cannot be corrected. Retry, terminate or erase its run."};
  if (row.entry().size() > limits::actor_key_bytes_max || (row.has_entry() && row.entry().empty()))
    return {errc::precondition_failed, "The key of a map's entry must have 1 to 4,000 bytes."};
  const handler_call call{entity.actor(), entity.key(), {}, rows, &rows};
  const auto stored = collection::of_entity(
      call, row.has_entry() ? collection::kind::map : collection::kind::value, row.name());
  if (row_version(stored.get(row.entry())) != request.version())
    return {errc::precondition_failed,
            "The value does not have this version, so it was not changed. Show the entity again."};
  if (row.has_value())
    stored.put(row.entry(), row.value());
  else
    stored.erase(row.entry());
  effect_wire::Repaired result;
  result.set_count(1);
  return {errc::ok, result.SerializeAsString()};
}

}  // namespace quorate
