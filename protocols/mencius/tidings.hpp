// SPDX-License-Identifier: BSD-3-Clause
// What an owner still has to tell the others.
#pragma once

#include "protocols/mencius/lanes.hpp"

#include <deque>
#include <optional>
#include <span>
#include <vector>

namespace quorate::mencius {

/// An own slot that holds its batch: true for ever, since a majority has it on disk.
struct settled_slot {
  slot at = 0;
  slot since = 0;  ///< the owner has skipped its slots from here to it
  batch_id id{};
};

/// Gathers what the other members are to be told, own slots and claims, and says when: own slots at once to members
/// whose batches may wait for them; both at once to members that read; everything to everybody after `idle_every` at the latest. Nobody is
/// told twice within `busy_every`, and what is told takes everything along.
/// A vote carries its acceptor's earlier votes. So a member is not told of a slot at all if the majority that chose it votes for a
/// batch of that member afterwards. Only latency depends on this: a learner asks for what it lacks.
/// Deviation: in the paper every acceptor tells everybody; here the owner does, and a batch costs so many messages as there are members,
/// not as many as their square.
class tidings {
public:
  static constexpr duration busy_every = std::chrono::milliseconds{1};
  /// For so long after the last sign that it does, a member counts as one that orders commands, or that reads; where rounds are long, for two of
  /// them.
  static constexpr duration busy_for = std::chrono::milliseconds{10};
  /// Who was told nothing of so many learns of those before them by asking.
  static constexpr std::size_t kept_max = 1'024;

  tidings(std::size_t lanes, lane self, duration idle_every)
      : self_(self), idle_every_(idle_every), by_lane_(lanes), voted_(lanes * lanes) {}

  void pace(duration round) { busy_for_ = std::max(busy_for, 2 * round); }
  void add(const settled_slot& one, time_point now) {
    wait_from(now);
    settled_at_ = now;
    list_.push_back(one);
    if (list_.size() > kept_max) {
      list_.pop_front();
      ++begin_;
    }
    for (auto& p : by_lane_)
      skip_known(p);
  }
  /// A claim that is newer than the one before it was heard of in this lane. Where its owner has told it to nobody else, the others need it
  /// to deliver what is settled here.
  void claimed(lane l, bool to_us_alone, time_point now) {
    if (to_us_alone && now - settled_at_ < busy_for_) {
      wait_from(now);
      needed_claims_ = claims_ + 1;
    }
    by_lane_[l].claim = ++claims_;
  }
  /// The member `voter` has voted in slot `s` of lane `l`. Call it in the order of each voter's votes.
  void voted(lane voter, lane l, slot s) {
    const auto highest = std::span{voted_}.subspan(voter * by_lane_.size(), by_lane_.size());
    highest[l] = std::max(highest[l], s);
    for (lane other = 0; l == self_ && other < by_lane_.size(); ++other)
      if (highest[other] > s)
        by_lane_[other].awaits_below = std::max(by_lane_[other].awaits_below, s + 1);
  }
  /// This member has suggested in slot `s`. The votes for it bring all members' claims.
  void suggested(lane l, slot s) {
    auto& p = by_lane_[l];
    p.suggested = std::max(p.suggested, s);
    p.fetched_claims = claims_;
    skip_known(p);
  }
  /// This member has ordered commands just now, and is to hear of all own slots at once.
  void orders(lane l, time_point now) { by_lane_[l].orders_until = now + busy_for_; }
  /// This member reads.
  void reads(lane l, time_point now) { by_lane_[l].reads_until = now + busy_for_; }
  /// All members are to be told at once, as if they were reading.
  void tell_all(time_point now) {
    for (auto& p : by_lane_)
      p.reads_until = std::max(p.reads_until, now + 2 * busy_every);
  }

  /// When somebody is to be told something; nothing: all is told.
  [[nodiscard]] std::optional<time_point> next_due(time_point now) const {
    std::optional<time_point> out;
    for (lane l = 0; l < by_lane_.size(); ++l)
      if (const auto due = due_of(l, now); due && (!out || *due < *out))
        out = due;
    return out;
  }

