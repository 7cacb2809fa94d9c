// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/program_schema.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/schema/program_types.hpp"
#include "runtime/framework/schema/sample_value.hpp"
#include "runtime/framework/schema/schema_rows.hpp"
#include "runtime/framework/schema/shape_change.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace quorate {

namespace {

using schema_wire::Entry;
using schema_wire::Part;

/// Each release that changes a message adds its samples, up to this many.
constexpr std::ptrdiff_t samples_of_message_max = 8 * std::ptrdiff_t{sample_values};
/// A record forgets its oldest programs beyond this. Those can still start if they read the latest types.
constexpr int recorded_programs_max = 1'000;

void add_entry(Part& part, Entry::Role role, std::string_view name, type_getter type) {
  if (type == nullptr)
    return;
  auto& entry = *part.add_entries();
  entry.set_role(role);
  entry.set_name(schema_name(name));
  *entry.mutable_shape() = type().shape();
}

/// A command may become internal, or the reverse.
auto entry_identity(const Entry& entry) {
  return std::pair{entry.role() == Entry::MESSAGE ? Entry::REQUEST : entry.role(),
                   std::string_view{entry.name()}};
}

void sort_entries(Part& part) {
  std::ranges::sort(*part.mutable_entries(), {}, entry_identity);
}

const Entry* find_entry(const Part& part, const Entry& like) {
  const auto found = std::ranges::find(part.entries(), entry_identity(like), entry_identity);
  return found == part.entries().end() ? nullptr : &*found;
}

bool is_collection(const Entry& entry) {
  return entry.role() >= Entry::VALUE && entry.role() <= Entry::OWN_MAP;
}

std::optional<std::string> sample_key(const message_handler& handler, std::string_view body) try {
  return handler.key_of ? handler.key_of(body) : std::nullopt;
} catch (const std::bad_alloc&) {
  throw;
} catch (const std::exception&) {
  return std::nullopt;
}

Part describe_actor(const replicated_actor& actor) {
  Part part;
  part.set_actor(actor.name);
  if (!actor.is_in_every_keyspace)
    part.set_keyspace(actor.keyspace.value_or(""));
  part.set_version(actor.version);
  for (const auto& handler : actor.handlers) {
    if (!handler.is_query || handler.is_asked)
      part.add_commands(handler.name);
    add_entry(part, handler.is_internal ? Entry::MESSAGE : Entry::REQUEST, handler.name,
              handler.message_shape);
    add_entry(part, Entry::RESPONSE, handler.name, handler.response_shape);
    for (unsigned number = 0; handler.message_shape != nullptr && number < sample_values; ++number) {
      auto body = sample_value(handler.message_shape().shape(), number);
      if (auto key = sample_key(handler, body)) {
        auto& sample = *part.add_samples();
        sample.set_message(handler.name);
        sample.set_body(std::move(body));
        sample.set_key(std::move(*key));
      }
    }
  }
  // No message has a slash in its name.
  add_entry(part, Entry::RESPONSE, "/run", actor.result_shape);
  for (const auto& stored : actor.stored)
    add_entry(part,
              stored.is_own ? (stored.is_map ? Entry::OWN_MAP : Entry::OWN_VALUE)
                            : (stored.is_map ? Entry::MAP : Entry::VALUE),
              stored.name, stored.with_conversions);
  for (const auto& name : actor.retired)
    part.add_retired(schema_name(name));
  sort_entries(part);
  std::ranges::sort(*part.mutable_commands());
  std::ranges::stable_sort(*part.mutable_samples(), {}, &schema_wire::KeySample::message);
  return part;
}

/// Leaves out a name that stands for several types, and a type that some map or value converts to. Their uses are
/// still checked when a handler runs.
Part describe_other_types(std::span<const replicated_actor> actors) {
  std::set<type_getter> converted;
  for (const auto& actor : actors)
    for (const auto& stored : actor.stored)
      if (!stored.with_conversions().conversions().empty())
        converted.insert(stored.value);
  std::map<std::pair<bool, std::string>, std::map<std::uint64_t, type_getter>> by_name;
  for (const auto& [is_event, name, type] : program_types())
    if (is_event || !converted.contains(type))
      by_name[{is_event, name()}].emplace(type().hash(), type);
  Part part;
  for (const auto& [name, types] : by_name)
    if (types.size() == 1)
      add_entry(part, name.first ? Entry::EVENT : Entry::STORED_TYPE, name.second, types.begin()->second);
  sort_entries(part);
  return part;
}

std::string entry_text(const Part& part, const Entry& entry) {
  const auto name = quorate::quoted(entry.name());
  const auto of_actor = " of the actor " + quorate::quoted(part.actor());
  switch (entry.role()) {
  case Entry::RESPONSE:
    return (entry.name() == "/run" ? "the result" : "the response to " + name) + of_actor;
  case Entry::VALUE:
  case Entry::OWN_VALUE:
    return "the value " + name + of_actor;
  case Entry::MAP:
  case Entry::OWN_MAP:
    return "the map " + name + of_actor;
  case Entry::EVENT:
    return "the event, task or result " + name;
  case Entry::STORED_TYPE:
    return "the stored type " + name;
  default:
    return "the message " + name + of_actor;
  }
}

bool has_program(const Part& recorded, std::uint64_t hash) {
  return std::ranges::contains(recorded.programs(), hash);
}

/// Needs no program, so every replica decides alike.
std::optional<std::string> conflict_of_types(const Part& recorded, const Part& next) {
  for (const auto& was : recorded.entries()) {
    const auto* is = find_entry(next, was);
    if (is == nullptr && is_collection(was) && !std::ranges::contains(next.retired(), was.name()))
      return entry_text(recorded, was) +
             ": `stored` no longer lists it. Keep its name, or to give up its data, " +
             "list quorate::stored_retired<" + quorate::quoted(was.name()) + ">";
    if (is == nullptr || has_shape(was, schema_hash(is->shape())))
      continue;
    if (const auto change = unsafe_change(was.shape(), is->shape(),
                                          was.role() == Entry::REQUEST && is->role() == Entry::REQUEST))
      return entry_text(recorded, was) + ": " + *change;
  }
  return std::nullopt;
}

std::optional<std::string> conflict_of_keys(const Part& recorded, const replicated_actor& actor) {
  for (const auto& sample : recorded.samples()) {
    const auto* handler = actor.find(sample.message());
    if (const auto key = handler != nullptr ? sample_key(*handler, sample.body()) : std::nullopt;
        key && *key != sample.key())
      return "the entities of the actor " + quorate::quoted(actor.name) + ": `key` returned " +
             quorate::quoted(sample.key()) + " for a made-up " + quorate::quoted(sample.message()) +
             ", and now returns " + quorate::quoted(*key) +
             ". Keep the function, or define a new message for the new keys";
  }
  return std::nullopt;
}

std::optional<std::string> lost_ability(const Part& recorded, const replicated_actor& actor) {
  if (recorded.version() > actor.version)
    return "version " + std::to_string(recorded.version());
  for (const auto& command : recorded.commands()) {
    const auto* handler = actor.find(command);
    if (handler == nullptr)
      return "the command " + quorate::quoted(command);
    if (!handler->key_of &&
        std::ranges::contains(recorded.samples(), command, &schema_wire::KeySample::message))
      return "the key of " + quorate::quoted(command);
  }
  return std::nullopt;
}

bool has_other_keys(const Part& recorded, const Part& next) {
  return std::ranges::any_of(next.samples(), [&](const auto& sample) {
    return std::ranges::any_of(recorded.samples(), [&](const auto& other) {
      return other.message() == sample.message() && other.body() == sample.body() &&
             other.key() != sample.key();
    });
  });
}

void merge_part(Part& recorded, const Part& next) {
  recorded.set_actor(next.actor());
  recorded.set_version(next.version());
  *recorded.mutable_commands() = next.commands();
  if (next.has_keyspace())
    recorded.set_keyspace(next.keyspace());
  else
    recorded.clear_keyspace();
  for (const auto& entry : next.entries()) {
    auto known = std::ranges::find(*recorded.mutable_entries(), entry_identity(entry), entry_identity);
    auto& own = known != recorded.mutable_entries()->end() ? *known : *recorded.add_entries();
    own.set_role(entry.role());
    own.set_name(entry.name());
    own.mutable_earlier()->MergeFrom(entry.earlier());
    add_shape(own, entry.shape());
  }
  for (const auto& sample : next.samples()) {
    const auto is_same = [&](const auto& other) {
      return other.message() == sample.message() && other.body() == sample.body();
    };
    if (std::ranges::none_of(recorded.samples(), is_same) &&
        std::ranges::count(recorded.samples(), sample.message(), &schema_wire::KeySample::message) <
            samples_of_message_max)
      *recorded.add_samples() = sample;
  }
  recorded.mutable_programs()->MergeFrom(next.programs());
  recorded.add_programs(schema_hash(next));
  auto& programs = *recorded.mutable_programs();
  programs.erase(programs.begin(), programs.begin() + std::max(0, programs.size() - recorded_programs_max));
}

Part read_part(const store_view& rows, const std::string& actor) {
  return effect_rows::parse<Part>(rows.get(std::string{schema_rows::part} + actor).value_or(""));
}

void write_part(machine_state& rows, const Part& part) {
  rows.put(std::string{schema_rows::part} + part.actor(), part.SerializeAsString());
}

/// Returns whether it has replaced a record that conflicts.
bool force_part(machine_state& rows, const Part& next) {
  auto recorded = read_part(rows, next.actor());
  if (has_program(recorded, schema_hash(next)))
    return false;
  const auto conflicts = conflict_of_types(recorded, next) || has_other_keys(recorded, next);
  if (conflicts)
    recorded.Clear();
  merge_part(recorded, next);
  write_part(rows, recorded);
  return conflicts;
}

/// A release that only raises its version must write the same rows when it replays a shard's log.
Part for_shard(Part part) {
  part.clear_version();
  return part;
}

failure refused_release(const std::string& conflict) {
  return {errc::bad_config, "this program would misread " + conflict + ". See docs/guides/versions.md"};
}

}  // namespace

