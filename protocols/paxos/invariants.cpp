// SPDX-License-Identifier: BSD-3-Clause
// What holds of the roles' states between two calls.
#include "actors/ensure.hpp"
#include "protocols/paxos/acceptor.hpp"
#include "protocols/paxos/learner.hpp"
#include "protocols/paxos/proposer.hpp"

#include <set>

namespace quorate::paxos {

// --- proposer
// ----------------------------------------------------------------------------------------------------

void proposer::verify() const {
  const auto who = [&](slot s) { return "paxos proposer " + text(self_) + ": slot " + std::to_string(s); };
  queue_.verify();
  ENSURE((attempts_.empty() && delegation_.idle()) || armed_,
         "paxos proposer " + text(self_) + ": is at work, and no timer will wake it");
  std::size_t open = 0;
  std::set<std::uint64_t> rounds;
  for (const auto& [s, a] : attempts_) {
    open += a.takeover ? 0 : 1;
    ENSURE(a.at.node == self_ && a.at.round < std::min(next_round_, ceiling_),
           who(s) + " has a ballot that is not below the saved ceiling: " + text(a.at));
    ENSURE(rounds.insert(a.at.round).second, who(s) + " has a ballot that another slot has: " + text(a.at));
    ENSURE(s < next_free_, who(s) + " is in use, and passes for a free one");
    ENSURE(!a.retry_at || a.stays(), who(s) + " is to be tried again although it is nobody's");
    ENSURE(a.own.has_value() != a.commands.empty(),
           who(s) + " has a batch without commands, or commands without one");
    ENSURE(!a.own || (a.own->id.node == self_ && a.own->id.boot == boot_ && a.own->id.number <= batches_),
           who(s) + " has a batch of a number that was never given: " + text(a.own->id));
    const auto promised = quorum_.reached(a.promises.size());
    if (a.now == phase::preparing) {
      ENSURE(!promised, who(s) + " has a majority of promises, and proposes nothing");
      continue;
    }
    ENSURE(promised, who(s) + " proposes without a majority of promises");
    ENSURE(a.proposed.complete(), who(s) + " proposes a batch that it does not have");
    // The highest vote among the promises goes first: it may be chosen.
    ENSURE(!a.best || a.proposed.id == a.best->what.id, who(s) + " does not propose what was voted for");
    ENSURE(a.best || !a.own || a.proposed.id == a.own->id, who(s) + " does not propose its own batch");
  }
  ENSURE(open <= options_.window, "paxos proposer " + text(self_) + ": has more slots open than the window");
}

// --- acceptor
// ----------------------------------------------------------------------------------------------------

void acceptor::verify() const {
  const auto who = [&](slot s) { return "paxos acceptor " + text(self_) + ": slot " + std::to_string(s); };
  ENSURE(slots_.empty() || slots_.begin()->first > floor_,
         who(slots_.begin()->first) + " is not above the floor, and not forgotten");
  ENSURE(highest_used_ >= floor_ && (slots_.empty() || highest_used_ >= slots_.rbegin()->first),
         "paxos acceptor " + text(self_) + ": a slot above the highest one in use is in use");
  for (const auto& [s, r] : slots_) {
    if (!r.voted)
      continue;
    ENSURE(r.promised >= r.voted->at,
           who(s) + " has a vote at " + text(r.voted->at) + ", above its promise of " + text(r.promised));
    ENSURE(s <= highest_voted_, who(s) + " has a vote, above the highest one that barriers are told of");
  }
  std::size_t bytes = 0;
  for (const auto& [s, body] : bodies_) {
    const auto r = slots_.find(s);
    ENSURE(r != slots_.end() && r->second.voted && !r->second.voted->noop,
           who(s) + " has the bytes of a batch that nobody voted for here");
    bytes += body.size();
  }
  ENSURE(bytes == body_bytes_ && bytes <= limits_.recent_bytes_max,
         "paxos acceptor " + text(self_) + ": counts " + std::to_string(body_bytes_) +
             " bytes of batches, has " + std::to_string(bytes) + ", and may have " +
             std::to_string(limits_.recent_bytes_max));
}

// --- learner
// -----------------------------------------------------------------------------------------------------

void learner::verify() const {
  const auto who = [&](slot s) { return "paxos learner " + text(self_) + ": slot " + std::to_string(s); };
  ENSURE(slots_.empty() || slots_.begin()->first >= next_,
         who(slots_.begin()->first) + " was delivered, and its votes are still counted");
  ENSURE(slots_.empty() || slots_.rbegin()->first <= highest_,
         who(highest_) + " passes for the highest one in use");
  std::size_t bytes = 0;
  for (const auto& [s, p] : slots_) {
    for (const auto& [id, body] : p.bodies)
      bytes += body.size();
    if (p.chosen_at) {
      ENSURE(quorum_.reached(p.chosen.voters.size()), who(s) + " is chosen without a majority of votes");
      ENSURE(p.tallies.empty(), who(s) + " is chosen, and votes are still counted");
      ENSURE(p.bodies.empty() || (p.bodies.size() == 1 && p.bodies.begin()->first == p.chosen.id),
             who(s) + " is chosen, and has the bytes of another batch");
      ENSURE(s != next_ || (!p.chosen.noop && p.bodies.empty()),
             who(s) + " is next, is chosen, and is not delivered");
      continue;
    }
    ENSURE(p.tallies.size() <= limits_.ballots_max,
           who(s) + " has votes at more ballots than may be counted");
    for (const auto& [at, t] : p.tallies)
      ENSURE(t.voters.size() > 0 && !quorum_.reached(t.voters.size()),
             who(s) + " has a majority of votes at " + text(at) + ", and is not chosen");
  }
  ENSURE(bytes == body_bytes_, "paxos learner " + text(self_) + ": counts " + std::to_string(body_bytes_) +
                                   " bytes of batches, has " + std::to_string(bytes));
  ENSURE(armed_ || (!held_up() && barriers_.empty()), "paxos learner " + text(self_) + ": waits for slot " +
                                                          std::to_string(next_) +
                                                          ", and no timer will wake it");
  barriers_.verify(next_);
}

}  // namespace quorate::paxos
