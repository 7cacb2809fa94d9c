// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/values.hpp"

#include "runtime/machines/kv/reading.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

std::string checked_value(std::optional<std::string>&& row, std::uint32_t bytes) {
  if (!row || row->size() != bytes)
    throw damaged{"a value of the key-value store is missing or damaged"};
  return std::move(*row);
}

bool is_reference(std::string_view bytes) {
  return !bytes.empty() && stored_entry(bytes).referenced_bytes != 0;
}

/// The encoded entry `bytes` with `value` in place of its reference. The result may point into `buffer`.
std::string_view expanded_entry(std::string_view bytes, std::string_view value, std::string& buffer) {
  if (!is_reference(bytes))
    return bytes;
  auto e = stored_entry(bytes);
  e.referenced_bytes = 0;
  e.value = value;
  buffer = encode(e);
  return buffer;
}

}  // namespace

entry stored_entry(std::string_view bytes) {
  const auto e = decode_entry(bytes);
  if (!e)
    throw damaged{"an entry of the key-value store is damaged"};
  return *e;
}

entry with_value(const store_view& rows, entry e, std::string& buffer) {
  if (e.referenced_bytes != 0) {
    buffer = checked_value(rows.get(value_key(e.mod)), e.referenced_bytes);
    e.value = buffer;
    e.referenced_bytes = 0;
  }
  return e;
}

void value_loader::add(const entry& e, std::string* to) {
  keys_.push_back(value_key(e.mod).insert(0, base_));
  targets_.push_back({to, e.referenced_bytes});
}

void value_loader::load() {
  for (std::size_t first = 0; first < keys_.size(); first += values_per_lookup) {
    const auto count = std::min(values_per_lookup, keys_.size() - first);
    auto found = rows_.get_many(std::span<const std::string>{keys_}.subspan(first, count));
    for (std::size_t i = 0; i < count; ++i)
      *targets_[first + i].value = checked_value(std::move(found[i]), targets_[first + i].bytes);
  }
  keys_.clear();
  targets_.clear();
}

std::optional<std::string> expand_changes(std::string_view prefix, std::string_view row,
                                          const store_view& rows, const event_filter& wanted) {
  const change_row changes{row};
  std::vector<std::string> values;  // two for each change: its new value and its previous one
  value_loader loader{rows, prefix.substr(0, prefix.rfind(change_prefix))};
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto c = changes.at(i);
    // Subscribers report a damaged row themselves.
    if (!c)
      return std::nullopt;
    const auto now_is_reference = is_reference(c->now);
    const auto before_is_reference = is_reference(c->before);
    if (!now_is_reference && !before_is_reference)
      continue;
    values.resize(2 * changes.size());
    const auto detail = wanted ? wanted(c->key) : event_detail::value_and_previous;
    if (now_is_reference && detail != event_detail::metadata)
      loader.add(stored_entry(c->now), &values[2 * i]);
    if (before_is_reference && detail == event_detail::value_and_previous)
      loader.add(stored_entry(c->before), &values[2 * i + 1]);
  }
  if (values.empty())
    return std::nullopt;
  loader.load();
  change_writer out;
  std::string now_buffer;
  std::string before_buffer;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    auto c = changes.at(i).value_or(change{});
    c.now = expanded_entry(c.now, values[2 * i], now_buffer);
    c.before = expanded_entry(c.before, values[2 * i + 1], before_buffer);
    out.add(c);
  }
  return out.finish();
}

}  // namespace quorate::kvs
