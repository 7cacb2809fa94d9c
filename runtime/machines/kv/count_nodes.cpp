// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/count_nodes.hpp"

#include "runtime/encoding/varint.hpp"
#include "runtime/machines/kv/reading.hpp"

namespace quorate::kvs {

namespace {

std::string count_node_key(char part, std::uint64_t id) {
  auto key = std::string{count_index_prefix} + part;
  encoding::append_varint(key, id);
  return key;
}

std::uint64_t take_index_number(std::string_view& rest, std::uint64_t most = INT64_MAX) {
  std::uint64_t number = 0;
  if (!encoding::take_varint(rest, number) || number > most)
    throw damaged{"the count index of the key-value store is damaged"};
  return number;
}

}  // namespace

std::optional<count_root> read_count_root(const store_view& rows) {
  const auto row = rows.get(count_index_prefix);
  if (!row)
    return std::nullopt;
  std::string_view rest = *row;
  count_root root{take_index_number(rest), take_index_number(rest), std::nullopt};
  if (take_index_number(rest, 1) == 1)
    root.unindexed_from = rest;
  return root;
}

void write_count_root(machine_state& rows, const count_root& root) {
  std::string row;
  for (const auto number : {root.node, root.last_id, std::uint64_t{root.unindexed_from.has_value()}})
    encoding::append_varint(row, number);
  rows.put(std::string{count_index_prefix}, row + root.unindexed_from.value_or(""));
}

count_children read_count_node(const store_view& rows, std::uint64_t id, std::deque<std::string>& texts) {
  std::string_view keys = texts.emplace_back(rows.get(count_node_key('k', id)).value_or(""));
  const auto count_row = rows.get(count_node_key('c', id)).value_or("");
  std::string_view counts = count_row;
  count_children children;
  children.reserve(counts.size() / 2);
  do {
    auto& child = children.emplace_back();
    child.node = take_index_number(keys);
    const auto length = take_index_number(keys, keys.size());
    child.first = keys.substr(0, length);
    keys.remove_prefix(child.first.size());
    child.tally.live = static_cast<std::int64_t>(take_index_number(counts));
    child.tally.rows = child.tally.live + static_cast<std::int64_t>(take_index_number(counts));
  } while (!keys.empty() || !counts.empty());
  return children;
}

void write_count_node(machine_state& rows, std::uint64_t id, std::span<const count_child> children,
                      bool with_keys) {
  std::string counts;
  std::string keys;
  for (const auto& child : children) {
    if (child.tally.live < 0 || child.tally.rows < child.tally.live)
      throw damaged{"the count index of the key-value store disagrees with its keys"};
    encoding::append_varint(counts, static_cast<std::uint64_t>(child.tally.live));
    encoding::append_varint(counts, static_cast<std::uint64_t>(child.tally.rows - child.tally.live));
    if (!with_keys)
      continue;
    encoding::append_varint(keys, child.node);
    encoding::append_varint(keys, child.first.size());
    keys += child.first;
  }
  rows.put(count_node_key('c', id), std::move(counts));
  if (with_keys)
    rows.put(count_node_key('k', id), std::move(keys));
}

void erase_count_node(machine_state& rows, std::uint64_t id) {
  rows.erase(count_node_key('c', id));
  rows.erase(count_node_key('k', id));
}

key_tally tally_of(std::span<const count_child> children) {
  key_tally sum;
  for (const auto& child : children)
    sum += child.tally;
  return sum;
}

}  // namespace quorate::kvs
