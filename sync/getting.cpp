// SPDX-License-Identifier: BSD-3-Clause
// The one behind: what a node gets from others.
#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "sync/early_chunks.hpp"
#include "sync/exchange.hpp"

#include <algorithm>
#include <bit>

namespace quorate::sync {

namespace {

constexpr std::uint64_t quiet_batches = 1'000;

/// Nothing if the sizes in the heads do not match the payload.
std::optional<apply_entries> entries_in(const with_payload<wire::Entries>& msg) {
  apply_entries entries;
  entries.from = log_index{msg.head.from()};
  auto rest = msg.body.view();
  for (const auto& head : msg.head.heads()) {
    if (head.bytes() > rest.size())
      return std::nullopt;
    batch value{{node_id{head.batch().node()}, boot_id{head.batch().boot()}, head.batch().number()},
                msg.body.slice(rest.substr(0, head.bytes()))};
    rest.remove_prefix(head.bytes());
    entries.entries.push_back({epoch_id{head.epoch()}, cursor{head.cursor()}, std::move(value)});
  }
  return rest.empty() ? std::optional{std::move(entries)} : std::nullopt;
}

}  // namespace

bool exchange::has_no_vote() const {
  return std::ranges::none_of(setup_.members, [&](const member& m) { return m.id == setup_.self; });
}

/// Those that are ahead, the one with the least to do and the quickest way here first; then all others, who may be. Whoever was
/// silent last comes behind his like.
std::vector<node_id> exchange::sources(const catch_up& msg) const {
  auto out = msg.ahead;
  const auto& burdens = msg.burdens.empty() ? burdens_ : msg.burdens;
  const auto cost = [&](node_id n) {
    const auto burden = burdens.find(n);
    const auto way = std::max({setup_.account->transfer(n), setup_.account->transfer_in_background(n),
                               setup_.account->round_trip(n)});
    const auto steps = std::bit_width(
        static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(way).count()));
    return static_cast<std::uint64_t>(steps) + (burden == burdens.end() ? 0 : burden->second);
  };
  std::ranges::stable_sort(out, {}, cost);
  for (const auto* all : {&setup_.members, &observers_})
    for (const auto& m : *all)
      if (m.id != setup_.self && std::ranges::find(out, m.id) == out.end() &&
          (all == &setup_.members || !preferred_.empty()))
        out.push_back(m.id);
  std::stable_sort(out.begin() + static_cast<std::ptrdiff_t>(msg.ahead.size()), out.end(),
                   [&](node_id a, node_id b) { return cost(a) < cost(b); });
  // Of those that are ahead, and of the others: where it alone has what is missing, it is still the first.
  const auto rest = out.begin() + static_cast<std::ptrdiff_t>(msg.ahead.size());
  const auto speaks = [&](node_id n) { return n != silent_; };
  std::stable_partition(out.begin(), rest, speaks);
  std::stable_partition(rest, out.end(), speaks);
  std::stable_partition(out.begin(), out.end(), [&](node_id n) {
    return std::ranges::find(preferred_, name_of(n, setup_.members, observers_)) != preferred_.end();
  });
  return out;
}

void exchange::on(node_id, const catch_up& msg, out& o) {
  stands_ = std::max(stands_, msg.next);
  burdens_ = msg.burdens;
  rate_.set(msg.bytes_per_second);
  alive_ = msg.alive;
  alive_at_ = o.now();
  begin(msg, o);
}