  /// The same for all of `to`.
  struct telling {
    std::vector<lane> to;
    std::uint64_t from = 0;  ///< see `each`
    std::vector<lane> claims;
  };
  /// Who is to be told what now. It counts as told.
  [[nodiscard]] std::vector<telling> take_due(time_point now) {
    std::vector<telling> out;
    for (lane l = 0; l < by_lane_.size(); ++l) {
      const auto due = due_of(l, now);
      if (!due || *due > now)
        continue;
      auto& p = by_lane_[l];
      const auto from = std::max(p.told, begin_);
      auto same = std::find_if(out.begin(), out.end(), [&](const telling& t) { return t.from == from; });
      if (same == out.end())
        same = out.insert(out.end(), {{}, from, {}});
      same->to.push_back(l);
      for (lane c = 0; c < by_lane_.size(); ++c)
        if (by_lane_[c].claim > p.told_claims &&
            std::find(same->claims.begin(), same->claims.end(), c) == same->claims.end())
          same->claims.push_back(c);
      p.told = end();
      p.told_claims = claims_;
      p.told_at = now;
    }
    return out;
  }
  /// When the newest own slot was settled.
  [[nodiscard]] time_point settled_at() const { return settled_at_; }
  /// Calls `f` with all from this one on. \pre it is `telling::from`
  template <class F>
  void each(std::uint64_t from, F f) const {
    for (auto i = from - begin_; i < list_.size(); ++i)
      f(list_[i]);
  }

private:
  struct peer {
    std::uint64_t told = 0;
    std::uint64_t told_claims = 0;
    std::uint64_t claim = 0;           ///< when the newest claim of its lane was heard of, as a number
    std::uint64_t fetched_claims = 0;  ///< that it gets with the votes for its last suggestion
    slot suggested = 0;
    slot awaits_below = 0;  ///< a batch of it has overtaken own ones below this slot
    time_point told_at{};
    time_point waits_from{};  ///< where something waits: since when the first of it does
    time_point orders_until{};
    time_point reads_until{};

    [[nodiscard]] bool knows(std::uint64_t slots, std::uint64_t claims) const {
      return told == slots && std::max(told_claims, fetched_claims) >= claims;
    }
  };

  /// The slot of the first entry that the member does not know. \pre there is one
  [[nodiscard]] slot first_untold(const peer& p) const { return list_[std::max(p.told, begin_) - begin_].at; }

  void skip_known(peer& p) const {
    while (p.told != end() && first_untold(p) >= p.awaits_below && first_untold(p) < p.suggested)
      p.told = std::max(p.told, begin_) + 1;
  }

  void wait_from(time_point now) {
    for (auto& p : by_lane_)
      if (p.knows(end(), needed_claims_))
        p.waits_from = now;
  }

  [[nodiscard]] std::uint64_t end() const { return begin_ + list_.size(); }
  [[nodiscard]] std::optional<time_point> due_of(lane l, time_point now) const {
    const auto& p = by_lane_[l];
    if (l == self_ || p.knows(end(), needed_claims_))
      return std::nullopt;
    const auto at_once = now < p.reads_until ||
                         (p.told != end() && (now < p.orders_until || first_untold(p) < p.awaits_below));
    return at_once ? std::max(p.waits_from, p.told_at + busy_every) : p.waits_from + idle_every_;
  }

  lane self_;
  duration idle_every_;
  duration busy_for_ = busy_for;
  std::deque<settled_slot> list_;
  std::uint64_t begin_ = 0;  ///< how many came before the first in the list
  std::uint64_t claims_ = 0;
  std::uint64_t needed_claims_ = 0;  ///< up to here
  time_point settled_at_{-busy_for};
  std::vector<peer> by_lane_;
  std::vector<slot> voted_;  ///< the highest slot, by voter and lane
};

}  // namespace quorate::mencius
