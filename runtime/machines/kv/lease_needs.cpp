// SPDX-License-Identifier: BSD-3-Clause
// The permissions that depend on a lease's owner and keys. Declared in needs.hpp.
#include "actors/bytes.hpp"
#include "runtime/encoding/protobuf_wire.hpp"
#include "runtime/machines/kv/any_key.hpp"
#include "runtime/machines/kv/arrival.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/lock_keys.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/tagged_leases.hpp"

#include <set>

namespace quorate::kvs {

namespace {

using list = std::vector<access_need>;

/// An audit line names at most so many leases, and so many keys of a lease.
constexpr std::size_t audited_items_max = 100;

/// Looks at the top-level tags only, which spares most commands a second parse. It never returns false for a
/// command that has the field `wanted`.
bool may_have_field(std::string_view body, std::uint32_t wanted) {
  encoding::field_reader in{body};
  while (in.next())
    if (in.field() == wanted || !in.is_bytes())
      return true;
  return in.malformed();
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

/// The store itself has attached those, so their holder may lack the permission. Looks at the needs from `first` on.
void drop_contenders_of_own_locks(list& needs, std::size_t first, std::uint64_t id, const store_view& rows) {
  const auto is_contender = [&](const access_need& need) {
    const auto name = lock_keys::name_in(need.from, id);
    return name && rows.get(attached_key(id, *name));
  };
  needs.erase(std::remove_if(needs.begin() + static_cast<std::ptrdiff_t>(first), needs.end(), is_contender),
              needs.end());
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
    if (const auto owner = owner_of_lease(id, rows);
        owner && (owner->empty() || *owner == owner_name(command.who)))
      add_attached_keys(out, id, out.size() < command_keys_max ? lease_keys_max : 1, rows);
  }
  return out;
}

std::optional<list> tagged_lease_needs_of(const command_view& command) {
  msg::Command parsed;
  if (!may_have_field(command.body, msg::Command::kLeaseKeyFieldNumber) || !parse_command(command, parsed) ||
      parsed.lease_key().empty() || !is_lease_command(parsed))
    return std::nullopt;
  list needs{access_need::key(access_verb::write, parsed.lease_key())};
  needs.front().wants_writable_ranges = parsed.has_revoke();
  return needs;
}

std::optional<list> revised_needs_of(const command_view& command) {
  msg::Command parsed;
  if (!may_have_field(command.body, msg::Command::kGrantFieldNumber) || !parse_command(command, parsed) ||
      !parsed.has_grant())
    return std::nullopt;
  // Any user may hold a session. A node is no user, and has no such permission.
  return command.who.name.starts_with(node_prefix) ? list{any_key(access_verb::write)} : list{};
}

list revised_lease_needs_of(const command_view& command, const store_view& rows, std::uint32_t level) {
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
    if (!owner || (!owner->empty() && (attaches || *owner != owner_name(command.who))))
      continue;
    if (owner->empty())
      out.push_back(any_key(access_verb::write));
    const auto count = out.size();
    add_attached_keys(out, id, out.size() < command_keys_max ? keys_max : 1, rows);
    if (level >= lock_keys::level)
      drop_contenders_of_own_locks(out, count, id, rows);
    // Nothing says whose it is.
    if (owner->empty() && out.size() == count && level >= guarded_leases_level)
      out.push_back({access_verb::write});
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
  if (asked.has_lease_key()) {
    if (asked.owner().empty() || asked.owner() != owner_name(who))
      return list{{access_verb::read}};
    return list{asked.lease_key().empty() ? any_key(access_verb::write)
                                          : access_need::key(access_verb::write, asked.lease_key())};
  }
  if (asked.id() == 0 && !asked.single() && !asked.visible_only())
    return std::nullopt;
  const auto id = static_cast<std::uint64_t>(asked.id());
  const auto owner = owner_of_lease(id, rows);
  if (!owner || (!owner->empty() && *owner != owner_name(who)))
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
    return owner == owner_name(who) ? lease_sight::denied : lease_sight::missing;
  list keys{any_key(access_verb::write)};
  add_attached_keys(keys, id, asked.keys() ? SIZE_MAX : renewal_keys_checked_max, rows);
  if (may(for_reading(keys)))
    return lease_sight::visible;
  // Its holder must not be told that it has expired.
  return may(std::move(keys)) ? lease_sight::denied : lease_sight::missing;
}

std::optional<machine_answer> list_visible_leases(const principal_view& who,
                                                  const admission_hooks::permission_test& may,
                                                  const store_view& rows) {
  constexpr std::uint64_t searched_max = 100'000;  // other reads wait meanwhile
  const auto h = head_of(rows);
  if (h.closed || h.leases > searched_max)
    return std::nullopt;
  msg::LeaseAnswers out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  rows.scan(lease_prefix, behind(lease_prefix), [&](std::string_view key, std::string_view row) {
    const auto id = byte_reader{key.substr(lease_prefix.size())}.big<std::uint64_t>();
    const auto lease = decode_lease(row).value_or(lease_row{});
    list keys;
    if (lease.owner.empty())
      add_attached_keys(keys, id, 1, rows);
    if (lease.expires_at != 0 && (keys.empty() ? lease.owner == owner_name(who) : may(for_reading(keys))))
      out.add_list()->set_id(static_cast<std::int64_t>(id));
    return true;
  });
  return machine_answer{errc::ok, out.SerializeAsString()};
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

}  // namespace quorate::kvs
