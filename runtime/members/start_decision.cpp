// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/start_decision.hpp"

#include "actors/ensure.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/shards/map_claims.hpp"

#include <algorithm>
#include <optional>
#include <set>

namespace quorate {

namespace {

/// The running peers of one history.
struct surveyed_history {
  const peer_report* newest = nullptr;  ///< has the highest epoch
  std::vector<std::string> addresses;   ///< that peer's comes first
  std::set<disk_id> voters_up;
  bool has_join_target = false;
  bool has_invited = false;  ///< this node

  [[nodiscard]] const wire::Lineage& lineage() const { return newest->lineage; }

  /// The voter `also` counts as running.
  [[nodiscard]] bool has_majority(disk_id also = {}) const {
    const auto is_up = [&](const wire::Member& voter) {
      return disk_id{voter.disk()} == also || voters_up.contains(disk_id{voter.disk()});
    };
    return 2 * std::ranges::count_if(newest->record.members(), is_up) > newest->record.members_size();
  }
};

/// Whether the node has begun a history by a restore or by force, and no other node has joined it yet.
bool is_lone_recovery(const start_state& self) {
  return self.lineage.recoveries() > 0 && !self.has_peers && self.fence == fence_kind::none;
}

class start_rules {
  using action = start_decision::action;
  using finding = peer_report::finding;
  using restore_mode = start_flags::restore_mode;

public:
  start_rules(const start_flags& flags, const start_state& self, std::span<const peer_report> peers)
      : flags_(flags), self_(self), peers_(peers) {
    for (const auto& peer : peers)
      if (peer.what == finding::running)
        add(peer);
  }

  [[nodiscard]] start_decision for_empty_node() const {
    if (flags_.restore == restore_mode::now) {
      const auto* serving = serving_rival();
      if (serving == nullptr)
        return wait_for_loading_peers("--restore").value_or(start_decision{action::restore});
      return {action::refuse,
              "--restore: " + serving->newest->name +
                  " serves this cluster with a majority, so nothing was restored. To replace a lost "
                  "disk, start without --restore. To go back to the backup, stop all other nodes first"};
    }
    if (!flags_.join.empty())
      return {action::join};
    if (!flags_.automatic)
      return {.is_final = true};
    if (rivals_.size() > 1)
      return {action::wait, "waiting to join: " + rivals_.begin()->second.newest->name + " and " +
                                rivals_.rbegin()->second.newest->name +
                                " run different histories of this cluster; see quorate doctor"};
    if (const auto* serving = serving_rival())
      return {action::join, {}, serving->addresses};
    for (const auto what : {finding::running, finding::stopped})
      if (const auto* peer = first_peer(what))
        return {action::wait, "waiting to join: " + peer->name + " has data, but no majority"};
    if (const auto* peer = first_peer(finding::silent))
      return {action::wait, "a new cluster needs a response from every configured node; waiting for " +
                                peer->name + " at " + peer->address + ": " + peer->why};
    if (flags_.restore == restore_mode::if_all_empty)
      return flags_.is_first_voter
                 ? start_decision{action::restore}
                 : start_decision{action::wait, "waiting for the first voting node to restore the backup"};
    // Not final, because the others may still bootstrap without this disk, or be restored.
    return flags_.votes ? start_decision{}
                        : start_decision{action::wait, "waiting for the voting nodes to bootstrap"};
  }

  [[nodiscard]] start_decision for_node_with_data() const {
    const auto obstacle = flags_.forces_here ? obstacle_to_force() : "";
    if (flags_.forces_here && obstacle.empty())
      return self_.waited >= force_patience || is_majority_empty()
                 ? wait_for_loading_peers("--force-new-epoch-once").value_or(start_decision{action::force})
                 : start_decision{action::wait,
                                  "--force-new-epoch-once: checking that no majority is running"};
    auto decision = by_other_histories().value_or(by_own_history());
    if (decision.what == action::run && is_lone_recovery(self_) && !self_.serves)
      decision = wait_for_loading_peers("the recovered node").value_or(decision);
    if (decision.what == action::run && !can_serve())
      decision = wait_for_loading_target().value_or(decision);
    if (decision.reason.empty() && !obstacle.empty())
      decision.reason = "--force-new-epoch-once: ignored: " + obstacle;
    decision.spends_flags = decision.what == action::run && can_serve();
    return decision;
  }

private:
  void add(const peer_report& peer) {
    const auto key = history_key(peer.lineage);
    const auto is_own = self_.phase == wire::Hello::FOUNDED && key == history_key(self_.lineage);
    auto& history = is_own ? own_ : rivals_[key];
    const auto is_newest = history.newest == nullptr || is_newer_record(peer.record, history.newest->record);
    if (is_newest)
      history.newest = &peer;
    history.addresses.insert(is_newest ? history.addresses.begin() : history.addresses.end(), peer.address);
    history.has_join_target = history.has_join_target || peer.is_join_target;
    history.has_invited = history.has_invited || std::ranges::contains(peer.invited, self_.name);
    // A peer notices a failure late, so a node's own response counts for more.
    for (const auto& [name, disk] : peer.voters_up) {
      const auto own_word = std::ranges::find(peers_, name, &peer_report::name);
      if (name == peer.name ||
          (name != self_.name && (own_word == peers_.end() || own_word->what == finding::silent)))
        history.voters_up.insert(disk);
    }
  }

