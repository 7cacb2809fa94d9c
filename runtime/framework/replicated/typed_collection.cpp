// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/typed_collection.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"

#include <algorithm>

namespace quorate::detail {

stored_place typed_collection::place() const {
  if (rows_.is_of_entity())
    return is_map_ ? stored_place::entity_map : stored_place::entity_value;
  return is_map_ ? stored_place::own_map : stored_place::own_value;
}

std::string typed_collection::subject() const {
  return (is_map_ ? "the map " : "the value ") + quoted(rows_.name()) + " of the actor " +
         quoted(rows_.call().actor);
}

void typed_collection::look_up_record(const stored_type& type) const {
  const auto& call = rows_.call();
  if (const auto* conflict = record_.emplace(call.rows, call.actor, place(), rows_.name(), type).conflict())
    throw wrong_stored_type{"this program would misread " + subject() + ": " + *conflict +
                            ". If the recorded type is wrong, run quorate schema forget"};
}

const stored_type& typed_collection::checked_type() const {
  if (checked_ != nullptr)
    return *checked_;
  const auto& call = rows_.call();
  const auto is_checked = level_of(call) >= schema_level;
  const auto* type = &type_();
  const auto* declared = call.definition != nullptr
                             ? call.definition->find_stored(rows_.name(), is_map_, !rows_.is_of_entity())
                             : nullptr;
  if (declared != nullptr && declared->current().hash() == type->hash())
    type = &declared->with_conversions();
  else if (declared != nullptr && is_checked)
    throw wrong_stored_type{"a handler uses " + subject() +
                            " with another type than the class's `stored` declares"};
  if (is_checked)
    look_up_record(*type);
  return *(checked_ = type);
}

const collection_split* typed_collection::split_rule() const {
  const auto& call = rows_.call();
  if (!call.is_in_keyspace || rows_.is_of_entity() || call.definition == nullptr)
    return nullptr;
  const auto rule = std::ranges::find(call.definition->splits, rows_.name(), &collection_split::name);
  return rule == call.definition->splits.end() ? nullptr : &*rule;
}

void typed_collection::check_routing_key(std::string_view key) const {
  const auto& call = rows_.call();
  const auto* rule = split_rule();
  // A query without a key goes to every shard.
  if (rule == nullptr || rule->how != collection_split::method::by_key || level_of(call) < schema_level ||
      (!call.key && call.writable == nullptr))
    return;
  if (const auto owner = leading_message_key(key, rule->keys); !owner || owner != call.key)
    throw wrong_stored_type{
        subject() + " is split by key, so a message " +
        (call.key ? "with the key " + quoted(*call.key) : "without a key") + " cannot use " +
        (owner
             ? "the entries of " + quoted(*owner) + ", which may be in another shard; send that key a message"
             : "it: its keys do not begin with the type that split_by_key names")};
}

std::optional<std::string> typed_collection::get(std::string_view key) const {
  checked_type();
  check_routing_key(key);
  return rows_.get(key);
}

collection::entries typed_collection::scan(std::string_view prefix, std::string_view from,
                                           const std::optional<std::string>& to, std::size_t limit,
                                           bool reverse) const {
  checked_type();
  if (const auto* rule = split_rule(); rule != nullptr && leading_message_key(prefix, rule->keys))
    check_routing_key(prefix);
  return rows_.scan(prefix, from, to, limit, reverse);
}

bool typed_collection::current_form(std::string& stored, std::string& cause) const {
  const auto& type = checked_type();
  if (const auto part = record_ && record_->is_superseded() ? record_->misread_part(stored) : std::nullopt) {
    cause = (part->empty() ? "it" : "its field " + quoted(*part)) +
            " has a value that only a later release knows";
    return false;
  }
  if (type.conversions().empty())
    return true;
  const auto current = type.in_current_generation(stored);
  stored = current.value_or("");
  return current.has_value();
}

void typed_collection::put(std::string_view key, std::string value) {
  const auto& call = rows_.call();
  const auto& type = checked_type();
  if (record_ && call.is_in_keyspace && !rows_.is_of_entity() && split_rule() == nullptr)
    throw wrong_stored_type{"each shard has its own copy of " + subject() +
                            ". Keep the data in state.entity(), or give it a rule in the class's `split`"};
  check_routing_key(key);
  value = type.tagged(std::move(value));
  // Another object may have recorded a type for this name meanwhile.
  if (record_ && !record_->is_recorded())
    look_up_record(type);
  if (record_ && !record_->is_recorded())
    record_->record(*call.writable, call.actor, place(), rows_.name());
  if (const auto stored = record_ && record_->is_superseded() ? rows_.get(key) : std::nullopt) {
    auto merged = record_->with_unknown_fields(*stored, value);
    if (!merged)
      throw wrong_stored_type{"a write to " + subject() + " would drop what a later release has stored" +
                              (merged.error().empty() ? "" : " in its field " + quoted(merged.error())) +
                              "; deploy that release again"};
    value = std::move(*merged);
  }
  rows_.put(key, std::move(value));
}

void typed_collection::erase(std::string_view key) {
  checked_type();
  check_routing_key(key);
  rows_.erase(key);
}

void typed_collection::erase_range(std::string_view from, const std::optional<std::string>& to) {
  if (to)
    checked_type();
  rows_.erase_range(from, to);
}

}  // namespace quorate::detail