program_schema::program_schema(std::span<const replicated_actor> actors) : actors_(actors) {
  for (const auto& actor : actors)
    *schema_.add_parts() = describe_actor(actor);
  *schema_.add_parts() = actors.empty() ? Part{} : describe_other_types(actors);
  for (const auto& part : schema_.parts()) {
    hashes_.push_back(schema_hash(part));
    shard_hashes_.push_back(schema_hash(for_shard(part)));
  }
}

status program_schema::check(const schema_wire::Schema& recorded) const {
  for (std::size_t index = 0; const auto& own : schema_.parts()) {
    const auto position = index++;
    if (own.ByteSizeLong() > limits::schema_part_bytes_max)
      return failure{errc::bad_config,
                     "the description of the types of " +
                         (own.actor().empty() ? "this program" : quorate::quoted(own.actor())) +
                         " exceeds 1 MiB; use fewer or smaller types"};
    const auto part = std::ranges::find(recorded.parts(), own.actor(), &Part::actor);
    if (part == recorded.parts().end() || has_program(*part, hashes_[position]) ||
        has_program(*part, shard_hashes_[position]))
      continue;
    if (const auto conflict = conflict_of_types(*part, own))
      return refused_release(*conflict);
    if (const auto conflict = own.actor().empty() ? std::nullopt : conflict_of_keys(*part, actors_[position]))
      return refused_release(*conflict);
  }
  return {};
}