void exchange::begin(const catch_up& msg, out& o) {
  if (getting_ && msg.whole && !getting_->whole)
    end_transfer(o);  // what it brings would go into a state that is wrong
  if (getting_) {
    again_ = msg;
    return;
  }
  transfer t;
  t.peers = sources(msg);
  const auto is_paused = !msg.whole && setup_.disk().snapshot_bytes_max;
  if (t.peers.empty() || (is_paused && o.now() < postponed_until_))
    return;
  t.follow = follows_ && has_no_vote();
  t.whole = msg.whole;
  // Where nothing long has come from there yet, all is supposed to be quick.
  const auto quick = is_quick(std::max(setup_.account->transfer(t.peers.front()),
                                       setup_.account->transfer_in_background(t.peers.front())));
  t.window = quick ? entries_max : 1;
  t.chunk_bytes = quick ? chunk_bytes_max_ : chunk_bytes_min_;
  begin_anew(t);
  t.late_id = token{t.id.value - 1};
  t.next = t.applied = msg.next;
  const auto follow = t.follow;
  getting_ = std::move(t);
  // Who follows without a vote asks all the time.
  const auto level =
      msg.whole || msg.until.value > msg.next.value + quiet_batches || (msg.until == log_index{} && !follow)
          ? severity::info
          : severity::debug;
  getting_->told = level == severity::info;
  o.note(is_paused ? severity::debug : level,
         "asking " + name_of(getting_->peers.front(), setup_.members, observers_) + " for " +
             (msg.whole ? "a full snapshot" : "all entries from index " + std::to_string(msg.next.value)));
  ask(o);
}

void exchange::begin_anew(transfer& t) {
  t.window = std::min(t.window, entries_max);
  t.id = token{(setup_.boot.value << 24) | ++transfers_};
  t.question = 0;
  t.questions = 0;
  t.part = 0;
  t.view = 0;
  t.with_replica = 0;  // what it still says of the earlier token does not count
  t.finished = false;
  t.question_due = false;
  t.early_entries.clear();
  t.early_parts.clear();
}

void exchange::ask(out& o) {
  auto& t = *getting_;
  t.heard = o.now();
  t.next = t.applied;
  limit_window(t);
  wire::Pull msg;
  msg.set_token(t.id.value);
  msg.set_from(t.applied.value);
  t.under_way = t.window;
  msg.set_credits(t.window);
  msg.set_bytes(t.chunk_bytes);
  msg.set_part_bytes(part_bytes(t.chunk_bytes));
  msg.set_follow(t.follow);
  msg.set_state(t.whole || setup_.disk().snapshot_bytes_max);
  if (t.question > 0) {
    const auto& q = t.copy->question();
    msg.set_part(t.part);
    msg.set_question(t.question);
    msg.set_what(static_cast<wire::Pull::What>(q.what));
    msg.set_key(q.from);
    msg.set_prints(q.prints);
  }
  o.send(t.peers[t.peer], std::move(msg));
}

void exchange::ask_about_state(out& o) {
  auto& t = *getting_;
  t.question_due = false;
  t.question = ++t.questions;
  if (t.window >= entries_max)
    t.window = credits_max;
  getting_->part = 0;
  getting_->early_parts.clear();
  ask(o);
}

// --- what comes in -------------------------------------------------------------------------------

void exchange::pace(transfer& t, node_id from) const {
  t.silences = 0;
  t.under_way -= std::min(t.under_way, 1U);
  const auto took = setup_.account->transfer_in_background(from);
  if (is_quick(took)) {
    t.chunk_bytes = std::min(t.chunk_bytes * 2, chunk_bytes_max_);
    t.window = std::min(t.window + 1, window_max(t));
  } else if (took > setup_.again) {
    t.chunk_bytes = std::max(t.chunk_bytes / 2, chunk_bytes_min_);
    t.window = 1;
  }
}

bool exchange::is_quick(duration transfer) const {
  return transfer <= setup_.again / 4;
}

bool exchange::throttled(out& o) const {
  const auto wait = rate_.wait(o.now());
  if (wait > duration{0})
    o.set_timer(throttle_ends, wait);
  return wait > duration{0};
}

void exchange::resume(out& o) {
  if (!getting_ || throttled(o))
    return;
  getting_->heard = o.now();
  if (getting_->question_due)
    ask_about_state(o);
  else if (!getting_->finished && !getting_->replaying)
    give_credit(o);
}

