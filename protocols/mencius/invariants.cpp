// SPDX-License-Identifier: BSD-3-Clause
// What holds of the roles' states, and of their parts, between two calls.
#include "actors/ensure.hpp"
#include "protocols/mencius/acceptor.hpp"
#include "protocols/mencius/acceptor_rows.hpp"
#include "protocols/mencius/learner.hpp"
#include "protocols/mencius/proposer.hpp"

#include <bit>

namespace quorate::mencius {

// --- proposer
// ----------------------------------------------------------------------------------------------------

void proposer::verify() const {
  const auto who = [&] { return "mencius proposer " + text(self_) + ": "; };
  const auto about = [&](slot s) { return who() + "own slot " + std::to_string(s); };
  own_.verify();
  ENSURE(armed_ || (open_.empty() && handed_.empty()), who() + "waits for others, and no timer will wake it");
  ENSURE(open_.size() <= (was_wide_ ? wide_window : options_.window),
         who() + "has more suggestions open than the window");
  std::uint64_t before = 0;
  for (const auto& [s, x] : open_) {
    ENSURE(own_.was_used(s), about(s) + " was suggested, and is not one that was used in this boot");
    ENSURE(x.since <= s, about(s) + " skips slots behind itself");
    ENSURE(s < high_, about(s) + " is in use, and not below the highest slot in use");
    ENSURE(x.id.node == self_ && x.id.boot == boot_ && before < x.id.number && x.id.number <= batches_,
           about(s) + " has a batch out of order: " + text(x.id));
    before = x.id.number;
    ENSURE(!x.body.empty() && x.commands.empty() == x.handed.has_value(),
           about(s) + " has a batch that is neither our own nor another member's");
  }
  for (const auto& [l, r] : revocations_) {
    const auto which = [&, l = l] { return who() + "the revocation of lane " + std::to_string(l); };
    ENSURE(l == r.range().which && r.range().from < r.range().to,
           which() + " is of nothing, or of another lane");
    ENSURE(r.at().node == self_ && r.at().round < std::min(next_round_, rounds_),
           which() + " has a ballot that is not below the saved ceiling: " + text(r.at()));
    ENSURE(!r.done(), which() + " is over, and was not let go");
  }
  ENSURE(handed_.size() <= handed_max, who() + "has more batches with another member than it may have");
  for (const auto& [number, h] : handed_)
    ENSURE(number <= hand_offs_ && !h.commands.empty(),
           who() + "hand-off " + std::to_string(number) + " is empty, or was never sent");
  for (const auto& [member, known] : taken_)
    ENSURE(known.numbers.size() <= taken_max, who() + "remembers too many hand-offs of " + text(member));
}

// --- acceptor
// ----------------------------------------------------------------------------------------------------

void acceptor::verify() const {
  const auto who = [&] { return "mencius acceptor " + text(self_) + ": "; };
  const auto about = [&](slot s) { return who() + "slot " + std::to_string(s); };
  ENSURE(votes_.empty() || votes_.begin()->first >= floor_,
         about(votes_.begin()->first) + " lies below the floor, and is not forgotten");
  ENSURE(voted_ >= floor_ && (votes_.empty() || votes_.rbegin()->first < voted_) &&
             voted_ <= std::max(high_, floor_),
         who() + "a slot with a vote is above those that others are told of");
  for (const auto& [s, v] : votes_) {
    if (v.at == ballot{})
      continue;
    const auto* promised = by_lane_[lanes_.of(s)].promises.find(lanes_.position(s));
    ENSURE(promised != nullptr && *promised >= v.at,
           about(s) + " has a vote above its promise: " + text(v.at));
  }
  for (lane l = 0; l < lanes_.size(); ++l)
    verify_ranges(l);
  std::size_t bytes = 0;
  for (const auto& [s, body] : bodies_) {
    ENSURE(votes_.contains(s), about(s) + " has the bytes of a batch that was not voted for here");
    bytes += body.size();
  }
  ENSURE(bytes == body_bytes_ && bytes <= limits_.recent_bytes_max,
         who() + "counts " + std::to_string(body_bytes_) + " bytes of batches, has " + std::to_string(bytes) +
             ", and may have " + std::to_string(limits_.recent_bytes_max));
  auto untold = durable_;
  for (const auto& l : listeners_) {
    ENSURE(l.told <= durable_, who() + "has told a vote that is not durable");
    ENSURE(!l.due, who() + "has not told a vote that was due");
    untold = std::min(untold, l.told);
  }
  ENSURE(log_begin_ == untold && durable_ - untold <= riding_max,
         who() + "has forgotten a vote that somebody was not told, or keeps more than go along");
  const auto end = log_begin_ + log_.size();
  ENSURE(durable_ <= end && (durable_ == end || waiting_),
         who() + "waits for no save, and has votes that are not durable");
}

void acceptor::verify_ranges(lane l) const {
  const auto& here = by_lane_[l];
  here.promises.verify();
  here.noops.verify();
  // What lies below the floor may be cut away in other pieces.
  const auto floor = lanes_.positions_below(l, floor_);
  for (auto vote = here.noops.first_behind(floor); vote != here.noops.end(); ++vote)
    for (auto at = std::max(floor, vote->first); at < vote->second.end;) {
      const auto promise = here.promises.first_behind(at);
      ENSURE(promise != here.promises.end() && promise->first <= at &&
                 promise->second.value >= vote->second.value,
             "mencius acceptor " + text(self_) + ": slot " + std::to_string(lanes_.slot_at(l, at)) +
                 " has a vote for a no-op above its promise: " + text(vote->second.value));
      at = promise->second.end;
    }
}

// --- learner
// -----------------------------------------------------------------------------------------------------

void ledger::verify() const {
  const auto about = [](slot s) { return "mencius learner: slot " + std::to_string(s); };
  const auto decided_below = *std::min_element(fronts_.begin(), fronts_.end());
  const auto first = chosen_.empty() ? decided_below : chosen_.begin()->first;
  ENSURE(next_ == std::min(decided_below, first),
         about(next_) + " is next, and decided, or not all before it are");
  ENSURE(first >= decided_below || chosen_.begin()->second.body.empty(),
         about(first) + " is next, and is not delivered");
  for (lane l = 0; l < lanes_.size(); ++l) {
    noops_[l].verify();
    ENSURE(noops_[l].empty() || noops_[l].begin()->first >= lanes_.positions_below(l, next_),
           about(lanes_.slot_at(l, noops_[l].begin()->first)) +
               " was delivered, and is still counted as a no-op");
    ENSURE(fronts_[l] == undecided_from(l, lanes_.at_or_above(l, next_)),
           about(fronts_[l]) + " passes for the first one of lane " + std::to_string(l) +
               " that is not decided");
  }
  std::size_t bytes = 0;
  std::size_t with_bytes = 0;
  for (const auto& [s, b] : chosen_) {
    ENSURE(noops_[lanes_.of(s)].find(lanes_.position(s)) == nullptr,
           about(s) + " holds both a batch and a no-op");
    bytes += b.body.size();
    with_bytes += b.body.empty() ? 0 : 1;
  }
  ENSURE(bytes == waiting_bytes_ && (bytes <= limits_.waiting_bytes_max || with_bytes == 1),
         "mencius learner: counts " + std::to_string(waiting_bytes_) + " bytes of batches that wait, has " +
             std::to_string(bytes) + ", and may have " + std::to_string(limits_.waiting_bytes_max));
  bytes = 0;
  auto end = past_from_;
  for (const auto& b : past_) {
    ENSURE(b.after == end && b.after <= b.at, about(b.at) + " does not follow what was delivered before it");
    end = b.at + 1;
    bytes += b.value.body.size();
  }
  ENSURE(end <= next_, about(end - 1) + " is remembered, and was not delivered");
  ENSURE(bytes == past_bytes_, "mencius learner: counts " + std::to_string(past_bytes_) +
                                   " bytes of batches that were delivered, has " + std::to_string(bytes));
}

void tallies::verify(const ledger& known) const {
  const auto about = [](slot s) { return "mencius learner: slot " + std::to_string(s); };
  ENSURE(slots_.size() <= limits_.slots_max, "mencius learner: counts votes in more slots than it may");
  ENSURE(slots_.empty() || slots_.begin()->first >= known.next(),
         about(slots_.begin()->first) + " was delivered, and its votes are still counted");
  for (const auto& [s, p] : slots_)
    for (const auto& [at, t] : p.by_ballot)
      ENSURE(!quorum_.reached(t.voters.size()) || known.decided(s),
             about(s) + " has a majority of votes at " + text(at) + ", and is not chosen");
  for (lane l = 0; l < lanes_.size(); ++l)
    for (const auto& [at, ranges] : noops_[l]) {
      ranges.verify();
      for (const auto& [begin, r] : ranges) {
        // A range is counted as it was heard, also below the next slot, where all is over and the ledger has
        // no no-ops. Such counts go when that slot is over, too.
        const auto from = std::max(begin, lanes_.positions_below(l, known.next()));
        ENSURE(!quorum_.reached(static_cast<std::size_t>(std::popcount(r.value))) ||
                   known.noops(l).gap_from(from) >= r.end,
               about(lanes_.slot_at(l, from)) + " has a majority of votes for a no-op at " + text(at) +
                   ", and is not decided");
      }
    }
}

void learner::verify() const {
  const auto who = [&] { return "mencius learner " + text(self_) + ": "; };
  ledger_.verify();
  tallies_.verify(ledger_);
  std::size_t bytes = 0;
  for (const auto& [s, body] : bodies_) {
    ENSURE(!ledger_.chosen().contains(s),
           who() + "the bytes for slot " + std::to_string(s) + " wait beside it");
    bytes += body.bytes.size();
  }
  ENSURE(bytes == body_bytes_ && (bytes <= limits_.bodies_bytes_max || bodies_.size() == 1),
         who() + "counts " + std::to_string(body_bytes_) + " bytes of batches that are not chosen, has " +
             std::to_string(bytes) + ", and may have " + std::to_string(limits_.bodies_bytes_max));
  for (lane l = 0; l < lanes_.size(); ++l) {
    ENSURE(claims_[l].upto() == 0 || (claims_[l].lane() == l && claims_[l].from() < claims_[l].upto()),
           who() + "passes on a claim of nothing, or of another lane than " + std::to_string(l));
    ENSURE(long_batches_[l].before <= long_batches_[l].end,
           who() + "the long batches of lane " + std::to_string(l) + " came in another order");
  }
  ENSURE(tidings_due_ || !tidings_.next_due({}),
         who() + "has not told the others what is settled, and no timer will wake it");
  ENSURE(armed_ || (!held_up() && barriers_.empty()),
         who() + "waits for slot " + std::to_string(ledger_.next()) + ", and no timer will wake it");
  barriers_.verify(ledger_.next());
}

}  // namespace quorate::mencius