  [[nodiscard]] const peer_report* first_peer(finding what) const {
    const auto found = std::ranges::find(peers_, what, &peer_report::what);
    return found == peers_.end() ? nullptr : &*found;
  }

  [[nodiscard]] const surveyed_history* serving_rival() const {
    for (const auto& [key, rival] : rivals_)
      if (rival.has_majority())
        return &rival;
    return nullptr;
  }

  /// Whether the node's history has a majority once the node has started.
  [[nodiscard]] bool can_serve() const {
    return self_.serves || (own_.newest != nullptr &&
                            own_.has_majority(self_.fence == fence_kind::none ? self_.disk : disk_id{}));
  }

  /// Nodes that only have slow disks must get the same result as quick ones. A loading node does not tell its history, so
  /// any two nodes may be a majority of one. A single one, whose disk may hang, holds up nothing unless it votes with this node.
  [[nodiscard]] std::optional<start_decision> wait_for_loading_peers(const std::string& subject) const {
    const auto loading = std::ranges::find_if(peers_, &peer_report::is_loading);
    const auto is_up = [](const peer_report& peer) {
      return peer.is_loading || peer.what == finding::running;
    };
    const auto up = std::ranges::count_if(peers_, is_up);
    const auto completes_own_majority = flags_.forces_here && 2 * (up + 1) > self_.record.members_size();
    if (loading == peers_.end() || (up < 2 && !completes_own_majority))
      return std::nullopt;
    return start_decision{.what = action::wait,
                          .reason = subject + " waits for " + loading->name +
                                    ", which is loading its data and may complete a majority; stop " +
                                    loading->name + " if it is to be given up",
                          .loading_peer = loading->name};
  }

  /// The node that a new --join names may have a later history. Without it, this one would run its own.
  [[nodiscard]] std::optional<start_decision> wait_for_loading_target() const {
    const auto target = std::ranges::find_if(peers_, &peer_report::is_join_target);
    if (self_.join_is_spent || flags_.join.contains(',') || target == peers_.end() || !target->is_loading)
      return std::nullopt;
    return start_decision{.what = action::wait,
                          .reason = "waiting to join: " + target->name + " is loading its data",
                          .loading_peer = target->name};
  }

  [[nodiscard]] bool is_majority_empty() const {
    const auto is_empty_voter = [&](const peer_report& peer) {
      return peer.what == finding::empty && member_named(self_.record, peer.name) != nullptr;
    };
    return 2 * std::ranges::count_if(peers_, is_empty_voter) >= std::max(self_.record.members_size(), 1);
  }

  [[nodiscard]] std::string obstacle_to_force() const {
    if (can_serve())
      return "a majority of the members is running, so there is nothing to recover";
    if (const auto* serving = serving_rival())
      return serving->newest->name +
             " serves another history of this cluster with a majority; stop that first";
    if (self_.force_is_spent)
      return "this node has served since the option was set; to use it again, start once without it";
    return {};
  }

  [[nodiscard]] bool was_asked_to_adopt(const surveyed_history& later) const {
    if (!flags_.force_once.empty() && !self_.force_is_spent && has_origin(later.lineage(), flags_.force_once))
      return true;
    return later.has_join_target && !self_.join_is_spent;
  }

