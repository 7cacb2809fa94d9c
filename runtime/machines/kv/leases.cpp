// SPDX-License-Identifier: BSD-3-Clause
// Leases, and whatever else ends by itself: the store's clock, and what a move of it brings about.
#include "runtime/machines/kv/batch.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/refusals.hpp"
#include "runtime/shards/writable_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kvs {

namespace {

/// The greatest distance from the clock to its horizon. Changing it needs a new feature level.
constexpr std::uint64_t horizon_lead_ms_max = 5'000;
/// The leases that one step of pruning examines. Changing it needs a new feature level.
constexpr std::size_t pruned_leases_max = 1'024;

std::string id_name(std::uint64_t id) {
  std::string out;
  put_big(out, id);
  return out;
}

/// Whether ownership and the limits per user apply. A shard also learns users' names while access control is off.
bool is_limited(const principal_view& who, bool in_keyspace) {
  return !who.name.empty() && !who.is_admin && (who.is_checked || !in_keyspace);
}

}  // namespace

std::optional<lease_row> batch::find_lease(std::uint64_t id, std::string_view key) const {
  auto lease = find_accessible_row(id, key);
  return lease && lease->expires_at != 0 ? lease : std::nullopt;
}

std::optional<lease_row> batch::find_accessible_row(std::uint64_t id, std::string_view key) const {
  auto lease = find_row(id);
  if (lease && !lease->routing_key.empty()) {
    // A shard has no access rules to check the keys of a lease without an owner, so only administrators may use it.
    const auto is_allowed = !is_limited(who_, true) || lease->owner == owner_name(who_);
    return is_allowed && lease->routing_key == routing_key(key) ? lease : std::nullopt;
  }
  // One from before anybody was judged belongs to whoever knows it, and all of them to administrators.
  const auto others = lease && !who_.name.empty() && !who_.is_admin && !lease->owner.empty() &&
                      lease->owner != owner_name(who_);
  return others ? std::nullopt : lease;
}

std::optional<lease_row> batch::find_row(std::uint64_t id) const {
  const auto row = rows_.get(lease_key(id));
  if (!row)
    return std::nullopt;
  auto lease = decode_lease(*row);
  if (!lease)
    throw damaged{"a lease of the key-value store is damaged"};
  return lease;
}

std::uint64_t batch::leases_of(std::string_view owner) const {
  const auto row = rows_.get(std::string{owned_prefix}.append(owner));
  return row ? byte_reader{*row}.little<std::uint64_t>() : 0;
}

void batch::set_leases_of(std::string_view owner, std::uint64_t count) {
  auto key = std::string{owned_prefix}.append(owner);
  if (count == 0) {
    rows_.erase(std::move(key));
    return;
  }
  std::string row;
  put_little(row, count);
  rows_.put(std::move(key), std::move(row));
}

void batch::set_due(std::uint64_t at, due_kind kind, std::string_view name) {
  rows_.put(due_key(at, kind, name), {});
  ++head_.due;
  head_.rests_until_ms = 0;
  head_.overdue_from = std::min(head_.overdue_from, at);
}

void batch::clear_due(std::uint64_t at, due_kind kind, std::string_view name) {
  rows_.erase(due_key(at, kind, name));
  --head_.due;
}

