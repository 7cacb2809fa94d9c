// SPDX-License-Identifier: BSD-3-Clause
// A simulated node's limits on disk space and replicas, and the check "space" that it stays within them.
#include "tests/harness/sim/sim_node.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

namespace {

constexpr duration disk_measured_every = std::chrono::milliseconds{20};
constexpr duration clone_rewritten_after = std::chrono::milliseconds{300};
/// The planner may try once with an outdated size, and once more after its pause.
constexpr unsigned copies_of_one_shard_max = 2;

bool has_limited_disks(const scenario& plan) {
  return std::ranges::any_of(plan.faults,
                             [](const fault& f) { return f.kind == fault_kind::low_disk && f.amount > 0; });
}

std::uint64_t stored_bytes(const store_view& state) {
  std::uint64_t bytes = 0;
  state.scan("", "", [&](std::string_view key, std::string_view value) {
    bytes += key.size() + value.size();
    return true;
  });
  return bytes;
}

}  // namespace

void sim_node::limit_disk(std::optional<std::uint64_t> bytes) {
  disk_limit_ = bytes;
  copies_.clear();
  std::uint64_t used = 0;
  for (const auto& [group, state] : disk_->shards())
    used += stored_bytes(state);
  exhausted_at_ = bytes ? std::max(*bytes, used) + *bytes / 2 : 0;
}

void sim_node::link_clone(group_id child, group_id parent) {
  if (has_limited_disks(around_.plan))
    linked_[child] = {parent, stored_bytes(disk_->shards().at(child))};
}

bool sim_node::rewrite_pruned_clones() {
  const auto now = around_.events.now();
  for (auto& [group, clone] : linked_)
    if (const auto row = around_.shards->map()->find(group); !clone.rewritten_at && (!row || !row->pruning()))
      clone.rewritten_at = now + clone_rewritten_after;
  return std::erase_if(linked_, [&](const auto& one) {
           return !disk_->shards().contains(one.first) ||
                  one.second.rewritten_at.value_or(time_point::max()) <= now;
         }) > 0;
}

bool sim_node::measure_disk() {
  disk_room room{disk_low_ > 0 ? disk_level::full : disk_level::roomy};
  if (const auto limit = around_.plan.shards.n1_replicas_max; limit > 0 && blank_.name == "n1")
    room.replicas_max = static_cast<std::uint32_t>(limit);
  disk_measured measured;
  std::uint64_t used = 0;
  if (has_limited_disks(around_.plan))
    for (const auto& [group, state] : disk_->shards())
      used += measured.store_bytes[group] = stored_bytes(state);
  const auto has_rewritten = rewrite_pruned_clones();
  std::map<group_id, std::uint64_t> shared;  // by parent
  for (const auto& [group, clone] : linked_) {
    used -= std::min(clone.bytes, measured.store_bytes[group]);
    shared[clone.parent] = clone.bytes;
  }
  std::uint64_t promised = 0;
  for (const auto& [parent, bytes] : shared) {
    promised += bytes;
    used += disk_->shards().contains(parent) ? 0 : bytes;
  }
  if (disk_limit_) {
    const auto limit = *disk_limit_;
    if (has_rewritten && used > limit)
      ++around_.rare["split: a child's files reach into the reserve"];
    if (used > limit - limit / 4 && room.level == disk_level::roomy && has_splits(around_.plan))
      room.level = disk_level::low;
    const auto aim = limit - limit / 4;
    if (used > limit || (setup_.room.level == disk_level::full && used > limit - limit / 8)) {
      room.level = disk_level::full;
      room.excess_bytes = used - aim;
      measured.reserve_bytes = limit / 2;
      measured.free_bytes = std::min(exhausted_at_ - std::min(exhausted_at_, used), limit / 2);
    }
    room.free_bytes = aim - std::min(aim, used + promised);
    if (used > exhausted_at_)
      broken("space", quorate::text(id()) + " has filled its disk: its shards have " + std::to_string(used) +
                          " bytes, and the reserve begins at " + std::to_string(limit));
  }
  measured.level = room.level;
  const auto changed = measured != setup_.measured || room.free_bytes != setup_.room.free_bytes;
  setup_.room = room;
  setup_.measured = std::move(measured);
  return changed;
}

void sim_node::watch_disk() {
  if (!has_limited_disks(around_.plan))
    return;
  later(disk_measured_every, [this] {
    if (measure_disk())
      tell_room();
    watch_disk();
  });
}

void sim_node::check_replica_fits(group_id group) {
  if (disk_limit_ && ++copies_[group] > copies_of_one_shard_max)
    broken("space",
           "g" + std::to_string(group.value) + " is copied to " + quorate::text(id()) + " again and again");
  if (const auto limit = setup_.room.replicas_max) {
    const auto& rows = around_.shards->map()->rows();
    if (std::cmp_greater(
            std::ranges::count_if(rows, [&](const shard_row& row) { return is_target(*row, id()); }), *limit))
      broken("space", quorate::text(id()) + " is given more than " + std::to_string(*limit) + " replicas");
  }
}

}  // namespace quorate::testing