  [[nodiscard]] std::optional<start_decision> by_other_histories() const {
    const surveyed_history* asked = nullptr;
    for (const auto& [key, rival] : rivals_) {
      if (is_lone_recovery(self_) && is_later_lineage(self_.lineage, rival.lineage()) && rival.has_majority())
        return start_decision{action::fence, overruled_by(rival.newest->name)};
      if (is_later_lineage(rival.lineage(), asked != nullptr ? asked->lineage() : self_.lineage) &&
          was_asked_to_adopt(rival))
        asked = &rival;
    }
    if (asked == nullptr)
      return std::nullopt;
    const auto obstacle = can_serve() ? "its own history has a running majority; stop those nodes first"
                          : self_.fence == fence_kind::old_copy ? "its data directory is an old copy"
                          : asked->newest->record.level() < shard_claims_level
                              ? level_required("a return", shard_claims_level)
                              : "";
    if (obstacle.empty() && !asked->has_majority())
      return start_decision{self_.waited < force_patience ? action::wait : action::run,
                            "waiting to join: the recovered cluster has no majority"};
    if (obstacle.empty())
      return start_decision{
          .what = action::adopt_history, .peers = asked->addresses, .history = history_key(asked->lineage())};
    return start_decision{action::run, cannot_return(obstacle)};
  }

  [[nodiscard]] start_decision by_own_history() const {
    const auto may_join = flags_.automatic || !flags_.join.empty();
    if (own_.newest == nullptr || !may_join)
      return {.is_final = self_.serves || (!may_join && flags_.force_once.empty())};
    if (self_.fence == fence_kind::superseded && own_.has_majority() && rivals_.empty())
      return {action::lift_fence,
              "serving again: the recovery that stopped this node is gone, and its cluster serves"};
    const auto& record = own_.newest->record;
    if (find_disk(record, self_.disk) != nullptr)
      return {action::run, {}, own_.addresses, can_serve() && self_.fence == fence_kind::none};
    // A peer that is behind may only not know the node yet.
    const auto is_former = std::ranges::count(record.former(), self_.disk.value, &wire::Member::disk) > 0;
    const auto is_replaced =
        member_named(record, self_.name) != nullptr || observer_named(record, self_.name) != nullptr;
    if (is_newer_record(self_.record, record) || (!is_newer_record(record, self_.record) && !is_former &&
                                                  find_disk(self_.record, self_.disk) != nullptr))
      return {};
    if (is_replaced && flags_.automatic && (flags_.replace_empty || !flags_.votes))
      return {action::set_aside, "the cluster has replaced this data directory with another disk"};
    if (is_replaced && flags_.join.empty())
      return {action::run,
              own_.newest->name + " knows another disk as " + self_.name +
                  "; start this node on that disk, or on an empty directory and run quorate member replace",
              {},
              true};
    // Not final, so that the node notices an invitation.
    if (!flags_.automatic && self_.join_is_spent && !own_.has_invited)
      return {action::run,
              "--join: ignored: this node was removed after it had joined with this option. It returns "
              "after quorate member add " +
                  self_.name};
    // An old copy may have forgotten votes.
    return self_.fence == fence_kind::none ? start_decision{action::join, {}, own_.addresses}
                                           : start_decision{};
  }

  const start_flags& flags_;
  const start_state& self_;
  std::span<const peer_report> peers_;
  surveyed_history own_;
  std::map<std::uint64_t, surveyed_history> rivals_;  ///< by their keys; for an empty node, all histories
};

}  // namespace

bool is_newer_record(const wire::Epoch& one, const wire::Epoch& other) {
  return std::pair{one.number(), one.next_node()} > std::pair{other.number(), other.next_node()};
}

std::string cannot_return(const std::string& why) {
  return "this node cannot return to the recovered cluster: " + why +
         ". Keep its data directory; quorate keyspace backup --local and quorate keyspace recover can read "
         "its shard replicas";
}

bool needs_survey(const start_flags& flags, const start_state& self) {
  if (self.phase == wire::Hello::BLANK)
    return flags.restore == start_flags::restore_mode::now || (flags.automatic && flags.join.empty());
  return self.phase == wire::Hello::FOUNDED &&
         (flags.automatic || !flags.join.empty() || !flags.force_once.empty() || is_lone_recovery(self));
}

start_decision decide_start(const start_flags& flags, const start_state& self,
                            std::span<const peer_report> peers) {
  using action = start_decision::action;
  // A bootstrap is under way.
  if (self.phase == wire::Hello::CONFIRMED)
    return {.is_final = true};
  const start_rules rules{flags, self, peers};
  auto decision = self.phase == wire::Hello::BLANK ? rules.for_empty_node() : rules.for_node_with_data();
  ENSURE(decision.what != action::adopt_history || !flags.join.empty() || !flags.force_once.empty(),
         "a node is to give up its state without having been asked");
  ENSURE(decision.what != action::restore || self.phase == wire::Hello::BLANK, "a backup is to replace data");
  ENSURE(decision.what != action::force || !self.serves, "a serving node is to be recovered");
  return decision;
}

}  // namespace quorate
