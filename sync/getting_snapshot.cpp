// SPDX-License-Identifier: BSD-3-Clause
// The receiver of a snapshot: stages it, waits for disk space, spools the log and reports the progress.
#include "actors/crc32c.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "sync/exchange.hpp"

#include <algorithm>
#include <bit>

namespace quorate::sync {

namespace {

constexpr duration space_first_retry = std::chrono::seconds{1};
constexpr duration space_retry_every = std::chrono::seconds{5};
constexpr duration space_warning_every = std::chrono::minutes{1};
/// Staged rows survive a restart once they are settled. Each time makes a file, so the steps grow.
constexpr duration staged_saved_every = std::chrono::seconds{2};
constexpr std::uint64_t staged_step_bytes_min = 1u << 20;
constexpr std::uint64_t staged_step_share = 16;
/// Files resume only from the same source, and rows from any. So a transfer that is interrupted more often turns to rows.
constexpr std::uint32_t file_copy_restarts_max = 1;

}  // namespace

/// The peer's log has been cut, and it holds a frozen state for us.
void exchange::state_offered(const wire::SnapshotPart& msg, out& o) {
  auto& t = *getting_;
  // Said twice, or long ago.
  if (msg.view() <= t.view)
    return;
  if (msg.at() <= t.applied.value && !t.whole) {
    finish(o);
    return;
  }
  if (!t.snapshot && !t.whole && msg.disk_bytes() > setup_.disk().snapshot_bytes_max.value_or(UINT64_MAX))
    return postpone(o);
  t.at = log_index{msg.at()};
  t.view = msg.view();
  t.heard = o.now();
  t.silences = 0;
  if (!t.snapshot) {
    t.snapshot.emplace(o.now());
    t.snapshot->in_doubt = t.installed;
  }
  auto& snapshot = *t.snapshot;
  const auto same_rows = msg.history() != 0 && msg.history() == snapshot.offer.history();
  snapshot.offer = msg;
  snapshot.offered_at = o.now();
  if (!t.copy) {
    if (!t.begun)
      request_staging(o);
    return;
  }
  rare(o, "sync: goes on with the state of another node, or of another place");
  count_restart("the snapshot transfer was interrupted, and continues with a snapshot from " +
                    name_of(t.peers[t.peer], setup_.members, observers_) + " at index " +
                    std::to_string(t.at.value),
                o);
  begin_view(same_rows, o);
}

void exchange::count_restart(const std::string& what, out& o) {
  const auto count = ++getting_->restarts;
  // In a long series, only the 1st, 2nd, 4th, 8th and so on are logged after the first few.
  constexpr std::uint32_t all_logged_max = 8;
  if (count <= all_logged_max || std::has_single_bit(count))
    o.note(count > 1 || getting_->installed ? severity::warning : severity::info,
           "catch-up restart " + std::to_string(count) + ": " + what);
}

void exchange::request_staging(out& o) {
  auto& t = *getting_;
  t.begun = true;
  t.snapshot->retry_at.reset();
  ++t.with_replica;
  o.send(setup_.self, begin_other{t.id, t.at, t.snapshot->offer.disk_bytes(), t.snapshot->ran_out});
}

void exchange::on(node_id, const other_begun& msg, out& o) {
  // The hash's view would keep the erased rows on disk.
  if (msg.state_dropped)
    hashing_.reset();
  if (!getting_ || getting_->id != msg.transfer || !getting_->begun || getting_->copy)
    return;
  auto& t = *getting_;
  auto& snapshot = *t.snapshot;
  t.with_replica -= std::min(t.with_replica, 1U);
  t.whole = t.whole || msg.state_dropped;
  if (std::exchange(snapshot.in_doubt, false)) {
    if (msg.next > t.applied && !t.whole) {
      // The protocol has advanced the replica past the requested index, and the peer has truncated its log accordingly.
      tell_peer_of_view(true, o);
      forget_snapshot(o);
      begin_anew(t);
      t.applied = msg.next;
      ask(o);
      return;
    }
    count_restart("the log has moved past the last snapshot, so another one is needed. If this repeats, "
                  "raise cluster.limits.log-bytes and log-entries, or free disk space",
                  o);
  }
  snapshot.staged = msg.other;
  t.may_spool = msg.may_spool;
  snapshot.progress.state_dropped = msg.state_dropped;
  snapshot.progress.missing_bytes = msg.missing_bytes;
  snapshot.progress.obstacle = msg.obstacle;
  if (msg.missing_bytes > 0) {
    wait_for_space(msg, o);
    return;
  }
  if (msg.keep)
    o.note(severity::warning, msg.keep());
  t.copy = std::make_shared<state_copy>(msg.other, msg.own, msg.files);
  begin_view(false, o);
}

void exchange::wait_for_space(const other_begun& msg, out& o) {
  auto& t = *getting_;
  auto& snapshot = *t.snapshot;
  t.begun = false;
  snapshot.retry_at = o.now();
  if (msg.obstacle.empty())
    return;  // space is being freed, so the peer's view is worth keeping
  tell_peer_of_view(true, o);
  spool_.discard(o);
  begin_anew(t);
  if (msg.next > t.applied && !t.whole) {
    // The protocol has advanced the replica, so the log may be enough now.
    t.applied = msg.next;
    snapshot.progress = {};
    snapshot.retry_at.reset();
    ask(o);
    return;
  }
  snapshot.retry_at = o.now() + (snapshot.warned_at ? space_retry_every : space_first_retry);
  if (snapshot.warned_at && o.now() - *snapshot.warned_at < space_warning_every)
    return;
  snapshot.warned_at = o.now();
  o.note(severity::warning, "cannot catch up: " + msg.obstacle);
}

void exchange::begin_view(bool same_rows, out& o) {
  auto& t = *getting_;
  auto& snapshot = *t.snapshot;
  same_rows = same_rows && t.copy->files() == nullptr;
  t.copy->choose_files(t.restarts <= file_copy_restarts_max ? snapshot.offer.files() : std::string{});
  if (!same_rows)
    snapshot.meter.begin_view(t.copy->files() != nullptr ? snapshot.offer.disk_bytes()
                                                         : snapshot.offer.row_bytes());
  if (!staging_succeeded(t.copy->begin_pass(same_rows), o))
    return;
  ask_about_state(o);
  if (!t.may_spool)
    return;
  spool_.begin(t.at, t.peers[t.peer], o);
  o.set_timer(spool_due, setup_.again);
}

void exchange::poll_spool(out& o) {
  if (getting_ && std::exchange(getting_->rereads, false) && getting_->replaying) {
    getting_->replaying.reset();
    continue_with_log(o);
  }
  if (!spool_.fetches())
    return;
  o.set_timer(spool_due, setup_.again / 4);
  const auto& t = *getting_;
  // While the transfer looks for another peer, the spool's source is in doubt.
  if ((t.replaying || t.view > 0) && spool_may_grow())
    spool_.poll(t.chunk_bytes, patience(t.peers[t.peer]), o);
}

bool exchange::spool_may_grow() const {
  return getting_->may_spool && getting_->may_spool(spool_.bytes(), getting_->replaying.has_value());
}

void exchange::refuse_part(node_id from, const std::string& why, out& o) {
  ++figures_.wrong_parts;
  figures_changed_ = true;
  o.note(severity::warning, "a snapshot chunk from " + name_of(from, setup_.members, observers_) +
                                " is damaged (" + why + "); trying another node");
  // The rows that came from this view have to be compared again.
  getting_->snapshot->offer.clear_history();
  give_up_peer(*getting_);
  begin_anew(*getting_);
  ask(o);
}

void exchange::take_part(node_id from, const with_payload<wire::SnapshotPart>& msg, out& o) {
  auto& t = *getting_;
  if (crc32c(msg.body.view()) != msg.head.checksum()) {
    refuse_part(from, "checksum mismatch", o);
    return;
  }
  figures_.received_bytes += msg.body.size();
  figures_changed_ = true;
  rate_.charge(msg.body.size(), o.now());
  t.heard = o.now();
  pace(t, from);
  ++t.part;
  const auto result = t.copy->receive(msg.body.view(), msg.head.last(), msg.head.digest());
  if (result && t.copy->files() != nullptr) {
    o.note(severity::warning, "the files of " + name_of(from, setup_.members, observers_) +
                                  " cannot be used (" + result->message + "); copying its rows instead");
    t.snapshot->offer.clear_files();
    begin_view(false, o);
    return;
  }
  if (result && result->code == errc::corrupt) {
    refuse_part(from, result->message, o);
    return;
  }
  if (!staging_succeeded(result, o))
    return;
  t.snapshot->meter.matched(t.copy->matched_bytes());
  if (msg.head.last())
    advance_copy(o);
  else
    give_credit(o);
}

void exchange::advance_copy(out& o) {
  auto& t = *getting_;
  if (t.copy->comparing()) {
    if (!staging_succeeded(t.copy->compare(slices_.bytes()), o))
      return;
    t.snapshot->meter.matched(t.copy->matched_bytes());
  }
  if (t.copy->comparing()) {
    slices_.slice_began(o.now());
    read_soon(o);
    return;
  }
  if (!t.copy->whole()) {
    t.question_due = true;
    resume(o);
    return;
  }
  if (!staging_succeeded(t.copy->state()->settle(), o))
    return;
  t.finished = true;
  ++t.with_replica;
  if (const auto* files = t.copy->files()) {
    t.snapshot->staged.reset();  // the store closes its database to take the files
    o.send(setup_.self, other_whole{t.id, nullptr, files->index()});
  } else {
    o.send(setup_.self, other_whole{t.id, t.copy->state(), t.at, t.copy->hash()});
  }
  t.copy.reset();
  t.question = 0;
  t.part = 0;
  t.early_parts.clear();
  // Otherwise the request for the log follows at once, and ends the view.
  if (spool_.has(t.at))
    tell_peer_of_view(true, o);
}

bool exchange::staging_succeeded(const status& result, out& o) {
  if (!result)
    return true;
  if (result->code != errc::disk_full)
    fatal_storage_error(result->message);
  // Some rows were not written. The next copy begins with those that the store has kept.
  auto& t = *getting_;
  o.note(severity::info, "the snapshot transfer has run out of disk space: " + result->message);
  t.copy.reset();
  t.question = 0;
  t.question_due = false;
  t.part = 0;
  t.early_parts.clear();
  t.snapshot->ran_out = true;
  if (t.view > 0)
    request_staging(o);
  else
    t.begun = false;
  return false;
}

void exchange::tend_snapshot(out& o) {
  if (!getting_ || !getting_->snapshot)
    return;
  auto& t = *getting_;
  auto& snapshot = *t.snapshot;
  if (t.view > 0 && (snapshot.retry_at || t.question_due || (t.copy && t.copy->comparing())))
    tell_peer_of_view(false, o);
  if (snapshot.progress.missing_bytes > 0)
    snapshot.meter.waited(setup_.again);
  if (snapshot.retry_at && o.now() >= *snapshot.retry_at) {
    snapshot.retry_at.reset();
    if (t.view > 0)
      request_staging(o);
    else
      ask(o);
  }
  const auto done = snapshot.meter.done_bytes();
  if (t.copy && o.now() - snapshot.saved_at >= staged_saved_every &&
      done - snapshot.saved_bytes >= std::max(staged_step_bytes_min, done / staged_step_share)) {
    snapshot.saved_at = o.now();
    snapshot.saved_bytes = done;
    static_cast<void>(staging_succeeded(t.copy->state()->settle(), o));
  }
  snapshot.progress.active = true;
  snapshot.progress.restarts = t.restarts;
  snapshot.meter.fill_in(snapshot.progress, o.now());
  if (snapshot.progress.missing_bytes > 0)
    snapshot.progress.left.reset();
  else if (t.question > 0 && snapshot.meter.log_due(o.now()))
    o.note(severity::info, "copying a snapshot from " + name_of(t.peers[t.peer], setup_.members, observers_) +
                               ": " + progress_text(snapshot.progress));
}

void exchange::tell_peer_of_view(bool done, out& o) const {
  const auto& t = *getting_;
  wire::Credit msg;
  msg.set_token(t.id.value);
  msg.set_bytes(t.chunk_bytes);
  msg.set_done(done);
  o.send(t.peers[t.peer], std::move(msg));
}

void exchange::forget_snapshot(out& o) {
  auto& t = *getting_;
  spool_.discard(o);
  t.copy.reset();
  t.begun = false;
  t.snapshot.reset();
}

}  // namespace quorate::sync
