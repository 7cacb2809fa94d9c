// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/log_pause.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/link_account.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/replica/copy_space.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

void log_pause::on(const std::optional<disk_space>& space, bool holds_shards) {
  space_ = space;
  holds_shards_ = holds_shards;
  decide();
}

void log_pause::on(const connectivity& peers) {
  const auto has_more_room = [&](const wire::Member& member) {
    const auto peer = peers.peers.find(node_id{member.id()});
    return peer != peers.peers.end() && (peer->second.reachable || peers.awaits_members) &&
           peer->second.disk < std::max(peers.disk, disk_level::full);
  };
  is_needed_ = votes_in_ &&
               2 * std::ranges::count_if(votes_in_->members(), has_more_room) <= votes_in_->members_size();
  decide();
}

void log_pause::on(const replica_stats& replica, log_index flushed) {
  constexpr std::uint64_t negligible_batches = 8;
  votes_in_ = replica.member ? replica.epoch : nullptr;
  std::uint64_t newest = 0;  // stays 0 until a peer has reported
  for (const auto& [node, next] : replica.others)
    newest = std::max(newest, next);
  if (newest > 0 || replica.next == 0 || (votes_in_ && votes_in_->members_size() == 1))
    is_behind_ = (is_behind_ || paused_) && newest > replica.next + negligible_batches;
  track_flushes(replica, flushed);
  decide();
}

void log_pause::on(const admitted& message) {
  // A message cannot cause its own refusal by sync, however large it is.
  const auto counted = paused_ ? 0 : message.bytes;
  decide();
  arriving_bytes_ += counted;
}

void log_pause::track_flushes(const replica_stats& replica, log_index flushed) {
  // A memtable that stays longer is small; see flush_schedule.
  constexpr std::size_t reports_max = std::chrono::seconds{15} / node_timings{}.applied_every;
  while (!unflushed_.empty() &&
         (unflushed_.front().end <= flushed.value || unflushed_.size() >= reports_max)) {
    unflushed_bytes_ -= unflushed_.front().bytes;
    unflushed_.pop_front();
  }
  ENSURE(!unflushed_.empty() || unflushed_bytes_ == 0, "log pause: flushed bytes are still counted");
  unflushed_.push_back({replica.next + replica.backlog, arriving_bytes_});
  unflushed_bytes_ += std::exchange(arriving_bytes_, 0);
}

std::uint64_t log_pause::floor() const {
  const auto bytes =
      (copy_space::floor_of(*space_, false) + space_->headroom / 8) / (is_needed_ || holds_shards_ ? 2 : 1);
  return paused_ ? bytes + bytes / 8 : bytes;
}

std::uint64_t log_pause::free_bytes() const {
  return std::min(space_->free, space_->journal_free);
}

void log_pause::decide() {
  // An arriving batch is written twice: to the journal and to the store.
  const auto unwritten = 2 * arriving_bytes_ + unflushed_bytes_;
  paused_ =
      space_ && (is_behind_ || !is_needed_) && free_bytes() < std::max(floor(), floor() / 2 + unwritten);
}

bool log_pause::keeps_from_protocol(std::size_t bytes) const {
  // A learner fetches 64 batches, for the journal, its compaction and the store.
  constexpr std::uint64_t burst_bytes = std::uint64_t{3} * 64 * limits::batch_bytes_max;
  return paused_ ||
         (space_ && is_behind_ && bytes > link_account::short_bytes_max && free_bytes() < burst_bytes);
}

std::optional<std::uint64_t> log_pause::snapshot_bytes_max() const {
  if (!paused_)
    return std::nullopt;
  // No state frees a separate disk of the journal, which is the fuller one if the state's has room.
  const auto usable = space_->free < floor() ? space_->free + space_->state + space_->staged : 0;
  return usable - std::min(usable, floor());
}

}  // namespace quorate