void exchange::limit_window(transfer& t) const {
  t.window = rate_.cap(t.window, t.question > 0 ? part_bytes(t.chunk_bytes) : t.chunk_bytes);
  if (t.question == 0)
    t.window = static_cast<std::uint32_t>(
        std::clamp<std::uint64_t>(setup_.disk().entry_bytes_max / t.chunk_bytes, 1, t.window));
}

void exchange::give_credit(out& o) {
  if (throttled(o))
    return;
  auto& t = *getting_;
  limit_window(t);
  const auto busy = t.under_way + t.with_replica;
  // Who follows takes small ones all the time: two of them are one message less.
  if (busy >= t.window || (t.follow && t.question == 0 && busy > t.window / 2))
    return;
  wire::Credit credit;
  credit.set_token(t.id.value);
  credit.set_chunks(t.window - busy);
  credit.set_bytes(t.chunk_bytes);
  t.under_way = t.window - t.with_replica;
  o.send(t.peers[t.peer], std::move(credit));
}

bool exchange::is_from_source(node_id from, std::uint64_t id) const {
  return getting_ && getting_->id.value == id && getting_->peers[getting_->peer] == from;
}

void exchange::on(node_id from, const with_payload<wire::Entries>& msg, out& o) {
  if (spool_.owns(msg.head.token())) {
    if (is_intact(from, msg, o))
      spool_.take(from, msg, spool_may_grow(), o);
    return;
  }
  count_if_late(msg.head.token(), o);
  if (setup_.disk().snapshot_bytes_max) {
    if (is_from_source(from, msg.head.token()) && !getting_->snapshot)
      postpone(o);
    return;
  }
  if (msg.head.token() == 0 && !getting_) {
    rare(o, "sync: is sent entries that it has not asked for");
    offered_ = catch_up{stands_, {from}, log_index{msg.head.end()}};
    take_entries(from, msg, o);
    return;
  }
  if (!is_from_source(from, msg.head.token()) || getting_->view > 0)
    return;
  auto& t = *getting_;
  // Behind a lost chunk nothing fits: the silence that follows makes us ask again.
  if (msg.head.from() > t.next.value) {
    rare(o, "sync: holds entries that came early");
    hold(t.early_entries, msg.head.from(), msg, credits_max);
  }
  if (msg.head.from() != t.next.value)
    return;
  take_entries(from, msg, o);
  while (const auto next = take_early(t.early_entries, t.next.value))
    take_entries(from, *next, o);
}

bool exchange::is_intact(node_id from, const with_payload<wire::Entries>& msg, out& o) {
  figures_changed_ = true;
  if (checksum_of_entries(msg.body) == msg.head.checksum()) {
    figures_.received_bytes += msg.body.size();
    return true;
  }
  ++figures_.wrong_parts;
  o.note(severity::warning,
         "a chunk of log entries from " + name_of(from, setup_.members, observers_) + " is damaged");
  return false;
}

void exchange::take_entries(node_id from, const with_payload<wire::Entries>& msg, out& o) {
  auto decoded = is_intact(from, msg, o) ? entries_in(msg) : std::nullopt;
  if (!decoded)
    return;
  auto& entries = *decoded;
  rate_.charge(msg.body.size(), o.now());
  if (getting_) {
    auto& t = *getting_;
    entries.transfer = t.id;
    t.heard = o.now();
    pace(t, from);
    t.next = log_index{t.next.value + entries.entries.size()};
    t.end = log_index{msg.head.end()};
    ++t.with_replica;
  }
  o.send(setup_.self, std::move(entries));
}

