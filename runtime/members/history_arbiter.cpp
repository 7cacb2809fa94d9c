// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/history_arbiter.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/fence_remedy.hpp"
#include "runtime/members/listings.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A release without wire::NodeStanding sends no time, and compares only the counts itself.
bool is_later_rival(const wire::History& theirs, const wire::History& ours) {
  if (theirs.has_standing())
    return is_later_lineage(theirs.lineage(), ours.lineage());
  return std::pair{theirs.lineage().recoveries(), theirs.has_peers()} >
         std::pair{ours.lineage().recoveries(), ours.has_peers()};
}

std::uint64_t whole_ms(duration time) {
  return static_cast<std::uint64_t>(time / std::chrono::milliseconds{1});
}

}  // namespace

wire::NodeStanding history_arbiter::standing(bool fenced, time_point now) const {
  auto out = configured_;
  out.set_running_ms(whole_ms(now));
  out.set_fenced(fenced);
  out.mutable_withstood()->Add(withstood_.begin(), withstood_.end());
  if (const auto* own = find_disk(record_, self_)) {
    const auto* listing = listing_of(record_, self_);
    out.set_epoch(record_.number());
    out.set_id(own->id());
    out.set_address(listing != nullptr && !listing->address().empty() ? listing->address() : own->address());
  }
  return out;
}

void history_arbiter::heard(const std::string& name, disk_id peer, const wire::History& theirs,
                            time_point now) {
  rivals_.erase(name);
  if (std::ranges::count(record_.members(), peer.value, &wire::Member::disk) > 0)
    heard_[peer] = {theirs.standing(), now};
  for (const auto key : theirs.standing().withstood())
    withstand(key);
}

void history_arbiter::count_round(time_point now) {
  if (rounds_with_majority_ < settling_rounds && hears_majority(now))
    ++rounds_with_majority_;
}

std::string history_arbiter::meet(const wire::History& ours, const std::string& name,
                                  const wire::History& theirs, time_point now) {
  const auto key = history_key(theirs.lineage());
  const auto first_met = note_rival(name, theirs, now);
  if (theirs.standing().fenced())
    return {};
  const auto was_withstood =
      std::ranges::count(theirs.standing().withstood(), history_key(ours.lineage())) > 0;
  const auto ran_first =
      theirs.has_standing() ? theirs.standing().running_ms() > whole_ms(now) : theirs.has_peers();

  // Two clusters have no order. But a member that loses its disk can bootstrap alone, with an outdated config file.
  if (theirs.lineage().bootstrap() != ours.lineage().bootstrap()) {
    const auto is_listed = member_named(record_, name) != nullptr || observer_named(record_, name) != nullptr;
    if (is_listed && hears_majority(now, first_met))
      withstand(key);
    const auto is_new = ran_first || has_origin(ours.lineage(), automatic_restore);
    return was_withstood && is_new && !ours.has_peers() && record_.members_size() == 1 ? overruled_by(name)
                                                                                       : "";
  }

  ENSURE(theirs.lineage().id() != ours.lineage().id(), "a node of the same history is taken for a rival");
  if (!is_later_rival(theirs, ours)) {
    const auto is_established = ours.has_peers() && !has_origin(ours.lineage(), automatic_restore);
    return was_withstood && !is_established ? overruled_by(name) : "";
  }

  const auto may_supersede = !has_origin(theirs.lineage(), automatic_restore);
  // Nodes that were given up for lost may return together. They must not take over from the recovered cluster.
  const auto has_just_returned = may_supersede && ran_first && rounds_with_majority_ < settling_rounds;
  if (!has_just_returned && hears_majority(now, first_met))
    withstand(key);
  const auto stops =
      may_supersede && !withstood_.contains(key) && (has_just_returned || now - first_met >= settling_time);
  return stops ? superseded_by(name, theirs.lineage().index()) : "";
}

time_point history_arbiter::note_rival(const std::string& name, const wire::History& theirs, time_point now) {
  const auto key = history_key(theirs.lineage());
  std::erase_if(rivals_, [&](const auto& one) { return now - one.second.last_met > settling_time; });
  if (rivals_.size() >= rivals_max && !rivals_.contains(name))
    return now;
  auto& known = rivals_.try_emplace(name, rival{key, now, now}).first->second;
  known = {key, known.key == key ? known.first_met : now, now, theirs.standing().fenced()};
  return known.first_met;
}

void history_arbiter::withstand(std::uint64_t key) {
  if (withstood_.size() >= rivals_max && !withstood_.contains(key))
    withstood_.erase(withstood_.begin());
  withstood_.insert(key);
}

bool history_arbiter::is_ahead(const wire::History& ours, const wire::History& theirs) const {
  const auto& peer = theirs.standing();
  if (record_.members().empty() || history_key(theirs.lineage()) != history_key(ours.lineage()) ||
      peer.fenced() || peer.id() == 0 || peer.id() >= limits::node_numbers_max)
    return false;
  // A node without a vote is admitted within an epoch.
  return peer.epoch() > record_.number() ||
         (peer.epoch() == record_.number() && peer.id() >= record_.next_node());
}

const wire::NodeStanding* history_arbiter::running(const wire::Member& node, time_point now,
                                                   time_point since) const {
  if (disk_id{node.disk()} == self_)
    return &configured_;
  const auto hello = heard_.find(disk_id{node.disk()});
  const auto counts = hello != heard_.end() && !hello->second.standing.fenced() &&
                      hello->second.at >= since && now - hello->second.at < settling_time;
  return counts ? &hello->second.standing : nullptr;
}

bool history_arbiter::hears_majority(time_point now, time_point since) const {
  const auto runs = [&](const wire::Member& voter) { return running(voter, now, since) != nullptr; };
  return 2 * std::ranges::count_if(record_.members(), runs) > record_.members_size();
}

std::map<node_id, std::size_t> history_arbiter::node_counts(time_point now) const {
  std::map<node_id, std::size_t> counts;
  for (const auto& voter : record_.members())
    if (const auto* said = running(voter, now, {});
        said != nullptr && said->node_pattern() == configured_.node_pattern())
      counts[node_id{voter.id()}] = said->node_count();
  return counts;
}

std::map<std::string, std::uint64_t> history_arbiter::rivals(time_point now) const {
  std::map<std::string, std::uint64_t> recent;
  for (const auto& [name, one] : rivals_)
    if (now - one.last_met <= settling_time)
      recent[name] = one.key;
  return recent;
}

std::size_t history_arbiter::unfenced_rivals(time_point now) const {
  std::set<std::uint64_t> keys;
  for (const auto& [name, one] : rivals_)
    if (now - one.last_met <= settling_time && !one.is_fenced)
      keys.insert(one.key);
  return keys.size();
}

}  // namespace quorate
