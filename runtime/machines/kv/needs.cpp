// SPDX-License-Identifier: BSD-3-Clause
// What one has to be allowed for a command or a query.
#include "runtime/machines/kv/needs.hpp"

#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <set>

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
  const auto by_key = range.sort_target() == msg::Range::KEY && range.sort_order() != msg::Range::DESCEND;
  if (is_query && !by_key && !range.after_key().empty() &&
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

/// Satisfied by permission for any key at all, which an empty range stands for.
access_need any_key(access_verb verb) {
  return {verb, 0, "a", "a"};
}

/// Looks at the top-level tags only, which spares most commands a second parse. It never returns false for a
/// renewal or revocation.
bool may_use_lease(std::string_view body) {
  constexpr std::uint32_t length_delimited = 2;
  google::protobuf::io::CodedInputStream in{reinterpret_cast<const std::uint8_t*>(body.data()),
                                            static_cast<int>(body.size())};
  while (const auto tag = in.ReadTag()) {
    const auto field = static_cast<int>(tag >> 3);
    int bytes = 0;
    if (field == msg::Command::kRevokeFieldNumber || field == msg::Command::kKeepAliveFieldNumber ||
        (tag & 7) != length_delimited || !in.ReadVarintSizeAsInt(&bytes) || !in.Skip(bytes))
      return true;
  }
  return static_cast<std::size_t>(in.CurrentPosition()) != body.size() || !in.ConsumedEntireMessage();
}

std::optional<std::string> owner_of_lease(std::uint64_t id, const store_view& rows) {
  const auto row = rows.get(lease_key(id));
  const auto lease = row ? decode_lease(*row) : std::nullopt;
  return lease && lease->expires_at != 0 ? std::optional{lease->owner} : std::nullopt;
}

/// Adds write permission for the first `keys_max` keys of a lease and for its last key.
void add_attached_keys(list& out, std::uint64_t id, std::size_t keys_max, const store_view& rows) {
  const auto prefix = attached_key(id, {});
  const auto add_key = [&](std::string_view row_key) {
    out.push_back(access_need::key(access_verb::write, row_key.substr(prefix.size())));
  };
  std::size_t count = 0;
  rows.scan(prefix, behind(prefix), [&](std::string_view row_key, std::string_view) {
    add_key(row_key);
    return ++count < keys_max;
  });
  if (count == keys_max)
    if (const auto last = rows.last(prefix, prefix + std::string(key_bytes_max, '\xff')))
      add_key(last->first);
}

void add_attached_leases(std::set<std::int64_t>& ids, const msg::Txn& txn) {
  for (const auto* branch : {&txn.success(), &txn.failure()})
    for (const auto& op : *branch)
      if (op.has_txn())
        add_attached_leases(ids, op.txn());
      else if (op.put().lease() != 0)
        ids.insert(op.put().lease());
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
    // There are only so many: it is for whoever may write anything, which an empty range asks for.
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
    // The names of all its keys.
    if (!query.lease().single() || query.lease().keys())
      out.push_back({access_verb::read});
    break;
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

list lease_needs_of(const command_view& command, const store_view& rows) {
  msg::Command parsed;
  if (!may_use_lease(command.body) ||
      !parsed.ParseFromArray(command.body.data(), static_cast<int>(command.body.size())))
    return {};
  std::set<std::int64_t> ids;
  if (parsed.has_revoke())
    ids.insert(parsed.revoke().id());
  else if (parsed.keep_alive().ids_size() <= keep_alives_max)
    ids.insert(parsed.keep_alive().ids().begin(), parsed.keep_alive().ids().end());
  if (ids.empty())
    return {};
  list out{any_key(access_verb::write)};
  const auto lease_keys_max = parsed.has_revoke() ? command_keys_max : renewal_keys_checked_max;
  for (const auto number : ids) {
    const auto id = static_cast<std::uint64_t>(number);
    // For another user's lease, the command itself answers that there is none.
    if (const auto owner = owner_of_lease(id, rows); owner && (owner->empty() || *owner == command.who.name))
      add_attached_keys(out, id, out.size() < command_keys_max ? lease_keys_max : 1, rows);
  }
  return out;
}

list revised_lease_needs_of(const command_view& command, const store_view& rows) {
  msg::Command parsed;
  if (parse_plain_put(command.body) ||
      !parsed.ParseFromArray(command.body.data(), static_cast<int>(command.body.size())))
    return {};
  std::set<std::int64_t> ids;
  if (parsed.put().lease() != 0)
    ids.insert(parsed.put().lease());
  else if (parsed.has_txn() && !check_shape(parsed.txn()))
    add_attached_leases(ids, parsed.txn());
  else
    return lease_needs_of(command, rows);
  list out;
  for (const auto number : ids)
    if (const auto id = static_cast<std::uint64_t>(number); owner_of_lease(id, rows) == "")
      add_attached_keys(out, id, out.size() < command_keys_max ? renewal_keys_checked_max : 1, rows);
  return out;
}

std::optional<list> alternative_needs_of(std::string_view request, const principal_view& who,
                                         const store_view& rows) {
  msg::Query query;
  if (!query.ParseFromArray(request.data(), static_cast<int>(request.size())))
    return std::nullopt;
  if (query.what_case() == msg::Query::kStatus)
    return list{{access_verb::observe}};
  const auto id = static_cast<std::uint64_t>(query.lease().id());
  if (query.lease().single()) {
    list keys;
    add_attached_keys(keys, id, SIZE_MAX, rows);
    for (auto& need : keys)
      need.what = access_verb::read;
    return keys;
  }
  if (id == 0)
    return std::nullopt;
  const auto owner = owner_of_lease(id, rows);
  if (owner && !owner->empty() && *owner != who.name)
    return std::nullopt;
  // A lease that has expired is reported as missing, which its former owner has to be able to learn.
  list out{any_key(access_verb::write)};
  if (owner && query.lease().keys())
    add_attached_keys(out, id, SIZE_MAX, rows);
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
