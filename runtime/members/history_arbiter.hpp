// SPDX-License-Identifier: BSD-3-Clause
// Decides, from the peers' handshakes, which of two histories stops when they meet.
#pragma once

#include "actors/ids.hpp"
#include "runtime/members/lineage.hpp"

#include <map>
#include <set>
#include <string>

namespace quorate {

/// Only the earlier history decides. Its node announces that it has *withstood* the later one
/// once a majority of its voters has been heard since they met. Otherwise it stops. The later history stops on that
/// announcement, unless a person has begun it and other nodes have joined it: then both serve, apart.
/// Invariant: a majority that has been together for `settling_rounds` is never stopped by a later history, and no node is
/// stopped by a later automatic restore or by a fenced node. Until then, however long that takes, a node gives way to a
/// recovery that ran before it.
/// Durability: none. Times are counted from the node's start.
class history_arbiter {
public:
  /// Within this time, two running nodes connect and exchange a hello.
  static constexpr duration settling_time = std::chrono::seconds{5};
  /// The rounds of hellos that a responsive node sends in that time.
  static constexpr unsigned settling_rounds = 10;
  static constexpr std::size_t rivals_max = 64;

  /// `configured` has the fields that come from the config file.
  history_arbiter(disk_id self, wire::NodeStanding configured)
      : self_(self), configured_(std::move(configured)) {}

  /// Takes the newest epoch that the node has executed.
  void set_record(const wire::Epoch& record) { record_ = record; }
  [[nodiscard]] wire::NodeStanding standing(bool fenced, time_point now) const;

  /// Takes a hello that history_guard has accepted.
  void heard(const std::string& name, disk_id peer, const wire::History& theirs, time_point now);
  /// Call it once for each round of hellos that this node sends. A node that is replaying its log sends none.
  void count_round(time_point now);
  /// Takes a hello from another history. Returns why this node must stop, with the remedy, or an empty string.
  [[nodiscard]] std::string meet(const wire::History& ours, const std::string& name,
                                 const wire::History& theirs, time_point now);

  /// Only records the meeting. Returns when the current series of meetings began.
  time_point note_rival(const std::string& name, const wire::History& theirs, time_point now);

  /// Whether the peer of another history has given way to this one. A node that it had stopped just before serves again.
  [[nodiscard]] bool has_yielded(const wire::History& theirs) const {
    return theirs.standing().fenced() && withstood_.contains(history_key(theirs.lineage()));
  }

  /// Whether the peer is part of this history, as of a change that this node has not executed yet.
  [[nodiscard]] bool is_ahead(const wire::History& ours, const wire::History& theirs) const;
  /// Whether a majority of the voters has been heard lately, and not before `since`.
  [[nodiscard]] bool hears_majority(time_point now, time_point since = {}) const;
  /// The count of each voter that runs with this node's pattern of names, by its ID.
  [[nodiscard]] std::map<node_id, std::size_t> node_counts(time_point now) const;
  /// The keys of the other histories that have been met lately, by the node's name.
  [[nodiscard]] std::map<std::string, std::uint64_t> rivals(time_point now) const;
  /// The number of those histories that have a node without a fence, and so may serve.
  [[nodiscard]] std::size_t unfenced_rivals(time_point now) const;

private:
  struct peer_hello {
    wire::NodeStanding standing;
    time_point at;
  };
  struct rival {
    std::uint64_t key = 0;
    time_point first_met{};
    time_point last_met{};
    bool is_fenced = false;
  };

  /// Returns null unless the node has been heard lately, and not before `since`.
  [[nodiscard]] const wire::NodeStanding* running(const wire::Member& node, time_point now,
                                                  time_point since) const;
  void withstand(std::uint64_t key);

  disk_id self_;
  wire::NodeStanding configured_;
  wire::Epoch record_;
  std::map<disk_id, peer_hello> heard_;
  std::map<std::string, rival> rivals_;
  std::set<std::uint64_t> withstood_;
  unsigned rounds_with_majority_ = 0;  ///< at most `settling_rounds`
};

}  // namespace quorate