void exchange::on(node_id from, const with_payload<wire::SnapshotPart>& msg, out& o) {
  if (msg.head.token() == 0 && !getting_) {
    begin({stands_, {from}, log_index{msg.head.at()}}, o);
    return;
  }
  if (spool_.owns(msg.head.token())) {
    spool_.truncated_at(from);
    return;
  }
  count_if_late(msg.head.token(), o);
  if (!is_from_source(from, msg.head.token()) || getting_->finished)
    return;
  auto& t = *getting_;
  // An answer from another view than the one that was asked about says as much as its offer, which may be lost.
  if (msg.head.question() == 0 || (msg.head.question() == t.question && msg.head.view() != t.view)) {
    state_offered(msg.head, o);
    return;
  }
  if (msg.head.question() != t.question || t.question_due || t.copy->comparing())
    return;
  // Repeated credits have let the peer run so far ahead that it no longer has the missing part.
  if (msg.head.part() >= t.part + credits_max) {
    if (staging_succeeded(t.copy->begin_pass(true), o))
      ask_about_state(o);
    return;
  }
  if (msg.head.part() > t.part) {
    rare(o, "sync: holds a part of an answer that came early");
    hold(t.early_parts, msg.head.part(), msg, credits_max);
  }
  if (msg.head.part() != t.part)
    return;
  take_part(from, msg, o);
  while (getting_) {
    const auto next = take_early(t.early_parts, t.part);
    if (!next || next->head.question() != t.question || t.question_due || t.copy->comparing())
      return;
    take_part(from, *next, o);
  }
}

void exchange::on(node_id from, const wire::NothingNewer& msg, out& o) {
  if (spool_.owns(msg.token())) {
    spool_.nothing_newer(from);
    return;
  }
  count_if_late(msg.token(), o);
  if (!is_from_source(from, msg.token()))
    return;
  // A delayed response from before the offer says nothing about the snapshot.
  if (getting_->view > 0)
    return;
  if (getting_->follow) {
    getting_->heard = o.now();
    getting_->end = std::max(getting_->end, getting_->applied);
    getting_->installed = false;
    if (!getting_->copy)
      forget_snapshot(o);
    return;
  }
  finish(o);
}

/// Whatever was asked for meanwhile and did not come with it is asked for now, once: there may be nobody who says so again.
void exchange::finish(out& o) {
  const auto at = getting_->applied;
  end_transfer(o);
  if (auto next = std::exchange(again_, std::nullopt); next && next->until > at) {
    next->next = std::max(next->next, at);
    begin(*next, o);
  }
}

void exchange::end_transfer(out& o) {
  spool_.discard(o);
  getting_.reset();
}

void exchange::postpone(out& o) {
  postponed_until_ = o.now() + std::chrono::seconds{3};
  tell_peer_of_view(true, o);
  end_transfer(o);
}

void exchange::on(node_id, const came_to& msg, out& o) {
  stands_ = msg.next;
  if (msg.transfer == token{} && !getting_) {
    // What was sent unasked may be the beginning of more.
    if (auto more = std::exchange(offered_, std::nullopt); more && more->until > stands_) {
      more->next = stands_;
      begin(*more, o);
    }
    return;
  }
  if (!getting_ || getting_->id != msg.transfer || getting_->with_replica == 0)
    return;
  auto& t = *getting_;
  t.applied = msg.next;
  t.heard = o.now();
  --t.with_replica;
  if (t.finished) {
    // The rest of the way by entries.
    t.whole = false;
    t.begun = false;
    t.installed = true;
    t.snapshot.reset();
    if (again_)
      again_->whole = false;  // a replica that still needs a whole state asks again
    begin_anew(t);
    continue_with_log(o);
    return;
  }
  if (t.replaying) {
    if (t.with_replica == 0)
      continue_with_log(o);
    return;
  }
  if (t.view == 0 && t.applied >= t.end) {
    // Another peer's log may have made a snapshot unnecessary.
    forget_snapshot(o);
    t.installed = false;
    t.restarts = 0;
    t.late = 0;
    if (!t.follow) {
      o.note(t.told ? severity::info : severity::debug,
             "caught up to index " + std::to_string(t.applied.value));
      finish(o);
      return;
    }
  }
  give_credit(o);
}

