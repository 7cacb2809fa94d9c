// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/quarantine.hpp"

#include "actors/bytes.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

// The row holds the diverged index and the agreed index. It is empty after a repair.
constexpr std::string_view quarantine_key = "q";
constexpr duration snapshot_request_every = std::chrono::seconds{1};

}  // namespace

void quarantine::recover(const journal_view& saved) {
  if (const auto row = saved.get(quarantine_key); row && !row->empty()) {
    byte_reader in{*row};
    diverged_ = log_index{in.little<std::uint64_t>()};
    agreed_ = log_index{in.little<std::uint64_t>()};
    if (!in.ok())
      fatal_storage_error("the quarantine record cannot be read");
  }
}

void quarantine::await_restore(log_index next, log_index lowest, bool dropped) {
  diverged_ = next;
  restore_from_ = lowest;
  dropped_ = dropped;
}

void quarantine::state_dropped(log_index next) {
  ENSURE(!restoring() && (!active() || may_leave()), "a state is dropped that no snapshot can replace");
  was_sound_ = !active();
  await_restore(diverged_.value_or(next), next, true);
  still_votes_ = true;
  agreed_ = {};
}

void quarantine::enter(log_index diverged, log_index agreed, effects& o) {
  diverged_ = diverged;
  o.count("quarantines");
  // The hash chain does not cover a corrupted byte, so it can still agree beyond the divergence.
  agreed_ = std::min(agreed, diverged);
  std::string row;
  put_little(row, diverged.value);
  put_little(row, agreed_.value);
  o.save(std::string{quarantine_key}, std::move(row));
  o.note(severity::error, reason() + " (check for a non-deterministic state machine or a failed disk)");
}

bool quarantine::leave(log_index next, std::optional<log_index> diverged_again, effects& o) {
  restore_from_.reset();
  dropped_ = still_votes_ = false;
  if (std::exchange(was_sound_, false)) {
    diverged_.reset();
    o.note(severity::info, "has a state again at index " + std::to_string(next.value) + ", serving clients");
    return true;
  }
  ++repairs_;
  if (diverged_again) {
    diverged_ = diverged_again;
    o.note(severity::error, reason());
    return false;
  }
  o.note(severity::warning, "state repaired at index " + std::to_string(next.value) +
                                ", serving clients again (diverged at index " +
                                std::to_string(diverged_->value) + ")");
  diverged_.reset();
  o.save(std::string{quarantine_key}, {});
  return true;
}

std::string quarantine::reason() const {
  if (!diverged_)
    return {};
  if (dropped_)
    return "this node dropped its outdated state to make room for a snapshot from a peer: until that is "
           "installed "
           "it serves no clients";
  if (restoring())
    return "this node's state was damaged and is being restored from a peer: until then it neither votes nor "
           "serves clients";
  return "this node's state diverged from the majority at index " + std::to_string(diverged_->value) +
         ": it still votes but no longer serves clients";
}

log_index quarantine::trusted(log_index next) const {
  return active() ? std::min(agreed_, next) : next;
}

std::optional<catch_up> quarantine::request_snapshot(log_index next, const peer_progress& peers,
                                                     time_point now) {
  if (!may_leave() || repairing() || now - requested_at_ < snapshot_request_every)
    return std::nullopt;
  requested_at_ = now;
  auto sound = peers.ahead_of(log_index{restore_from_ ? restore_from_->value - 1 : 0});
  if (sound.empty())
    return std::nullopt;
  const auto until = peers.applied(sound.front());
  auto burdens = peers.burdens(sound, now);
  return catch_up{next, std::move(sound), until, std::move(burdens), true, 0, peers.alive(now)};
}

void quarantine::begin_repair(token transfer, std::shared_ptr<other_state> state,
                              std::unique_ptr<executor> replay, replay_filter may_replay) {
  repair_ = repair{transfer, std::move(state), std::move(replay), {}, std::move(may_replay)};
}

void quarantine::repair::apply(const placed_batch& entry) {
  is_refused = is_refused || (may_replay && !may_replay(*replay, entry.value.body.view()));
  if (!is_refused)
    static_cast<void>(replay->apply(entry.value.body.view(), entry.epoch, entry.at));
}

std::optional<quarantine::repair_result> quarantine::advance_repair(log_index next, const replica_log& log,
                                                                    log_server& server, effects& o) {
  using kind = repair_result::kind;
  if (!repair_ || repair_->reading)
    return std::nullopt;
  auto& replay = *repair_->replay;
  if (still_votes_)
    return end_repair(replay.point().next < *restore_from_ ? kind::abandoned : kind::replayed, o);
  if (restore_from_)
    return end_repair(replay.point().next < *restore_from_ ? kind::abandoned : kind::restored, o);
  // All nodes have the same log, so the local copy can advance a peer's state.
  while (replay.point().next < next && !repair_->is_refused) {
    const auto entries = server.recent(replay.point().next, limits::chunk_bytes_max);
    if (entries.empty())
      break;
    for (const auto& e : entries)
      repair_->apply(e);
  }
  const auto at = replay.point().next;
  if (at >= next)
    return end_repair(kind::replayed, o);
  if (repair_->is_refused)
    return end_repair(kind::abandoned, o);
  const auto answer = server.asked({self_, {}, at}, log, next);
  const auto* rows = std::get_if<log_server::read>(&answer);
  if (rows == nullptr)
    return end_repair(kind::abandoned, o);
  repair_->reading = at;
  o.read(rows->id, rows->from, rows->to, rows->bytes_max);
  return std::nullopt;
}

quarantine::repair_result quarantine::end_repair(repair_result::kind what, effects& o) {
  repair_result result{what, repair_->transfer, repair_->replay->point().next, repair_->replay->access()};
  const auto is_refused = repair_->is_refused;
  repair_.reset();
  if (what == repair_result::kind::abandoned) {
    o.note(severity::info,
           is_refused ? "the repair snapshot is followed by commands that this node may not execute: "
                        "requesting a newer one"
                      : "the log needed for the repair snapshot was truncated: requesting a newer snapshot");
  } else if (what == repair_result::kind::restored) {
    repairs_ = repairs_max;  // no further request before the restart
    o.note(severity::warning,
           "restored the state at index " + std::to_string(result.at.value) + " from a peer");
  }
  return result;
}

bool quarantine::is_repair_read(const log_part& part) const {
  return part.peer == self_ && part.transfer == token{};
}

bool quarantine::replay_read(const log_part& part, log_index next) {
  if (!repair_ || repair_->reading != part.from)
    return false;
  repair_->reading.reset();
  for (const auto& e : part.entries)
    if (repair_->replay->point().next < next)
      repair_->apply(e);
  // If the rows have not been written yet, the next tick reads again.
  return !part.entries.empty();
}

void quarantine::verify() const {
  const auto who = [&] { return "replica " + text(self_) + ": "; };
  ENSURE(active() || !restoring(), who() + "serves clients from a placeholder");
  ENSURE(active() || !repairing(), who() + "repairs a state that is not in quarantine");
  ENSURE(repairs_ <= repairs_max, who() + "has repaired its state more often than allowed");
  if (!repair_)
    return;
  ENSURE(repair_->state && repair_->replay, who() + "has a repair without a snapshot");
  ENSURE(!repair_->reading || *repair_->reading == repair_->replay->point().next,
         who() + "reads the log at another index than its repair needs");
}

}  // namespace quorate
