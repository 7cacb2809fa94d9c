// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/entity_admin.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_batch.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/framework/replicated/typed_collection.hpp"
#include "runtime/framework/schema/struct_format.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

using detail::collection;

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

/// Stores a value of the declared type as a handler would, so that it keeps the fields of a later release. Returns why it
/// cannot.
std::optional<std::string> put_corrected(const collection& stored, const effect_wire::EntityRow& row) try {
  const auto& call = stored.call();
  const auto* declared = call.definition != nullptr && level_of(call) >= schema_level
                             ? call.definition->find_stored(row.name(), row.has_entry())
                             : nullptr;
  std::string_view value = row.value();
  if (declared != nullptr &&
      struct_format::take_generation(value) == declared->with_conversions().conversions().size())
    detail::typed_collection{stored, declared->current, row.has_entry()}.put(row.entry(), std::string{value});
  else
    stored.put(row.entry(), row.value());
  return std::nullopt;
} catch (const detail::wrong_stored_type& e) {
  return e.what();
}

}  // namespace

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

machine_answer list_misplaced_rows(std::string_view query, const store_view& rows, const group_location& at) {
  using key_form = detail::collection_split::key_form;
  constexpr std::size_t examined_rows_max = 50 * limits::inspected_rows_max;
  effect_wire::Inspection wanted;
  if (!wanted.ParseFromArray(query.data(), static_cast<int>(query.size())))
    return malformed_envelope();
  const auto& actor = wanted.of().actor();
  if (auto refusal = refuse_actor(rows, actor))
    return std::move(*refusal);
  const auto is_foreign = actor_features::read(rows, actor).has_foreign_rows
                              ? foreign_row_test(at.shard, at.shards, rows)
                              : [](std::string_view) { return false; };
  const auto own = actor + '\0';
  const auto maps = own + static_cast<char>(collection::kind::map);
  const auto limit = static_cast<int>(std::clamp<std::size_t>(wanted.limit(), 1, limits::inspected_rows_max));
  effect_wire::Entity page;
  std::size_t examined = 0;
  std::size_t bytes = 0;
  rows.scan(std::max(maps, own + wanted.from()), store_keys::end_of(maps),
            [&](std::string_view key, std::string_view value) {
              if (page.rows_size() == limit || bytes >= limits::inspected_bytes_max ||
                  ++examined > examined_rows_max) {
                page.set_next(std::string{key.substr(own.size())});
                return false;
              }
              auto row = entity_row_of(key.substr(own.size()), value);
              const auto owner = detail::leading_message_key(row.entry(), key_form::integer).or_else([&] {
                return detail::leading_message_key(row.entry(), key_form::string);
              });
              if (owner && shard_of(actor + '/' + *owner, at.shards) != at.shard && !is_foreign(key)) {
                bytes += key.size() + value.size();
                row.set_entry(*owner);
                *page.add_rows() = std::move(row);
              }
              return true;
            });
  return {errc::ok, page.SerializeAsString()};
}

machine_answer correct_entity(const effect_wire::Repair& request, machine_state& rows,
                              const group_location& at, const replicated_actor* actor) {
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
  handler_call call{entity.actor(), entity.key(), {}, rows, &rows};
  call.definition = actor;
  const auto stored = collection::of_entity(
      call, row.has_entry() ? collection::kind::map : collection::kind::value, row.name());
  if (row_version(stored.get(row.entry())) != request.version())
    return {errc::precondition_failed,
            "The value does not have this version, so it was not changed. Show the entity again."};
  if (!row.has_value())
    stored.erase(row.entry());
  else if (auto refusal = put_corrected(stored, row))
    return {errc::precondition_failed, "The value was not changed: " + *refusal + "."};
  effect_wire::Repaired result;
  result.set_count(1);
  return {errc::ok, result.SerializeAsString()};
}

}  // namespace quorate