void exchange::continue_with_log(out& o) {
  auto& t = *getting_;
  const auto disk = setup_.disk();
  if (disk.snapshot_bytes_max)
    return postpone(o);
  // If the last entries have not advanced the replica, they do not fit its history.
  if (spool_.has(t.applied) && t.replaying != t.applied) {
    t.replaying = t.applied;
    t.rereads = disk.is_congested;
    if (t.rereads)
      o.set_timer(spool_due, setup_.again / 4);
    else
      spool_.read(t.applied, entries_max * chunk_bytes_max_, o);
    return;
  }
  t.replaying.reset();
  spool_.discard(o);
  ask(o);
}

void exchange::on(const journal_rows& rows, out& o) {
  const auto chunks = getting_ && getting_->replaying ? spool_.chunks_in(rows) : std::nullopt;
  if (!chunks)
    return;
  auto& t = *getting_;
  // The source no longer holds what has been spooled, so the journal is waited for. The rest comes faster without it.
  if (rows.rows.empty()) {
    t.may_spool = nullptr;
    t.rereads = true;
    o.set_timer(spool_due, setup_.again / 4);
    return;
  }
  for (const auto& chunk : *chunks)
    if (auto entries = entries_in(chunk)) {
      entries->transfer = t.id;
      ++t.with_replica;
      o.send(setup_.self, std::move(*entries));
    }
  if (t.with_replica == 0)
    continue_with_log(o);
}

void exchange::verify_getting(const transfer& t) const {
  const auto who = [&] { return "sync " + text(setup_.self) + ": what it gets "; };
  ENSURE(t.peer < t.peers.size() && std::find(t.peers.begin(), t.peers.end(), setup_.self) == t.peers.end(),
         who() + "comes from nobody, or from this very node");
  ENSURE(t.id == (token{(setup_.boot.value << 24) | transfers_}),
         who() + "has the token of an earlier transfer");
  ENSURE(t.window >= 1 && t.window <= credits_max && t.under_way <= credits_max,
         who() + "is more at once than anybody gives: " + std::to_string(t.under_way) + " of " +
             std::to_string(t.window));
  ENSURE(t.chunk_bytes >= chunk_bytes_min_ && t.chunk_bytes <= chunk_bytes_max_,
         who() + "comes in chunks of another size than is allowed: " + std::to_string(t.chunk_bytes));
  ENSURE(t.early_entries.size() <= credits_max && t.early_parts.size() <= credits_max,
         who() + "came early, and is too much");
  // The replica also comes on without us, and to ask again begins where it stands, beyond what may have come
  // early. That stays until a chunk of entries is taken; none has been taken as long as next <= applied.
  ENSURE(t.early_entries.empty() || t.early_entries.begin()->first > t.next.value || t.next <= t.applied,
         who() + "is wanted at index " + std::to_string(t.next.value) + ", is there, and was not taken");
  ENSURE(t.early_parts.empty() || t.early_parts.begin()->first > t.part,
         who() + "is wanted as part " + std::to_string(t.part) + ", is there, and was not taken");
  ENSURE(t.question == 0 || (t.copy && !t.copy->whole()), who() + "is an answer, and nothing is written");
  ENSURE(t.part == 0 || t.question > 0, who() + "is part of an answer, and nothing was asked");
  ENSURE(t.snapshot || (!t.copy && !t.begun && t.view == 0), who() + "is a snapshot that was never offered");
  ENSURE(!t.replaying || !t.snapshot, who() + "is replayed from the spool before the snapshot is installed");
  ENSURE(!t.copy || !t.copy->comparing() || reading_,
         who() + "has to be compared, and no timer is set for that");
  ENSURE(!t.finished || t.with_replica > 0,
         who() + "is a whole state, and the replica will not say what became of it");
}

}  // namespace quorate::sync
