// SPDX-License-Identifier: BSD-3-Clause
// What one has to be allowed for a command or a query.
#include "runtime/machines/kv/needs.hpp"

#include "runtime/machines/kv/any_key.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

using list = std::vector<access_need>;

template <class Message>
void add(list& out, access_verb what, const Message& m) {
  auto range = key_range::of(m.key(), m.range_end());
  out.push_back({what, 0, std::move(range.from), std::move(range.to)});
}

void add(list& out, const msg::Put& put) {
  out.push_back(access_need::key(access_verb::write, put.key()));
  // It shows what was there, or finds it out.
  if (put.prev_kv() || put.ignore_value())
    out.push_back(access_need::key(access_verb::read, put.key()));
}

void add(list& out, const msg::DeleteRange& range) {
  add(out, access_verb::write, range);
  if (range.prev_kv())
    add(out, access_verb::read, range);
}

/// Only queries have a cursor. In any order but by ascending keys, its entry is read to find its place.
void add(list& out, const msg::Range& range, bool is_query) {
  add(out, access_verb::read, range);
  if (is_query && !is_by_key(range) && !range.after_key().empty() &&
      !key_range::of(range.key(), range.range_end()).contains(range.after_key()))
    out.push_back(access_need::key(access_verb::read, range.after_key()));
}

/// Whichever way its comparisons come out.
void add(list& out, const msg::Txn& txn, bool is_query) {
  for (const auto& c : txn.compare())
    add(out, access_verb::read, c);
  for (const auto* branch : {&txn.success(), &txn.failure()})
    for (const auto& op : *branch)
      if (op.has_range())
        add(out, op.range(), is_query);
      else if (op.has_put())
        add(out, op.put());
      else if (op.has_delete_range())
        add(out, op.delete_range());
      else if (op.has_txn())
        add(out, op.txn(), is_query);
}

}  // namespace

list needs_of(const msg::Command& command) {
  list out;
  switch (command.what_case()) {
  case msg::Command::kPut:
    add(out, command.put());
    break;
  case msg::Command::kDeleteRange:
    add(out, command.delete_range());
    break;
  case msg::Command::kTxn:
    // What is refused for its size or depth is not gone through here either.
    if (!check_shape(command.txn()))
      add(out, command.txn(), false);
    break;
  case msg::Command::kIncrement:
    out.push_back(access_need::key(access_verb::write, command.increment().key()));
    out.push_back(access_need::key(access_verb::read, command.increment().key()));
    break;
  case msg::Command::kGrant:
    // Below lease_access_level only; see revised_needs_of.
    out.push_back(any_key(access_verb::write));
    break;
  case msg::Command::kRevoke:
  case msg::Command::kKeepAlive:
    // These depend on the state: see lease_needs_of, and batch::find_lease for ownership.
    break;
  default:
    out.push_back({access_verb::write});
  }
  return out;
}

list needs_of(const msg::Query& query) {
  list out;
  switch (query.what_case()) {
  case msg::Query::kRange:
    add(out, query.range(), true);
    break;
  case msg::Query::kTxn:
    if (!check_shape(query.txn()))
      add(out, query.txn(), true);
    break;
  case msg::Query::kAgain: {
    // It shows what the command has shown.
    msg::Command command;
    if (!command.ParseFromString(query.again().command()))
      break;
    out = needs_of(command);
    std::erase_if(out, [](const access_need& need) { return need.what != access_verb::read; });
    break;
  }
  case msg::Query::kLease:
    // A request for one routing key cannot need all keys, so alternative_needs_of admits their readers.
    if (const auto& key = query.lease().lease_key(); !key.empty())
      return {access_need::key(access_verb::read, key), access_need{access_verb::admin}};
    [[fallthrough]];
  case msg::Query::kHash:
    out.push_back({access_verb::read});
    break;
  case msg::Query::kImportQuery:
    out.push_back({access_verb::admin});
    break;
  case msg::Query::kStatus:
    out.push_back(any_key(access_verb::read));
    break;
  default:
    break;
  }
  return out;
}

std::string redact_changes(std::string_view row, std::span<const access_need> readable) {
  const auto is_readable = [&](std::string_view key) {
    const auto after =
        std::ranges::partition_point(readable, [&](const auto& range) { return range.from <= key; });
    return after != readable.begin() && (std::prev(after)->to.empty() || key < std::prev(after)->to);
  };
  const change_row changes{row};
  change_writer out;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto one = changes.at(i);
    // The client finds the gap that a damaged change leaves.
    if (one)
      out.add(is_readable(one->key) ? *one : change{one->at, one->last, {}, {}, {}});
  }
  return out.finish();
}

}  // namespace quorate::kvs
