// SPDX-License-Identifier: BSD-3-Clause
// Decides when a transfer repeats its request, and when it turns to another peer.
#include "actors/rare.hpp"
#include "sync/exchange.hpp"

#include <algorithm>

namespace quorate::sync {

namespace {

constexpr int behind_batches_max = 10;  // so many times the silence after which is asked again
/// The longest wait for a peer whose snapshot is being copied, unless peers have responded even later.
constexpr duration view_silence_max = std::chrono::minutes{1};
/// Only the source of a snapshot holds the log that follows it, so it may be silent for this many intervals.
constexpr int holder_silences_max = 30;
constexpr std::uint32_t late_max = 12;
/// A replica that is stuck reports the live nodes about once a second.
constexpr duration alive_valid_for = std::chrono::seconds{3};

}  // namespace

duration exchange::patience(node_id peer) const {
  constexpr int chunks = 4;
  return std::max({setup_.again, chunks * setup_.account->transfer_in_background(peer),
                   chunks * setup_.account->round_trip(peer)});
}

/// A slow peer cannot be told from a lost one by its silence. Leaving it costs a pass over the state, so the replica's knowledge
/// of the peer decides, and the time that was invested.
duration exchange::silence_max(const transfer& t, time_point now) const {
  const auto peer = t.peers[t.peer];
  const auto known = alive_ && now - alive_at_ < alive_valid_for;
  const auto alive = known && std::ranges::find(*alive_, peer) != alive_->end();
  const auto learned = t.late == 0 || (known && !alive) ? duration{0} : patience(peer) * (2 << t.late);
  if (t.question == 0)
    return t.installed && alive ? std::max(learned, holder_silences_max * setup_.again) : learned;
  const auto invested = t.silent_since - t.snapshot->offered_at;
  return std::max(learned, alive ? view_silence_max : std::min(invested / 4, view_silence_max));
}

void exchange::count_if_late(std::uint64_t id, out& o) {
  if (!getting_ || id <= getting_->late_id.value || id > getting_->given_up_id.value)
    return;
  rare(o, "sync: has given up a peer that answers after all");
  getting_->late_id = getting_->given_up_id;
  getting_->late = std::min(getting_->late + 1, late_max);
}

void exchange::mind_silence(out& o) {
  // While our own replica is at work it is not the peer who is silent.
  if (!getting_ || getting_->with_replica > 0 || throttled(o) || setup_.disk().is_congested)
    return;
  auto& t = *getting_;
  if (t.replaying || (t.copy && t.copy->comparing()) || (t.snapshot && t.snapshot->retry_at))
    return;
  const auto peer = t.peers[t.peer];
  // A slow peer has to work through all repetitions.
  constexpr std::uint32_t backoffs_max = 3;
  const auto backoffs = std::min(std::max(t.silences, 1U) - 1, backoffs_max);
  if (o.now() - t.heard < patience(peer) * (1 << backoffs))
    return;
  // Nor is who has sent us everything.
  const auto has_all = t.follow && t.question == 0 && t.end > log_index{} && t.applied >= t.end;
  if (has_all && !(again_ && again_->until > t.applied))
    return;
  // Nor where a chunk is longer on its way.
  if (setup_.account->arriving_in_background(peer)) {
    t.heard = o.now();
    return;
  }
  // Nor where it waits behind batches for the same link.
  if (setup_.account->arriving(peer) && o.now() - t.heard < setup_.again * behind_batches_max)
    return;
  // At least once of the same peer, since only an answer may be lost; then of the next one.
  if (++t.silences == 1)
    t.silent_since = t.heard;
  if (t.silences > 1 && o.now() - t.silent_since >= silence_max(t, o.now())) {
    rare(o, "sync: gives up a peer that is silent");
    t.given_up_id = t.id;
    // A peer whose journal is slow drops the result of a read when the next token arrives, so it never responds late.
    if (t.question == 0 && t.given_up >= t.peers.size() && alive_ && o.now() - alive_at_ < alive_valid_for &&
        std::ranges::count(*alive_, peer) > 0)
      t.late = std::min(t.late + 1, late_max);
    silent_ = peer;
    give_up_peer(t);
    begin_anew(t);
  } else if (t.part > 0) {
    rare(o, "sync: asks for the rest of an answer");
  }
  ask(o);
}

/// Every other time one of those that have been heard to be ahead since: all that this transfer began with may be gone for good.
void exchange::give_up_peer(transfer& t) const {
  t.silences = 0;
  const auto turn = t.given_up++;
  if (turn % 2 == 1 || !again_ || again_->ahead.empty()) {
    t.peer = (t.peer + 1) % t.peers.size();
    return;
  }
  const auto next = again_->ahead[turn / 2 % again_->ahead.size()];
  const auto known = std::ranges::find(t.peers, next);
  t.peer = static_cast<std::size_t>(known - t.peers.begin());
  if (known == t.peers.end())
    t.peers.push_back(next);
}

}  // namespace quorate::sync
