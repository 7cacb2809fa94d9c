// SPDX-License-Identifier: BSD-3-Clause
// What one has to be allowed for a command or a query.
#include "runtime/machines/kv/needs.hpp"

#include "runtime/machines/kv/arrival.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <set>

namespace quorate::kvs {

namespace {

using list = std::vector<access_need>;

/// An audit line names at most so many leases, and so many keys of a lease.
constexpr std::size_t audited_items_max = 100;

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

/// Satisfied by permission for any key at all, which an empty range stands for.
access_need any_key(access_verb verb) {
  return {verb, 0, "a", "a"};
}

/// Looks at the top-level tags only, which spares most commands a second parse. It never returns false for a
/// command that has the field `wanted`.
bool may_have_field(std::string_view body, int wanted) {
  constexpr std::uint32_t length_delimited = 2;
  google::protobuf::io::CodedInputStream in{reinterpret_cast<const std::uint8_t*>(body.data()),
                                            static_cast<int>(body.size())};
  while (const auto tag = in.ReadTag()) {
    const auto field = static_cast<int>(tag >> 3);
    int bytes = 0;
    if (field == wanted || (tag & 7) != length_delimited || !in.ReadVarintSizeAsInt(&bytes) ||
        !in.Skip(bytes))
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

std::set<std::int64_t> attached_leases_of(const msg::Command& command) {
  std::set<std::int64_t> ids;
  if (command.put().lease() != 0)
    ids.insert(command.put().lease());
  else if (command.has_txn() && !check_shape(command.txn()))
    add_attached_leases(ids, command.txn());
  return ids;
}

std::set<std::int64_t> renewed_or_revoked_leases_of(const msg::Command& command) {
  if (command.has_revoke())
    return {command.revoke().id()};
  const auto& ids = command.keep_alive().ids();
  return ids.size() <= keep_alives_max ? std::set<std::int64_t>(ids.begin(), ids.end())
                                       : std::set<std::int64_t>{};
}

bool parse_command(const command_view& command, msg::Command& out) {
  return out.ParseFromArray(command.body.data(), static_cast<int>(command.body.size()));
}

list for_reading(list needs) {
  for (auto& need : needs)
    need.what = access_verb::read;
  return needs;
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
  if ((!may_have_field(command.body, msg::Command::kRevokeFieldNumber) &&
       !may_have_field(command.body, msg::Command::kKeepAliveFieldNumber)) ||
      !parse_command(command, parsed))
    return {};
  const auto ids = renewed_or_revoked_leases_of(parsed);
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

std::optional<list> revised_needs_of(const command_view& command) {
  msg::Command parsed;
  if (!may_have_field(command.body, msg::Command::kGrantFieldNumber) || !parse_command(command, parsed) ||
      !parsed.has_grant())
    return std::nullopt;
  // Any user may hold a session. A node is no user, and has no such permission.
  return command.who.name.starts_with(node_prefix) ? list{any_key(access_verb::write)} : list{};
}

list revised_lease_needs_of(const command_view& command, const store_view& rows) {
  msg::Command parsed;
  if (parse_plain_put(command.body) || !parse_command(command, parsed))
    return {};
  const auto attaches = parsed.has_put() || parsed.has_txn();
  const auto keys_max = parsed.has_revoke() ? command_keys_max : renewal_keys_checked_max;
  const auto ids = attaches ? attached_leases_of(parsed) : renewed_or_revoked_leases_of(parsed);
  list out;
  if (!ids.empty() && command.who.name.starts_with(node_prefix))
    out.push_back(any_key(access_verb::write));
  for (const auto number : ids) {
    const auto id = static_cast<std::uint64_t>(number);
    const auto owner = owner_of_lease(id, rows);
    // For another user's lease, the command itself answers that there is none.
    if (!owner || (!owner->empty() && (attaches || *owner != command.who.name)))
      continue;
    if (owner->empty())
      out.push_back(any_key(access_verb::write));
    add_attached_keys(out, id, out.size() < command_keys_max ? keys_max : 1, rows);
  }
  return out;
}

std::optional<list> alternative_needs_of(std::string_view request, const principal_view& who,
                                         const store_view& rows) {
  msg::Query query;
  if (parse_query(request, query))
    return std::nullopt;
  if (query.what_case() == msg::Query::kStatus)
    return list{{access_verb::observe}};
  const auto& asked = query.lease();
  if (asked.id() == 0 && !asked.single())
    return std::nullopt;
  const auto id = static_cast<std::uint64_t>(asked.id());
  const auto owner = owner_of_lease(id, rows);
  if (!owner || (!owner->empty() && *owner != who.name))
    return std::nullopt;
  list out;
  if (owner->empty())
    out.push_back(any_key(access_verb::write));
  if (owner->empty() || asked.keys())
    add_attached_keys(out, id, asked.keys() ? SIZE_MAX : renewal_keys_checked_max, rows);
  return asked.single() && asked.keys() ? for_reading(std::move(out)) : out;
}

lease_sight sight_of(const msg::LeaseQuery& asked, const principal_view& who,
                     const admission_hooks::permission_test& may, const store_view& rows) {
  if (asked.id() == 0 && !asked.single())
    return lease_sight::denied;
  const auto id = static_cast<std::uint64_t>(asked.id());
  const auto owner = owner_of_lease(id, rows);
  if (!owner || !owner->empty())
    return owner == who.name ? lease_sight::denied : lease_sight::missing;
  list keys{any_key(access_verb::write)};
  add_attached_keys(keys, id, asked.keys() ? SIZE_MAX : renewal_keys_checked_max, rows);
  if (may(for_reading(keys)))
    return lease_sight::visible;
  // Its holder must not be told that it has expired.
  return may(std::move(keys)) ? lease_sight::denied : lease_sight::missing;
}

audit_subject lease_subject_of(const command_view& command, const store_view& rows) {
  msg::Command parsed;
  if (parse_plain_put(command.body) || !parse_command(command, parsed))
    return {};
  const auto ids = parsed.has_grant() ? std::set{parsed.grant().id()} : renewed_or_revoked_leases_of(parsed);
  audit_subject subject;
  std::size_t named = 0;
  for (const auto id : ids)
    if (named++ < audited_items_max)
      subject.name += (named == 1 ? "lease " : ", ") + std::to_string(id);
  if (named > audited_items_max)
    subject.name += " and " + std::to_string(named - audited_items_max) + " more";
  if (!parsed.has_revoke())
    return subject;
  add_attached_keys(subject.keys, static_cast<std::uint64_t>(parsed.revoke().id()), audited_items_max + 1,
                    rows);
  if (subject.keys.size() > audited_items_max) {
    subject.keys.resize(audited_items_max);
    subject.name += " with more than " + std::to_string(audited_items_max) + " keys";
  }
  return subject;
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
