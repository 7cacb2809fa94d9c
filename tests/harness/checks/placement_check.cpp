// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/checks/placement_check.hpp"

#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

namespace {

std::string group_label(const shards::Shard& row) {
  return "g" + std::to_string(row.group());
}

}  // namespace

placement_check::placement_check(verdict& result, shard_row row) : check(result), row_(std::move(row)) {
  records_.emplace(row_->first().number(), row_->first());
}

void placement_check::placed(shard_row row) {
  if (!row) {
    removed_ = true;
    if (!ended_at_)
      fail("the row of " + group_label(*row_) + " is removed before the shard has ended");
    return;
  }
  row_ = std::move(row);
  check_holders();
  check_stable();
}

void placement_check::advanced(log_index index, const store_view& state) {
  if (index <= newest_)
    return;
  newest_ = index;
  auto bytes = state.get(store_keys::epoch).value_or("");
  wire::Epoch now;
  if (bytes == record_bytes_ || !now.ParseFromString(bytes))
    return;
  record_bytes_ = std::move(bytes);
  if (now.ended() && !ended_at_)
    ended_at_ = index;
  const auto number = now.number();
  records_.insert_or_assign(number, std::move(now));
  check_holders();
}

void placement_check::check_holders() {
  for (const auto& m : record().members())
    if (!removed_ && !is_holder(*row_, node_id{m.id()}))
      fail(m.name() + " is a member of epoch " + std::to_string(record().number()) + " of " +
           group_label(*row_) + ", but no holder in version " + std::to_string(row_->version()) +
           " of the map");
}

bool placement_check::is_closed(const wire::Epoch& epoch) const {
  if (epoch.number() == records_.begin()->first)
    return true;  // a restored shard's first epoch starts above index 0, but has no predecessor either
  const auto passed = std::ranges::count_if(epoch.members(), [&](const wire::Member& m) {
    const auto known = furthest_durable_.find(node_id{m.id()});
    return (known == furthest_durable_.end() ? 0 : known->second.value) >= epoch.start();
  });
  return majority{static_cast<std::size_t>(epoch.members_size())}.reached(static_cast<std::size_t>(passed));
}

void placement_check::check_stable() {
  if (row_->stable_plan() == 0)
    return;
  const auto stable = records_.find(row_->stable_epoch());
  const auto what = "the map calls plan " + std::to_string(row_->stable_plan()) + " of " +
                    group_label(*row_) + " stable in epoch " + std::to_string(row_->stable_epoch());
  if (stable == records_.end() || stable->second.plan() != row_->stable_plan())
    fail(what + ", which that plan has not begun");
  else if (!is_closed(stable->second))
    fail(what + ", which is not closed");
}

void placement_check::erases(node_id node, bool set_aside) {
  if (set_aside && !replaced_)
    fail(quorate::text(node) + " sets aside its replica of " + group_label(*row_) +
         ", which no restore has replaced");
  if (!set_aside && replaced_ && is_member(record(), node))
    fail(quorate::text(node) + " erases its replica of " + group_label(*row_) +
         ", which may have writes that the restored backup lacks");
  if (removed_)
    return;
  for (auto one = records_.rbegin(); one != records_.rend(); ++one) {
    if (is_member(one->second, node))
      fail(quorate::text(node) + " erases its replica of " + group_label(*row_) + ", but epoch " +
           std::to_string(one->first) + " still needs it");
    if (is_closed(one->second))
      return;
  }
}

void placement_check::started(const role_start& role) {
  if (!lives_in_epoch(role.role))
    return;
  voting_[role.node].insert(role.epoch);
  if (votes_erased_[role.node].contains(role.epoch))
    fail(text(role) + " runs in epoch " + std::to_string(role.epoch.value) + ", whose votes it has erased");
}

void placement_check::erased(node_id node, disk_id) {
  votes_erased_[node].merge(std::exchange(voting_[node], {}));
}

void placement_check::durable(node_id node, log_index index) {
  furthest_durable_[node] = std::max(furthest_durable_[node], index);
}

void placement_check::executed(node_id node, log_index index, std::span<const command_view> commands) {
  if (ended_at_ && index >= *ended_at_ && !commands.empty())
    fail(quorate::text(node) + " executes a command at index " + std::to_string(index.value) + " of " +
         group_label(*row_) + ", behind its end mark");
}

}  // namespace quorate::testing
