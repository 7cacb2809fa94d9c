// SPDX-License-Identifier: BSD-3-Clause
// Assigns the clients' operations to the shards' groups, and checks what no single group can.
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/checks/shard_checks.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

bool is_addressed(const shards::Shard& row, const operation& op) {
  if (row.keyspace() != op.shards.keyspace)
    return false;
  switch (op.shards.part) {
  case shard_selector::scope::key:
    return shard_of(op.key, row.shards()) == row.shard();
  case shard_selector::scope::shard:
    return op.shards.shard == row.shard() &&
           (op.shards.shards == 0 ? row.split_from() == 0 && row.parent() == 0
                                  : op.shards.shards == row.shards());
  case shard_selector::scope::every:
    break;
  }
  return true;
}

/// Whether the group can have answered this read. A local read may come from a replica that has not seen the drop
/// or the seal.
bool may_have_served(const shard_checks::shard& one, const operation& read) {
  const auto end = one.succeeded ? one.succeeded : one.removed;
  return !end || *end >= read.invoked || read.kind == request_kind::read_local;
}

bool is_same_or_ancestor(const shard_checks::shard* earlier, const shard_checks::shard* later) {
  while (later != nullptr && later != earlier)
    later = later->parent;
  return later != nullptr;
}

/// Whether the groups have keys in common without sharing their history, as after a drop or a restore.
bool are_rivals(const shard_checks::shard* a, const shard_checks::shard* b) {
  if (a->row->shards() > b->row->shards())
    std::swap(a, b);
  return !is_same_or_ancestor(a, b) && descends_from(b->row->shards(), a->row->shards()) &&
         ancestor_shard(b->row->shard(), b->row->shards(), a->row->shards()) == a->row->shard();
}

/// A router may know of a doubling before the parent is sealed, or not yet know of it afterwards.
bool names_shard(const operation& op, const shards::Shard& row) {
  return op.routed_to == row.shard() || (is_parent(row) && op.shards.part == shard_selector::scope::key &&
                                         op.routed_to == shard_of(op.key, 2 * row.shards()));
}

/// The operation for a group that did not serve it.
operation served_elsewhere(operation op) {
  op.code = errc::no_such_keyspace;
  op.result.clear();
  return op;
}

/// A history with the same numbers as `all`, in which the operations that `own` does not return are failed reads.
history history_of_group(const history& all, const std::function<const operation*(const operation&)>& own) {
  history part;
  for (const auto& op : all.list()) {
    operation other;
    other.kind = request_kind::read_local;
    other.code = errc::no_such_keyspace;
    other.returned = other.invoked = op.invoked;
    const auto* seen = own(op);
    part.add(seen != nullptr ? *seen : other);
  }
  return part;
}

std::string operation_label(const operation& op) {
  return "operation " + std::to_string(op.number) + " on " + quorate::text(op.at);
}

}  // namespace

void shard_checks::invoked(const operation& op) {
  if (op.shards.keyspace.empty())
    return around_.checks.tell(&check::invoked, op);
  if (recorder_ != nullptr)
    recorder_->invoked(op);
  undecided_.emplace(op.number, op);
  ++requested_[digest_of(op.argument)];
  // While a keyspace is dropped and created again, either group may get it.
  for (auto& [group, one] : shards_)
    show(one, op);
}

void shard_checks::show(shard& to, const operation& op) {
  if (!is_addressed(*to.row, op))
    return;
  to.operations.emplace(op.number, op);
  tell(to, &check::invoked, op);
}

void shard_checks::executed(node_id node, log_index index, std::span<const command_view> commands) {
  const auto found = shards_.find(running_);
  if (found == shards_.end())
    return;
  auto& own = found->second;
  tell(own, &check::executed, node, index, commands);
  for (const auto& c : commands) {
    const auto sum = digest_of(c.body);
    if (c.kind != command_kind::machine || !own.executed.emplace(sum, index).second)
      continue;
    const auto groups =
        std::ranges::count_if(shards_, [&](const auto& one) { return one.second.executed.contains(sum); });
    if (static_cast<std::uint64_t>(groups) > requested_[sum])
      fail("routing", "g" + std::to_string(running_.value) + " executes command " + quorate::text(c.id) +
                          ", which another group has executed too");
  }
}

void shard_checks::returned(const operation& op) {
  if (op.shards.keyspace.empty())
    return around_.checks.tell(&check::returned, op);
  if (recorder_ != nullptr)
    recorder_->returned(op);
  if (op.kind != request_kind::write || op.fate() != fate::unknown)
    undecided_.erase(op.number);
  std::vector<shard*> concerned;
  for (auto& [group, one] : shards_)
    if (one.operations.contains(op.number))
      concerned.push_back(&one);
  check_response(op, concerned);
  revocations_.returned(op);
  for (auto* one : concerned) {
    auto& seen = one->operations[op.number] = part_of(op, *one, concerned);
    tell(*one, &check::returned, seen);
  }
}

