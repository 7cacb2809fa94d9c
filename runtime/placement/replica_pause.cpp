// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/replica_pause.hpp"

#include "runtime/shards/shard_room.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

struct known_epoch {
  epoch_id number;
  std::vector<node_id> members;
  bool may_be_outdated = false;  ///< the members of a later epoch are unknown
};

bool is_reachable_peer(const pause_facts& facts, node_id node) {
  const auto known = facts.peers.nodes.find(node);
  return node != facts.self && (known == facts.peers.nodes.end() || known->second.reachable);
}

const replica_report* peer_report(const pause_facts& facts, node_id node) {
  return node == facts.self ? nullptr : find_report(facts.peers.reports, node, group_id{facts.row.group()});
}

/// A paused replica does not follow its log, so it learns of later epochs only from the map and the reports.
known_epoch newest_known_epoch(const pause_facts& facts) {
  known_epoch newest{epoch_id{facts.row.stable_epoch()}, {}};
  for (const auto id : facts.row.stable_members())
    newest.members.emplace_back(id);
  auto highest = newest.number;
  const auto consider = [&](epoch_id number, const std::vector<node_id>& members) {
    highest = std::max(highest, number);
    if (!members.empty() && (number > newest.number || newest.members.empty()))
      newest = {number, members};
  };
  if (facts.progress != nullptr)
    consider(facts.progress->epoch, facts.progress->members);
  auto unreported = false;
  for (const auto& holder : facts.row.holders()) {
    const node_id node{holder.id()};
    if (const auto* report = peer_report(facts, node))
      consider(report->epoch, report->members);
    else
      unreported = unreported || is_reachable_peer(facts, node);
  }
  newest.may_be_outdated = highest > newest.number || (unreported && !is_stable(facts.row));
  return newest;
}

bool others_have_room(const pause_facts& facts, const std::vector<node_id>& members) {
  const auto holds_at = [&](disk_level level) {
    return majority_has_room(members, group_id{facts.row.group()}, level, facts.peers.nodes,
                             facts.peers.reports, facts.self);
  };
  return holds_at(disk_level::full) || (facts.disk.level >= disk_level::spent && holds_at(disk_level::spent));
}

/// Whether the shard needs neither this replica's vote nor its data.
bool is_dispensable(const pause_facts& facts) {
  const auto newest = newest_known_epoch(facts);
  if (newest.members.empty())
    return false;
  const auto votes = std::ranges::find(newest.members, facts.self) != newest.members.end();
  if (votes && !others_have_room(facts, newest.members))
    return false;
  if (newest.may_be_outdated && is_target(facts.row, facts.self)) {
    std::vector<node_id> target;
    for (const auto& node : facts.row.target())
      target.emplace_back(node.id());
    if (!others_have_room(facts, target))
      return false;
  }
  if (newest.number.value == facts.row.stable_epoch() && !facts.row.lost())
    return true;
  // Until an epoch is closed, this replica may be the only source of the state that it begins with.
  const auto begun = static_cast<std::size_t>(std::ranges::count_if(newest.members, [&](node_id node) {
    const auto* report = peer_report(facts, node);
    return report != nullptr && report->epoch >= newest.number && is_reachable_peer(facts, node);
  }));
  return 2 * (begun + (votes ? 1 : 0)) > newest.members.size();
}

/// The sizes of the other members that run. Replicas of equal content differ in size, so each use takes the bound that lets a
/// needed replica try to catch up.
std::set<std::uint64_t> member_sizes(const pause_facts& facts) {
  std::set<std::uint64_t> sizes;
  for (const auto node : newest_known_epoch(facts).members)
    if (const auto* report = peer_report(facts, node); report != nullptr && report->load.bytes > 0 &&
                                                       report->state != replica_state::stopped &&
                                                       is_reachable_peer(facts, node))
      sizes.insert(report->load.bytes);
  return sizes;
}

}  // namespace

bool replica_pause::update(const pause_facts& facts) {
  const auto is_full = facts.disk.level >= disk_level::full;
  if (is_full)
    reserve_bytes_ = facts.disk.reserve_bytes;
  const auto needed = (is_full || paused_) && !is_dispensable(facts);
  if (!needed || !is_full)
    free_min_.reset();
  const auto must_pause =
      is_full ? !needed || lacks_space_to_catch_up(facts) : paused_ && !needed && would_fill_disk(facts);
  const auto was_paused = std::exchange(paused_, must_pause);
  if (!paused_)
    bytes_at_pause_.reset();
  else if (const auto sizes = member_sizes(facts); !bytes_at_pause_ && !sizes.empty())
    bytes_at_pause_ = *sizes.rbegin();
  return paused_ != was_paused;
}

bool replica_pause::lacks_space_to_catch_up(const pause_facts& facts) {
  const auto free = facts.disk.free_bytes;
  // A replica that lacks only a few batches must be able to fetch them on any disk.
  if (!free_min_)
    free_min_ = std::min(facts.disk.reserve_bytes / 2, free - free / 8);
  const auto usable = free - std::min(free, *free_min_);
  const auto behind = facts.progress != nullptr && facts.progress->behind;
  if (!paused_)
    return behind && free < *free_min_;
  // The missed commands go into the journal and into the store.
  return 2 * missed_bytes(facts) > usable || (behind && usable < *free_min_ / 16);
}

bool replica_pause::would_fill_disk(const pause_facts& facts) const {
  const auto own = facts.peers.reports.find(facts.self);
  const auto free = own != facts.peers.reports.end() ? own->second->room.free_bytes : std::nullopt;
  // The room for replicas ends half a reserve above the reserve.
  return free && missed_bytes(facts) > *free + reserve_bytes_ / 2;
}

std::uint64_t replica_pause::missed_bytes(const pause_facts& facts) const {
  const auto sizes = member_sizes(facts);
  const auto now = sizes.empty() ? 0 : *sizes.begin();
  // The reports at the time of the pause lacked the last writes that this replica executed.
  const auto own = facts.disk.store_bytes.find(group_id{facts.row.group()});
  const auto had =
      std::max(bytes_at_pause_.value_or(now), own == facts.disk.store_bytes.end() ? 0 : own->second);
  return now - std::min(now, had);
}

}  // namespace quorate