batch::refusal batch::execute(const msg::LeaseGrant& command, msg::Answer& out) {
  const auto id = static_cast<std::uint64_t>(command.id());
  if (auto wrong = check_shape(command, has_value_rows()))
    return wrong;
  if (find_row(id))
    return failure{errc::lease_exists, "There is a lease " + std::to_string(id) + " already."};
  if (head_.leases >= leases_max)
    return failure{errc::too_large,
                   "There are as many leases as there may be (" + std::to_string(leases_max) + ")."};
  const auto owner = owner_name(who_);
  const auto held = owner.empty() ? 0 : leases_of(owner);
  const auto has_limits = is_limited(who_, !named_key_.empty());
  if (held >= leases_of_user_max && has_limits)
    return failure{errc::too_large, std::string{who_.name} + " has as many leases as one user may have (" +
                                        std::to_string(leases_of_user_max) + ")."};
  if (rows_.level() >= reserved_leases_level && head_.leases >= leases_max - reserved_leases &&
      held >= reserved_leases_of_user && has_limits)
    return failure{errc::too_large, "The store is near its limit of " + std::to_string(leases_max) +
                                        " leases, so a user may hold only " +
                                        std::to_string(reserved_leases_of_user) + ": revoke some of yours."};
  lease_row lease;
  lease.ttl_ms = std::max<std::uint64_t>(
      lease_ms_min,
      static_cast<std::uint64_t>(command.ttl_ms() > 0 ? command.ttl_ms() : 1'000 * command.ttl()));
  lease.expires_at = lease.due_at = horizon_of(head_) + lease.ttl_ms;
  lease.owner = owner;
  lease.routing_key = routing_key(named_key_);
  if (!who_.name.empty())
    set_leases_of(owner, held + 1);
  rows_.put(lease_key(id), encode(lease));
  set_due(lease.due_at, due_kind::lease, id_name(id));
  ++head_.leases;
  auto& answer = *out.mutable_lease();
  answer.set_id(command.id());
  answer.set_ttl_ms(static_cast<std::int64_t>(lease.ttl_ms));
  answer.set_granted_ms(static_cast<std::int64_t>(lease.ttl_ms));
  return std::nullopt;
}

std::optional<failure> batch::grant(std::int64_t id, std::int64_t ttl_seconds) {
  msg::LeaseGrant command;
  command.set_id(id);
  command.set_ttl(ttl_seconds);
  msg::Answer unused;
  named_key_ = {};
  const auto sender = std::exchange(who_, {});
  auto wrong = execute(command, unused);
  who_ = sender;
  return wrong;
}

std::size_t batch::end_lease(std::uint64_t id, lease_row lease) {
  const auto in_parts = rows_.level() >= large_ranges_level;
  auto keys_max = in_parts && lease.expires_at == 0 ? part_keys_max : command_keys_max;
  std::vector<std::string> keys;
  const auto prefix = attached_key(id, {});
  rows_.scan(prefix, behind(prefix), [&](std::string_view key, auto) {
    keys.emplace_back(key.substr(prefix.size()));
    return keys.size() <= keys_max;
  });
  // One revision is out of reach then, and a short command holds up the others less.
  if (in_parts && keys.size() > keys_max)
    keys_max = part_keys_max;
  const auto before = history_written() + replaced_;
  std::size_t gone = 0;
  // All in one revision, as long as one command can do it.
  while (gone < std::min(keys.size(), keys_max) &&
         history_written() + replaced_ - before < command_bytes_max()) {
    erase(keys[gone], find(keys[gone]));
    ++gone;
  }
  clear_due(lease.due_at, due_kind::lease, id_name(id));
  if (gone == keys.size()) {
    rows_.erase(lease_key(id));
    --head_.leases;
    if (const auto held = lease.owner.empty() ? 0 : leases_of(lease.owner); held > 0)
      set_leases_of(lease.owner, held - 1);
    return gone;
  }
  // It has ended: nobody can use it any more. What is left of it is the next that is due.
  lease.expires_at = lease.due_at = 0;
  rows_.put(lease_key(id), encode(lease));
  set_due(0, due_kind::lease, id_name(id));
  head_.overdue = 1;
  return gone;
}

bool batch::prune_leases() {
  std::vector<std::pair<std::uint64_t, lease_row>> foreign;
  std::size_t examined = 0;
  std::string next;
  const auto from = rows_.get(pruning_key).value_or(std::string{lease_prefix});
  rows_.scan(from, behind(lease_prefix), [&](std::string_view key, std::string_view row) {
    if (examined++ == pruned_leases_max) {
      next = key;
      return false;
    }
    auto lease = decode_lease(row);
    if (!lease)
      throw damaged{"a lease of the key-value store is damaged"};
    if (is_foreign(head_, lease->routing_key))
      foreign.emplace_back(byte_reader{key.substr(lease_prefix.size())}.big<std::uint64_t>(),
                           std::move(*lease));
    return true;
  });
  for (auto& [id, lease] : foreign) {
    const auto keys = end_lease(id, std::move(lease));
    ENSURE(keys == 0, "a foreign lease has keys after the foreign keys were pruned");
  }
  if (!next.empty())
    rows_.put(std::string{pruning_key}, next);
  return next.empty();
}

bool batch::may_delete_keys_of(const msg::Command& command, const principal_view& who) {
  static_assert(msg::Command::kWritableFieldNumber == writable_ranges::field);
  who_ = who;
  const auto id = static_cast<std::uint64_t>(command.revoke().id());
  const auto prefix = attached_key(id, {});
  auto may = true;
  if (find_accessible_row(id, command.lease_key()))
    rows_.scan(prefix, behind(prefix), [&](std::string_view row_key, std::string_view) {
      return may = writable_ranges::contain(command.writable(), row_key.substr(prefix.size()));
    });
  return may;
}

batch::refusal batch::execute(const msg::LeaseRevoke& command, msg::Answer& out) {
  const auto id = static_cast<std::uint64_t>(command.id());
  const auto in_parts = rows_.level() >= large_ranges_level;
  const auto lease = in_parts ? find_accessible_row(id, named_key_) : find_lease(id, named_key_);
  if (!lease)
    return failure{errc::no_such_lease, "There is no lease " + std::to_string(command.id()) + "."};
  auto keys = end_lease(id, *lease);
  auto& answer = *out.mutable_delete_range();
  answer.set_more(in_parts && find_row(id).has_value());
  // The command that ends the lease counts all its keys, and a repetition none.
  if (lease->expires_at == 0)
    keys = 0;
  else if (const auto prefix = attached_key(id, {}); answer.more())
    rows_.scan(prefix, behind(prefix), [&keys](auto, auto) {
      ++keys;
      return true;
    });
  answer.set_deleted(static_cast<std::int64_t>(keys));
  return std::nullopt;
}

batch::refusal batch::execute(const msg::KeepAlive& command, msg::Answer& out) {
  if (auto wrong = check_shape(command))
    return wrong;
  for (const auto id : command.ids()) {
    auto& answer = *out.mutable_leases()->add_list();
    answer.set_id(id);
    auto lease = find_lease(static_cast<std::uint64_t>(id), named_key_);
    if (!lease)
      continue;
    // Its row among those that are due stays where it is, and is looked at once too early.
    lease->expires_at = horizon_of(head_) + lease->ttl_ms;
    rows_.put(lease_key(static_cast<std::uint64_t>(id)), encode(*lease));
    answer.set_ttl_ms(static_cast<std::int64_t>(lease->ttl_ms));
  }
  return std::nullopt;
}

batch::refusal batch::execute(const msg::Advance& command, msg::Answer&) {
  if (command.at_revision() != 0 && rows_.level() >= resting_clock_level)
    return skip_clock(command);
  // Whoever has measured from another place of the clock has measured something else.
  if (command.from_ms() != head_.clock_ms || command.to_ms() < command.from_ms() ||
      command.to_ms() > horizon_of(head_))
    return failure{errc::precondition_failed,
                   "The store's clock stands at " + std::to_string(head_.clock_ms) + " ms."};
  head_.keeper = command.by();
  if (head_.closed)
    return std::nullopt;
  if (rows_.level() >= 4) {
    const auto horizon =
        std::max(head_.horizon_ms, std::min(command.horizon_ms(), command.to_ms() + horizon_lead_ms_max));
    head_.horizon_ms = horizon > command.to_ms() + step_ms ? horizon : 0;
  }
  head_.rests_until_ms = 0;
  move_clock_to(command.to_ms());
  return std::nullopt;
}

batch::refusal batch::skip_clock(const msg::Advance& command) {
  // The proposer has measured the time since it saw this revision, which says nothing about a later deadline. Leases get
  // theirs without a revision.
  if (command.at_revision() != head_.revision || head_.leases != 0 || head_.closed)
    return failure{errc::precondition_failed, "A deadline may have been set since this step was proposed."};
  const auto to = std::max(head_.clock_ms, command.to_ms());
  head_.keeper = command.by();
  if (head_.horizon_ms <= to + step_ms)
    head_.horizon_ms = 0;
  head_.rests_until_ms = command.rest_until_ms() > to ? command.rest_until_ms() : 0;
  move_clock_to(to);
  return std::nullopt;
}

void batch::move_clock_to(std::uint64_t ms) {
  const auto first = first_due_key(head_);
  head_.clock_ms = ms;
  struct ending {
    std::uint64_t at;
    due_kind kind;
    std::string name;
  };
  std::vector<ending> list;
  rows_.scan(first, due_key(head_.clock_ms + 1, due_kind::lease, {}), [&](std::string_view key, auto) {
    byte_reader in{key.substr(due_prefix.size())};
    const auto at = in.big<std::uint64_t>();
    const auto kind = static_cast<due_kind>(in.little<std::uint8_t>());
    list.push_back({at, kind, std::string{in.take(in.left())}});
    return list.size() < ended_keys_max;
  });
  head_.overdue = list.size() == ended_keys_max ? 1 : 0;
  // The next command begins at the last deadline that this one reaches, unless set_due adds an earlier one.
  head_.overdue_from = rows_.level() >= resting_clock_level && !list.empty() ? list.back().at : 0;
  std::size_t keys = 0;
  const auto before = written_ + changes_.bytes();
  for (const auto& one : list) {
    if (keys >= ended_keys_max || written_ + changes_.bytes() - before >= (1u << 20)) {
      head_.overdue = 1;
      head_.overdue_from = std::min(head_.overdue_from, one.at);
      return;  // the rest with the next command
    }
    if (one.kind == due_kind::key) {
      // Its lease may have ended just now.
      const auto ends = find(one.name);
      if (!ends.live || ends.live->expires_at != one.at)
        continue;
      erase(one.name, ends);
      ++keys;
    } else {
      const auto id = byte_reader{one.name}.big<std::uint64_t>();
      auto lease = find_row(id);
      if (!lease)
        throw damaged{"a lease of the key-value store is missing"};
      if (lease->expires_at > head_.clock_ms) {
        clear_due(one.at, due_kind::lease, one.name);
        lease->due_at = lease->expires_at;
        set_due(lease->due_at, due_kind::lease, one.name);
        rows_.put(lease_key(id), encode(*lease));
        continue;
      }
      keys += end_lease(id, *lease);
    }
    // Each has a revision of its own.
    end_revision();
  }
  if (head_.overdue == 0)
    head_.overdue_from = 0;
}

}  // namespace quorate::kvs
