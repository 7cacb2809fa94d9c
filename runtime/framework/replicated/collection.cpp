// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/collection.hpp"

#include "actors/bytes.hpp"
#include "actors/joined_key.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/replicated/handler_level.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"

#include <algorithm>

namespace quorate::detail {

namespace {

/// The lowest key above all that start with `prefix`, which begins with an actor's name.
std::string after_all_with(std::string prefix) {
  prefix.erase(prefix.find_last_not_of('\xff') + 1);
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

/// A key below the row `key` and not below any earlier row. This needs no padding because no encoded key is a
/// prefix of another.
std::string just_before(std::string key) {
  if (key.back() == '\0')
    key.pop_back();
  else
    key.back() = static_cast<char>(key.back() - 1);
  return key;
}

std::string entity_prefix(const handler_call& call) {
  auto prefix = collection::entities_of(call.actor);
  append_key_string(prefix, call.key.value());
  return prefix;
}

bool is_hidden_from(const handler_call& call, std::string_view row) {
  return call.is_foreign && call.is_foreign(row);
}

}  // namespace

collection::collection(const handler_call& call, kind what, std::string_view name)
    : call_(&call), prefix_(prefix_of(call.actor, what, name)), name_at_(call.actor.size() + 2) {}

std::string collection::prefix_of(std::string_view actor, kind what, std::string_view name) {
  std::string prefix{actor};
  prefix.push_back('\0');
  prefix.push_back(static_cast<char>(what));
  append_key_string(prefix, name);
  return prefix;
}

std::string collection::entities_of(std::string_view actor) {
  std::string prefix{actor};
  prefix.push_back('\0');
  prefix.push_back('e');
  return prefix;
}

std::string collection::queues_of(std::string_view actor) {
  // The letter precedes that of entities, behind which an actor has only its own collections.
  return std::string{actor}.append({'\0', 'd'});
}

collection collection::of_entity(const handler_call& call, kind what, std::string_view name) {
  collection rows{call, what, name};
  const auto prefix = entity_prefix(call);
  rows.prefix_.replace(0, call.actor.size() + 1, prefix);
  rows.name_at_ = prefix.size() + 1;
  return rows;
}

void collection::clear_entity(const handler_call& call) {
  // Most entities are small, and each range deletion slows down the store's later reads.
  constexpr std::size_t single_erasures_max = 64;
  const auto prefix = entity_prefix(call);
  std::vector<std::string> keys;
  call.rows.scan(prefix, after_all_with(prefix), [&](std::string_view key, std::string_view) {
    keys.emplace_back(key);
    return keys.size() <= single_erasures_max;
  });
  if (keys.size() > single_erasures_max)
    return call.writable->erase_range(prefix, after_all_with(prefix));
  for (auto& key : keys)
    call.writable->erase(std::move(key));
}

std::optional<std::string> collection::first_entity(const handler_call& call, std::string_view from) {
  const auto all = entities_of(call.actor);
  auto begin = all;
  append_key_string(begin, from);
  std::optional<std::string> found;
  call.rows.scan(begin, after_all_with(all), [&](std::string_view key, std::string_view) {
    if (is_hidden_from(call, key))
      return true;
    key.remove_prefix(all.size());
    found = take_key_string(key);
    return false;
  });
  return found;
}

std::string collection::row(std::string_view key) const {
  std::string full;
  full.reserve(prefix_.size() + key.size());
  return std::move(full.append(prefix_).append(key));
}

std::optional<std::string> collection::get(std::string_view key) const {
  const joined_key joined{prefix_, key};
  return is_hidden_from(*call_, joined.view()) ? std::nullopt : call_->rows.get(joined.view());
}

collection::entries collection::scan(std::string_view prefix, std::string_view from,
                                     const std::optional<std::string>& to, std::size_t limit,
                                     bool reverse) const {
  const auto begin = row(std::max(prefix, from));
  auto end = after_all_with(row(prefix));
  if (to)
    end = std::min(end, row(*to));
  entries found;
  if (limit == 0 || begin >= end)
    return found;
  if (!reverse) {
    call_->rows.scan(begin, end, [&](std::string_view key, std::string_view value) {
      if (!is_hidden_from(*call_, key))
        found.emplace_back(key.substr(prefix_.size()), value);
      return found.size() < limit;
    });
    return found;
  }
  for (auto upto = end; found.size() < limit && upto >= begin;) {
    auto last = call_->rows.last(begin, upto);
    if (!last)
      break;
    if (last->first != end && !is_hidden_from(*call_, last->first))
      found.emplace_back(last->first.substr(prefix_.size()), std::move(last->second));
    upto = just_before(std::move(last->first));
  }
  return found;
}

void collection::put(std::string_view key, std::string value) const {
  if (key.size() > limits::actor_key_bytes_max)
    throw misuse{"A map key has " + std::to_string(key.size()) + " bytes, and the limit is " +
                 std::to_string(limits::actor_key_bytes_max) + "."};
  call_->writable->put(row(key), std::move(value));
}

void collection::erase(std::string_view key) const {
  call_->writable->erase(row(key));
}

void collection::erase_range(std::string_view from, const std::optional<std::string>& to) const {
  if (!to || from < *to)
    call_->writable->erase_range(row(from), to ? row(*to) : after_all_with(prefix_));
}

std::optional<std::string> leading_message_key(std::string_view encoded, collection_split::key_form form) {
  if (form == collection_split::key_form::raw)
    return std::string{encoded};
  if (form == collection_split::key_form::at_offset) {
    const auto offset = byte_reader{encoded}.little<std::uint16_t>();
    return offset <= encoded.size() ? std::optional{std::string{encoded.substr(offset)}} : std::nullopt;
  }
  try {
    if (form == collection_split::key_form::string)
      return take_key_string(encoded);
    const auto is_negative = encoded.starts_with('n');
    const auto bits = take_key_integer(encoded, INT64_MIN, UINT64_MAX);
    return is_negative ? std::to_string(static_cast<std::int64_t>(bits)) : std::to_string(bits);
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
}

void collection::throw_wrong_type() const {
  throw_wrong_type({}, {});
}

void collection::throw_wrong_type(std::string_view entry, std::string_view cause) const {
  auto name = std::string_view{prefix_}.substr(name_at_);
  auto text = "the data in " + quoted(take_key_string(name)) + " of the actor " + quoted(call_->actor) +
              " does not have the requested type";
  // A handler may catch the error and store its text, so members of earlier releases must give the same.
  if (level_of(*call_) < field_defaults_level)
    throw std::runtime_error{text};
  if (call_->key)
    text += ", for the key " + quoted(*call_->key);
  if (!entry.empty())
    text.append(", in the entry ").append(entry);
  if (!cause.empty())
    text.append(": ").append(cause);
  throw std::runtime_error{text};
}

}  // namespace quorate::detail
