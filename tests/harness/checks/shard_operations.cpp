// SPDX-License-Identifier: BSD-3-Clause
// Assigns the clients' operations to the shards' groups, and checks what no single group can.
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
    return op.shards.shard == row.shard();
  case shard_selector::scope::every:
    break;
  }
  return true;
}

/// Whether the group can have answered this read. A local read may come from a replica that has not seen the drop.
bool may_have_served(const shard_checks::shard& one, const operation& read) {
  return !one.removed || *one.removed >= read.invoked || read.kind == request_kind::read_local;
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
                                    : " has read a keyspace that was dropped before it began"));
  else if (op.shards.part != shard_selector::scope::every && op.routed_to != (*server)->row->shard())
    fail("routing", "the response to " + operation_label(op) + " does not name shard " +
                        std::to_string((*server)->row->shard()));
}

operation shard_checks::part_of(const operation& op, const shard& one, const std::vector<shard*>& concerned) {
  if (op.code != errc::ok)
    return op;
  if (op.kind == request_kind::write)
    return one.executed.contains(digest_of(op.argument)) ? op : served_elsewhere(op);
  // A response does not name its group. If two can have served it, it is checked against neither.
  const auto ambiguous = std::ranges::any_of(concerned, [&](const shard* other) {
    return other != &one && other->row->shard() == one.row->shard() && may_have_served(*other, op);
  });
  if (ambiguous || !may_have_served(one, op))
    return served_elsewhere(op);
  if (op.shards.part != shard_selector::scope::every)
    return op;
  const auto responses = split_responses(op.result);
  if (!responses || responses->size() != one.row->shards()) {
    fail("routing", operation_label(op) + " does not have one response from each shard");
    return served_elsewhere(op);
  }
  auto part = op;
  part.result = (*responses)[one.row->shard()];
  return part;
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
      if (op.kind == request_kind::write && one.restored.contains(digest_of(op.argument)))
        return &op;
      const auto seen = one.operations.find(op.number);
      return seen == one.operations.end() ? nullptr : &seen->second;
    });
    if (!one.removed)
      tell(one, &check::ended, run_outcome{&own, replicas(entry.first)});
    else if (one.responses && !one.work->needs_final_read())
      one.responses->ended({&own, {}});
  }
}

}  // namespace quorate::testing