status program_schema::check_successor(const schema_wire::Schema& recorded) const {
  for (const auto& part : recorded.parts()) {
    if (part.actor().empty())
      continue;
    const auto name = quorate::quoted(part.actor());
    const auto* actor = find_actor(actors_, part.actor());
    if (actor == nullptr)
      return failure{errc::bad_config, "this program lacks the actor " + name + ", which cannot be removed"};
    if (const auto lost = lost_ability(part, *actor))
      return failure{errc::bad_config, "the actor " + name + " lacks " + *lost + ", which cannot be removed"};
    if (const auto keyspace = actor->keyspace.value_or("");
        part.has_keyspace() && !actor->is_in_every_keyspace && part.keyspace() != keyspace)
      return refused_release("the entities of the actor " + name + ": its class has another keyspace. " +
                             (part.keyspace().empty()
                                  ? "First run quorate actor move " + actor->name + " " + keyspace
                                  : "Keep " + quorate::quoted(part.keyspace())));
  }
  return {};
}

schema_wire::Schema program_schema::unrecorded_parts(const store_view& rows) const {
  schema_wire::Schema missing;
  for (std::size_t index = 0; const auto& own : schema_.parts())
    if (const auto hash = hashes_[index++];
        !own.entries().empty() && !has_program(read_part(rows, own.actor()), hash) &&
        (missing.parts().empty() ||
         missing.ByteSizeLong() + own.ByteSizeLong() <= limits::schema_part_bytes_max))
      *missing.add_parts() = own;
  return missing;
}

void program_schema::record_in_shard(std::size_t actor, machine_state& rows) const {
  force_part(rows, for_shard(schema_.parts(static_cast<int>(actor))));
  force_part(rows, *schema_.parts().rbegin());
}

schema_wire::Schema read_schema(const store_view& rows) {
  schema_wire::Schema schema;
  rows.scan(schema_rows::part, store_keys::end_of(schema_rows::part),
            [&](std::string_view, std::string_view row) {
              *schema.add_parts() = effect_rows::parse<Part>(row);
              return true;
            });
  return schema;
}

bool record_schema(machine_state& rows, const schema_wire::Schema& offered) {
  for (const auto& next : offered.parts())
    if (const auto recorded = read_part(rows, next.actor());
        !has_program(recorded, schema_hash(next)) &&
        (conflict_of_types(recorded, next) || has_other_keys(recorded, next)))
      return false;
  for (const auto& next : offered.parts())
    force_part(rows, next);
  return true;
}

std::size_t replace_schema(machine_state& rows, const schema_wire::Schema& given) {
  std::size_t count = 0;
  for (const auto& next : given.parts()) {
    // The given program may be an earlier one, which the record knows, but whose successor was wrong.
    auto recorded = read_part(rows, next.actor());
    if (!conflict_of_types(recorded, next) && !has_other_keys(recorded, next) &&
        std::ranges::all_of(recorded.samples(), [&](const auto& sample) {
          return std::ranges::contains(next.samples(), sample.body(), &schema_wire::KeySample::body);
        }))
      continue;
    recorded.Clear();
    merge_part(recorded, next);
    write_part(rows, recorded);
    ++count;
  }
  return count;
}

void record_keyspace(machine_state& rows, const std::string& actor, const std::string& keyspace) {
  auto part = read_part(rows, actor);
  part.set_actor(actor);
  part.set_keyspace(keyspace);
  write_part(rows, part);
}

}  // namespace quorate