void shard_checks::check_response(const operation& op, const std::vector<shard*>& concerned) {
  if (op.code == errc::cross_shard)
    fail("routing", operation_label(op) + " is refused with cross_shard: " + op.result);
  if (op.code == errc::no_such_keyspace && std::ranges::any_of(concerned, [&](const shard* one) {
        return one->created < op.invoked && !one->dropping_since;
      }))
    fail("routing",
         operation_label(op) + " is refused with no_such_keyspace, but " + op.shards.keyspace + " exists");
  if (op.code != errc::ok)
    return;
  const auto served = [&](const shard* one) {
    return op.kind == request_kind::write ? one->executed.contains(digest_of(op.argument))
                                          : may_have_served(*one, op);
  };
  const auto server = std::ranges::find_if(concerned, served);
  if (server == concerned.end())
    fail("routing",
         operation_label(op) + (op.kind == request_kind::write
                                    ? " is acknowledged, but the shard of its key has not executed it"
                                    : " has read a shard that was dropped or split before it began"));
  else if (op.shards.part != shard_selector::scope::every &&
           std::ranges::none_of(concerned, [&](const shard* one) { return names_shard(op, *one->row); }))
    fail("routing", "the response to " + operation_label(op) + " does not name shard " +
                        std::to_string((*server)->row->shard()));
}

operation shard_checks::part_of(const operation& op, const shard& one, const std::vector<shard*>& concerned) {
  if (op.code != errc::ok)
    return op;
  if (op.kind == request_kind::write)
    return one.has_executed(digest_of(op.argument)) ? op : served_elsewhere(op);
  // Its children have its history, so the read is checked against them.
  if (one.sealed && op.shards.part != shard_selector::scope::shard)
    return served_elsewhere(op);
  // A response does not name its group. If two can have served it, it is checked against neither.
  const auto ambiguous = std::ranges::any_of(
      concerned, [&](const shard* other) { return are_rivals(other, &one) && may_have_served(*other, op); });
  if (ambiguous || !may_have_served(one, op))
    return served_elsewhere(op);
  if (op.shards.part != shard_selector::scope::every)
    return op;
  if (std::ranges::any_of(concerned, [](const shard* other) { return is_parent(*other->row); }))
    return part_of_split_scan(op, one);
  const auto responses = split_responses(op.result);
  if (!responses || responses->size() != one.row->shards()) {
    fail("routing", operation_label(op) + " does not have one response from each shard");
    return served_elsewhere(op);
  }
  auto part = op;
  part.result = (*responses)[one.row->shard()];
  return part;
}

operation shard_checks::part_of_split_scan(const operation& op, const shard& one) {
  const auto responses = split_responses(op.result).value_or(std::vector<std::string_view>{});
  auto own = one.work->own_responses(
      responses, [&](std::string_view key) { return shard_of(key, one.row->shards()) == one.row->shard(); });
  if (own.size() > 1)
    fail("routing", operation_label(op) + " has the keys of g" + std::to_string(one.row->group()) + " in " +
                        std::to_string(own.size()) + " responses");
  if (own.size() != 1)
    return served_elsewhere(op);
  auto part = op;
  part.result = std::move(own.front());
  return part;
}

void shard_checks::inherit(shard& child, const shard& parent) {
  child.parent = &parent;
  child.created = parent.created;
  child.dropping_since = parent.dropping_since;
  child.restored = parent.restored;
  child.inherited = parent.inherited;
  for (const auto& [digest, index] : parent.executed)
    child.inherited.insert(digest);
  child.followed = parent.followed;
  // The undecided ones are shown to all of the child's checks afterwards.
  for (const auto& [number, op] : parent.operations)
    if (op.shards.part == shard_selector::scope::key && is_addressed(*child.row, op) &&
        !undecided_.contains(number))
      child.operations.emplace(number, op);
  if (!child.responses)
    return;
  child.responses->inherits();
  for (const auto& row : child.followed)
    child.responses->followed(row);
  for (const auto hook : {&check::invoked, &check::returned})
    for (const auto& [number, op] : child.operations)
      (*child.responses.*hook)(op);
}

void shard_checks::ended(const run_outcome& group_0,
                         const std::function<std::vector<node_outcome>(group_id)>& replicas) {
  const auto& all = *group_0.operations;
  const auto plain =
      history_of_group(all, [](const operation& op) { return op.shards.keyspace.empty() ? &op : nullptr; });
  around_.checks.tell(&check::ended, run_outcome{&plain, group_0.nodes});
  for (auto& entry : shards_) {
    auto& one = entry.second;
    const auto own = history_of_group(all, [&](const operation& op) -> const operation* {
      // A restored shard has exactly those writes of its predecessor that are in the backup.
      if (op.kind == request_kind::write && one.restored.contains(digest_of(op.argument)) &&
          is_addressed(*one.row, op))
        return &op;
      const auto seen = one.operations.find(op.number);
      return seen == one.operations.end() ? nullptr : &seen->second;
    });
    if (one.succeeded && one.work->joins_shards())
      one.responses.reset();
    if (!one.removed)
      tell(one, &check::ended, run_outcome{&own, replicas(entry.first)});
    else if (one.responses && !one.work->needs_final_read())
      one.responses->ended({&own, {}});
  }
}

}  // namespace quorate::testing
