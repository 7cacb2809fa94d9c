// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/key_erasure.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/run_index.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/host/entity_admin.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"

namespace quorate {

namespace {

constexpr std::size_t erased_keys_max = 1'000;  ///< in one command
/// A command takes no further key once it has kept so many.
constexpr std::size_t kept_signal_ids_max = 10'000;

/// Returns the first keys with the prefix that have an entity, or else those that have only timers.
std::vector<std::string> keys_with_prefix(const handler_call& call, const std::string& prefix) {
  std::vector<std::string> keys;
  for (auto key = detail::collection::first_entity(call, prefix);
       key && key->starts_with(prefix) && keys.size() < erased_keys_max;
       key = detail::collection::first_entity(call, *key + '\0'))
    keys.push_back(*key);
  const auto timers = timer_names_of(call.actor);
  auto first = timers;
  detail::append_key_prefix(first, prefix);
  if (keys.empty())
    call.rows.scan(first, {}, [&](std::string_view name, std::string_view) {
      if (!name.starts_with(first))
        return false;
      name.remove_prefix(timers.size());
      if (auto key = detail::take_key_string(name); keys.empty() || keys.back() != key)
        keys.push_back(std::move(key));
      return keys.size() < erased_keys_max;
    });
  return keys;
}

bool has_unfinished_run(const handler_call& call) {
  const auto run = read_run(call);
  return run.id() != 0 && !has_ended(run);
}

}  // namespace

std::size_t keep_signal_ids(const handler_call& call, const effect_wire::Address& owner,
                            erasure_table& marks) {
  const auto signals = detail::collection::of_entity(call, detail::collection::kind::map, known_signals_map)
                           .scan({}, {}, {}, SIZE_MAX, false);
  for (const auto& [id, row] : signals)
    marks.keep_signal_id(owner, id);
  return signals.size();
}

machine_answer erase_keys(const effect_wire::Repair& request, machine_state& rows, const group_location& at,
                          std::uint64_t time_ms, log_index index) {
  const auto& of = request.of();
  if (auto refusal = of.has_key() ? refuse_entity(rows, of, at) : refuse_actor(rows, of.actor()))
    return std::move(*refusal);
  if (!of.has_key() && (request.name().empty() || request.name().size() > limits::actor_key_bytes_max))
    return {errc::precondition_failed, "The prefix must have 1 to 4,000 bytes."};
  handler_call call{of.actor(), {}, {}, rows, &rows};
  if (actor_features::read(rows, of.actor()).has_foreign_rows)
    call.is_foreign = foreign_row_test(at.shard, at.shards, rows);
  const auto keys =
      of.has_key() ? std::vector<std::string>{of.key()} : keys_with_prefix(call, request.name());
  const auto is_workflow = actor_features::version_for_actors(rows, of.actor(), workflow_messages::wake) != 0;
  if (is_workflow)
    for (const auto& key : keys)
      if (call.key = key; has_unfinished_run(call))
        return {errc::precondition_failed,
                "The run " + quoted(key) +
                    " has not ended, so it cannot be erased. Cancel or terminate it first."};
  effect_tables tables{rows};
  tables.advance_time(time_ms);
  erasure_table marks{rows, tables.head(), index};
  effect_wire::Repaired result;
  result.set_is_known(true);
  std::size_t signal_ids = 0;
  for (const auto& key : keys) {
    if (signal_ids >= kept_signal_ids_max)
      break;
    effect_wire::Address owner;
    owner.set_actor(of.actor());
    owner.set_key(key);
    call.key = key;
    result.set_count(result.count() + (detail::collection::first_entity(call, key) == key ? 1 : 0));
    marks.erase(owner);
    if (is_workflow) {
      signal_ids += keep_signal_ids(call, owner, marks);
      run_index::update(call, run_index::entry_of(read_run(call)), std::nullopt);
    }
    detail::collection::clear_entity(call);
    tables.cancel_all(owner);
  }
  // The last mark covers the keys that have left only events.
  if (!of.has_key() &&
      (!keys_with_prefix(call, request.name()).empty() || !marks.erase_prefix(of.actor(), request.name())))
    result.set_next(0);
  tables.save();
  if (result.has_next() && keys.empty())
    return {errc::overloaded, "The group is still removing the data of 256 other prefixes; try again."};
  return {errc::ok, result.SerializeAsString()};
}

}  // namespace quorate
