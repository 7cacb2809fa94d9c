// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/actor_split.hpp"

#include "actors/probe_view.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>
#include <charconv>
#include <map>

namespace quorate {

namespace {

using detail::collection_split;
using detail::leading_message_key;
/// Has an entry for each known actor.
using split_rules_by_actor = std::map<std::string, std::vector<collection_split>, std::less<>>;

// One step of pruning examines this much.
constexpr std::size_t pruned_actor_rows_max = 2'048;
constexpr std::size_t pruned_actor_bytes_max = std::size_t{4} << 20;
constexpr std::size_t named_obstacles_max = 20;
/// The rows of all actors lie above this key.
constexpr std::string_view actor_rows_begin = "\2";

effect_wire::Pruning read_actor_pruning(const store_view& rows) {
  return effect_rows::parse<effect_wire::Pruning>(rows.get(effect_rows::pruning).value_or(""));
}

split_rules_by_actor program_split_rules(std::span<const replicated_actor> actors) {
  split_rules_by_actor rules;
  for (const auto& actor : actors)
    rules.emplace(actor.name, actor.splits);
  return rules;
}

/// The inverse of actor_features::split_rule, for the part behind "ACTOR@". Nothing if it is no rule.
std::optional<collection_split> parse_split_rule(std::string_view text) {
  using method = collection_split::method;
  for (auto rule : {collection_split{{}, method::by_key, collection_split::key_form::integer},
                    collection_split{{}, method::by_key}, collection_split{{}, method::copied},
                    collection_split{{}, method::first}}) {
    const auto lead = std::string{actor_features::split_method(rule)} + ':';
    if (!text.starts_with(lead))
      continue;
    for (auto at = lead.size(); at < text.size(); ++at) {
      auto byte = static_cast<unsigned char>(text[at]);
      if (byte == '%' && at + 2 < text.size()) {
        std::from_chars(text.data() + at + 1, text.data() + at + 3, byte, 16);
        at += 2;
      }
      rule.name += static_cast<char>(byte);
    }
    return rule;
  }
  return std::nullopt;
}

/// Reads only the state, so that all members get the same rules whatever their programs are.
split_rules_by_actor enabled_split_rules(const store_view& rows) {
  split_rules_by_actor rules;
  rows.scan(actor_features::rows, actor_features::rows_end, [&](std::string_view key, std::string_view) {
    const auto feature = key.substr(actor_features::rows.size());
    const auto actor = feature.substr(0, feature.find_first_of("/@"));
    const auto rest = feature.substr(actor.size());
    auto& own = rules[std::string{actor}];
    if (feature == actor_features::command(actor, workflow_messages::terminate))
      std::ranges::move(workflow_split_rules(), std::back_inserter(own));
    else if (auto rule = rest.starts_with('@') ? parse_split_rule(rest.substr(1)) : std::nullopt)
      own.push_back(std::move(*rule));
    return true;
  });
  return rules;
}

/// Returns the length of the prefix that precedes the encoded key, if the row is one of an entity or a task queue. Otherwise 0.
std::size_t key_offset_in(std::string_view row) {
  const auto actor = row.substr(0, row.find('\0'));
  for (const auto& prefix : {detail::collection::entities_of(actor), detail::collection::queues_of(actor)})
    if (row.starts_with(prefix))
      return prefix.size();
  return 0;
}

/// Returns the key of the messages that use a row of an entity, or an entry of one of these maps.
std::optional<std::string> routing_key_of_row(const effect_wire::Pruning& pruning, std::string_view row) {
  std::optional<std::string> key;
  if (const auto offset = key_offset_in(row); offset != 0)
    key = leading_message_key(row.substr(offset), collection_split::key_form::string);
  for (const auto& map : pruning.maps())
    if (row.starts_with(map.prefix()))
      key = leading_message_key(row.substr(map.prefix().size()),
                                static_cast<collection_split::key_form>(map.key_form()));
  return key;
}

/// Whether a row of an actor belongs to an entity, or is an entry of a map, that another shard has.
bool is_foreign_actor_row(const effect_wire::Pruning& pruning, const group_location& at,
                          std::string_view row) {
  const auto key = routing_key_of_row(pruning, row);
  if (!key)
    return false;
  const auto routed = std::string{row.substr(0, row.find('\0'))} + '/' + *key;
  const auto earlier = pruning.keeps_misplaced_of();
  return shard_of(routed, at.shards) != at.shard &&
         (earlier == 0 || shard_of(routed, earlier) == at.shard / (at.shards / earlier));
}

void add_pruned_map(effect_wire::Pruning& pruning, const std::string& actor, const collection_split& rule) {
  auto& map = *pruning.add_maps();
  map.set_prefix(detail::collection::prefix_of(actor, detail::collection::kind::map, rule.name));
  map.set_key_form(static_cast<std::uint32_t>(rule.keys));
}

/// Calls `visit` with the first row of each of the actor's own maps and values, and its name, while that returns true.
template <class Visit>
void visit_own_collections(const store_view& rows, const std::string& actor, Visit visit) {
  // The kinds of collections follow the letter of entities.
  for (auto from = store_keys::end_of(detail::collection::entities_of(actor));;) {
    std::string first;
    rows.scan(from, actor + '\1', [&](std::string_view key, std::string_view) {
      first = key;
      return false;
    });
    const auto name = first.empty() ? std::nullopt
                                    : leading_message_key(std::string_view{first}.substr(actor.size() + 2),
                                                          collection_split::key_form::string);
    if (!name || !visit(first, *name))
      return;
    from = store_keys::end_of(detail::collection::prefix_of(
        actor, static_cast<detail::collection::kind>(first[actor.size() + 1]), *name));
  }
}

/// Examines many keys, because an integer that other elements of a tuple follow can look like a string.
bool has_keys_of_form(const store_view& rows, const std::string& prefix, collection_split::key_form form) {
  auto fits = true;
  std::size_t count = 0;
  rows.scan(prefix, store_keys::end_of(prefix), [&](std::string_view key, std::string_view) {
    fits = leading_message_key(key.substr(prefix.size()), form).has_value();
    return fits && ++count < pruned_actor_rows_max;
  });
  return fits;
}

/// Adds to `obstacles` why the collection that begins with `row` cannot be divided, if so. Returns the key behind it.
std::string check_first_row(const split_rules_by_actor& rules, const store_view& rows, std::string_view row,
                            std::vector<std::string>& obstacles) {
  const auto name = row.substr(0, row.find('\0'));
  const auto actor = rules.find(name);
  if (actor == rules.end()) {
    obstacles.push_back("this program has no actor " + quoted(name));
    return std::string{name} + '\1';
  }
  if (const auto offset = key_offset_in(row); offset != 0)
    return store_keys::end_of(row.substr(0, offset));
  const auto collection = leading_message_key(row.substr(std::min(row.size(), name.size() + 2)),
                                              collection_split::key_form::string);
  if (!collection) {
    obstacles.push_back("the actor " + quoted(name) + " has a damaged row");
    return std::string{name} + '\1';
  }
  const auto kind = static_cast<detail::collection::kind>(row[name.size() + 1]);
  const auto prefix = detail::collection::prefix_of(name, kind, *collection);
  const auto is_map = kind == detail::collection::kind::map;
  const auto described =
      (is_map ? "the map " : "the value ") + quoted(*collection) + " of the actor " + quoted(name);
  const auto rule = std::ranges::find(actor->second, *collection, &collection_split::name);
  if (rule == actor->second.end())
    obstacles.push_back(described + " has no rule");
  else if (rule->how == collection_split::method::by_key &&
           (!is_map || !has_keys_of_form(rows, prefix, rule->keys)))
    obstacles.push_back(described + " has no keys of the type that its split_by_key names");
  return store_keys::end_of(prefix);
}

/// Sets a flag in the rows of all enabled actors, where each handler's invocation looks anyway.
void flag_enabled_actors(machine_state& rows, bool actor_features::enabled::*flag, bool value) {
  std::vector<std::string> actors;
  rows.scan(actor_features::rows, actor_features::rows_end, [&](std::string_view key, std::string_view) {
    if (const auto feature = key.substr(actor_features::rows.size()); actor_features::is_actor(feature))
      actors.emplace_back(feature);
    return true;
  });
  for (const auto& actor : actors) {
    auto feature = actor_features::read(rows, actor);
    feature.*flag = value;
    actor_features::write(rows, actor, feature);
  }
}

void prune_event_row(machine_state& rows, effect_wire::Head& head, std::string_view row) {
  const auto event = effect_rows::parse<effect_wire::Event>(row);
  if (event.has_from() && is_foreign_event(head, event))
    replace_event(rows, head, without_content(event), row.size());
}

void prune_effect_row(machine_state& rows, effect_tables& tables, const group_location& at,
                      const std::string& key, std::string_view row) {
  using effect_wire::Selection;
  const auto table = std::string_view{key}.substr(0, effect_rows::timer.size());
  const auto rest = std::string_view{key}.substr(table.size());
  if (table == effect_rows::event) {
    prune_event_row(rows, tables.head(), row);
  } else if (table == effect_rows::fence) {
    // Every shard keeps a fence without a key, because a stale singleton may address any of them.
    const auto owner = rest.substr(rest.find('/') + 1);
    if (owner.contains('/') && shard_of(owner, at.shards) != at.shard)
      rows.erase(key);
  } else if (table == effect_rows::timer) {
    const auto timer = effect_rows::parse<effect_wire::Letter>(row);
    if (is_foreign_letter(tables.head(), Selection::TIMERS, timer.number(), timer.to()))
      tables.cancel(timer.to(), timer.timer());
  } else if (table == effect_rows::inbox || table == effect_rows::dead) {
    const auto number = effect_rows::number_in(rest);
    const auto which = table == effect_rows::inbox ? Selection::INBOX : Selection::DEAD_LETTERS;
    if (!is_foreign_letter(tables.head(), which, number, effect_rows::parse<effect_wire::Letter>(row).to()))
      return;
    if (which == Selection::INBOX)
      tables.erase_local_letter(number, row.size());
    else
      tables.erase_dead_letter(number);
  }
}

status check_split_rules(const split_rules_by_actor& rules, const store_view& rows) {
  std::vector<std::string> obstacles;
  for (std::string from{actor_rows_begin}; obstacles.size() < named_obstacles_max;) {
    std::string first;
    rows.scan(from, {}, [&](std::string_view key, std::string_view) {
      first = key;
      return false;
    });
    if (first.empty())
      break;
    from = check_first_row(rules, rows, first, obstacles);
  }
  if (obstacles.empty())
    return {};
  return failure{errc::precondition_failed,
                 listed(obstacles) +
                     "; run a program on all nodes whose actors declare each of their own maps and values in "
                     "`using split = quorate::split_rules<...>`"};
}

}  // namespace

status check_actor_rows(std::span<const replicated_actor> actors, const store_view& rows) {
  return check_split_rules(program_split_rules(actors), rows);
}

status check_workers_for_split(const store_view& rows) {
  const auto now_ms = read_effects_head(rows).now_ms();
  status refusal;
  rows.scan(effect_rows::consumer, store_keys::end_of(effect_rows::consumer),
            [&](std::string_view key, std::string_view row) {
              const auto consumer = effect_rows::parse<effect_wire::Consumer>(row);
              if (consumer.omits_shards() && consumer.until_ms() > now_ms)
                refusal =
                    failure{errc::precondition_failed,
                            "a worker of the consumer " + quoted(key.substr(effect_rows::consumer.size())) +
                                " does not state the number of shards, and would stop; upgrade it, or "
                                "split with --force"};
              return !refusal;
            });
  return refusal;
}

status prepare_actor_rows(machine_state& rows) {
  if (auto refusal = check_split_rules(enabled_split_rules(rows), rows))
    return refusal;
  rows.put(std::string{effect_rows::prepared}, "1");
  flag_enabled_actors(rows, &actor_features::enabled::is_prepared, true);
  return {};
}

bool are_actor_rows_prepared(const store_view& rows) {
  return rows.get(effect_rows::prepared).has_value();
}

void unprepare_actor_rows(machine_state& rows) {
  if (!are_actor_rows_prepared(rows))
    return;
  rows.erase(std::string{effect_rows::prepared});
  flag_enabled_actors(rows, &actor_features::enabled::is_prepared, false);
  if (effect_tables tables{rows}; tables.head().awaits_split()) {
    tables.head().clear_awaits_split();
    tables.save();
  }
}

status check_prepared_writes(const store_view& rows, const store_batch& writes) {
  const probe_view nothing;
  batch_state written{&nothing};
  auto has_own_collection = false;
  for (const auto& op : writes.ops())
    if (op.what == store_batch::op::kind::put && op.key >= actor_rows_begin && key_offset_in(op.key) == 0) {
      written.put(op.key, {});
      has_own_collection = true;
    }
  const auto refusal = has_own_collection ? check_split_rules(enabled_split_rules(rows), written) : status{};
  if (!refusal)
    return {};
  return failure{errc::overloaded, "The command was not executed, because its shard is being split and " +
                                       refusal->message + ", or send it again after the split."};
}

void inherit_actor_rows(std::span<const replicated_actor> actors, const group_location& at,
                        machine_state& rows, std::uint32_t earlier_shards) {
  const auto rules = are_actor_rows_prepared(rows) ? enabled_split_rules(rows) : program_split_rules(actors);
  unprepare_actor_rows(rows);
  effect_tables tables{rows};
  auto& head = tables.head();
  add_ancestor(head, at.shard, at.shards, earlier_shards);
  // All children give out the same numbers from here on. The letters in the outbox keep the parent's source.
  if (head.source() != 0)
    head.set_source(at.mixed_with(head.source(), at.shards));
  tables.save();

  const auto is_first = at.shard % (at.shards / earlier_shards) == 0;
  effect_wire::Pruning pruning;
  pruning.set_from(std::string{actor_features::rows_end});
  // The rows that an unfinished pruning has yet to erase would look misplaced too.
  if (is_first && rows.level() >= schema_level && !has_unpruned_actor_rows(rows))
    pruning.set_keeps_misplaced_of(earlier_shards);
  for (const auto& [actor, own] : rules)
    for (const auto& rule : own) {
      // Members of earlier releases lack these rules, and must store the same.
      if ((rule.keys == collection_split::key_form::raw && rule.name == task_runs_map &&
           rows.level() < run_control_level) ||
          (rule.keys == collection_split::key_form::at_offset && rows.level() < run_search_level))
        continue;
      if (rule.how == collection_split::method::by_key) {
        add_pruned_map(pruning, actor, rule);
      } else if (rule.how == collection_split::method::first && !is_first) {
        // Not left to pruning, which could not tell these rows from those that this shard writes meanwhile.
        for (const auto kind : {detail::collection::kind::map, detail::collection::kind::value}) {
          const auto prefix = detail::collection::prefix_of(actor, kind, rule.name);
          rows.erase_range(prefix, store_keys::end_of(prefix));
        }
      }
    }
  rows.put(std::string{effect_rows::pruning}, pruning.SerializeAsString());
  flag_enabled_actors(rows, &actor_features::enabled::has_foreign_rows, true);
}

std::function<std::optional<std::string>(std::string_view)> routing_keys_of_rows(const store_view& rows,
                                                                                 const std::string& actor) {
  effect_wire::Pruning maps;
  for (auto rules = enabled_split_rules(rows); const auto& rule : rules[actor])
    if (rule.how == collection_split::method::by_key)
      add_pruned_map(maps, actor, rule);
  return std::bind_front(routing_key_of_row, std::move(maps));
}

std::optional<std::string> collection_without_keys(const store_view& rows, const std::string& actor) {
  const auto key_of = routing_keys_of_rows(rows, actor);
  std::optional<std::string> found;
  visit_own_collections(rows, actor, [&](const std::string& row, const std::string& name) {
    if (!key_of(row))
      found = name;
    return !found;
  });
  return found;
}

std::vector<std::string> own_collections(const store_view& rows, const std::string& actor) {
  std::vector<std::string> names;
  visit_own_collections(rows, actor, [&](const std::string&, const std::string& name) {
    names.push_back(name);
    return names.size() < named_obstacles_max;
  });
  return names;
}

bool has_unpruned_actor_rows(const store_view& rows) {
  return read_actor_pruning(rows).has_from();
}

void prune_actor_rows(const group_location& at, machine_state& rows) {
  auto pruning = read_actor_pruning(rows);
  if (!pruning.has_from())
    return;
  effect_tables tables{rows};
  ENSURE(tables.head().has_lineage(), "a shard that was never split is pruned");
  // New events may come faster than they could be examined, so pruning passes over them.
  const auto own_events =
      effect_rows::key(effect_rows::event, tables.head().lineage().ancestors().rbegin()->event_next());
  const auto to = pruning.from() < own_events ? own_events : std::string{};
  std::optional<std::string> next;
  std::vector<std::pair<std::string, std::string>> examined;
  std::size_t bytes = 0;
  rows.scan(pruning.from(), to, [&](std::string_view key, std::string_view row) {
    if (examined.size() == pruned_actor_rows_max || bytes >= pruned_actor_bytes_max)
      next = key;
    else
      examined.emplace_back(key, key < actor_rows_begin ? row : std::string_view{});
    bytes += key.size() + row.size();
    return !next;
  });
  for (auto& [key, row] : examined)
    if (key < actor_rows_begin)
      prune_effect_row(rows, tables, at, key, row);
    else if (is_foreign_actor_row(pruning, at, key))
      rows.erase(std::move(key));
  tables.save();
  if (next || !to.empty()) {
    pruning.set_from(next.value_or(store_keys::end_of(effect_rows::event)));
  } else {
    pruning.clear_from();
    pruning.clear_maps();
    pruning.clear_keeps_misplaced_of();
    flag_enabled_actors(rows, &actor_features::enabled::has_foreign_rows, false);
  }
  rows.put(std::string{effect_rows::pruning}, pruning.SerializeAsString());
}

std::function<bool(std::string_view)> foreign_row_test(std::uint32_t shard, std::uint32_t shards,
                                                       const store_view& rows) {
  return [pruning = read_actor_pruning(rows), at = group_location{{}, shard, shards}](std::string_view row) {
    return is_foreign_actor_row(pruning, at, row);
  };
}

}  // namespace quorate
