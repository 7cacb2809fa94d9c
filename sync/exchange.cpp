// SPDX-License-Identifier: BSD-3-Clause
#include "sync/exchange.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"

#include <algorithm>

namespace quorate::sync {

namespace {

constexpr timer_tag tick{1};
constexpr timer_tag gathered{2};
constexpr timer_tag hash_on{3};
constexpr std::size_t one_piece = 64 * 1024;
// A state is hashed beside the commands, at all nodes at the same time: a little of it, then a pause. Larger ones in larger parts, since what is
// written meanwhile keeps its old versions until it is done.
constexpr std::size_t hashed_first = 128u << 10;
constexpr std::size_t hashed_most = 512u << 10;
constexpr std::size_t hashed_share = 100;  // of what has been hashed already
constexpr duration hash_pause = std::chrono::milliseconds{10};

}  // namespace

exchange::exchange(sync_setup setup)
    : setup_(std::move(setup)),
      chunk_bytes_max_(setup_.memory.of("sync.chunk_bytes_max", limits::chunk_bytes_max)),
      part_bytes_max_(setup_.memory.of("sync.part_bytes_max", limits::state_part_bytes_max)),
      chunk_bytes_min_(std::min(one_piece, chunk_bytes_max_)), leaves_(leaf_sizes::of(setup_.memory)),
      spool_(setup_.self, setup_.boot), slices_(setup_.memory, setup_.again / 4) {}

void exchange::start(out& o) {
  spool_.discard(o);
  o.set_timer(tick, setup_.again);
}

void exchange::adopt(const epoch_view& newest, out& o) {
  setup_.members = newest.members;
  observers_ = newest.observers;
  const auto is_called = [](const std::string& name) {
    return [&name](const member& m) { return m.name == name; };
  };
  for (const auto& name : preferred_)
    if (std::ranges::none_of(setup_.members, is_called(name)) &&
        std::ranges::none_of(observers_, is_called(name)))
      o.note(severity::warning, "option sources lists " + name + ", which is not a node of this cluster");
  // Members hear of batches from their protocol.
  if (getting_ && getting_->follow && !has_no_vote())
    end_transfer(o);
}

void exchange::on(timer_tag tag, out& o) {
  if (tag == gathered) {
    gathering_ = false;
    ask_for_news(o);
  } else if (tag == throttle_ends) {
    resume(o);
  } else if (tag == spool_due) {
    poll_spool(o);
  } else if (tag == views_due) {
    check_views(o);
  } else if (tag == read_on) {
    reading_ = false;
    slices_.slice_ended(o.now());
    for (auto& [peer, s] : serving_)
      if (s.answers && !s.waits)
        send_parts(peer, s, true, o);
    if (getting_ && getting_->copy && getting_->copy->comparing())
      advance_copy(o);
  } else if (tag == hash_on && hashing_) {
    auto bytes = std::clamp(hashing_->seen() / hashed_share, hashed_first, hashed_most);
    // The receiver of a snapshot must not wait long for this role.
    if (holds_a_view())
      bytes = std::min(bytes, slices_.bytes());
    if (!hashing_->go_on(bytes)) {
      o.set_timer(hash_on, hash_pause);
      hashing_rested_ += hash_pause;
      return;
    }
    o.send(setup_.self, state_hashed{hashing_id_, hashing_at_, hashing_->value(), hashing_rested_});
    hashing_.reset();
  } else if (tag == tick) {
    o.set_timer(tick, setup_.again);
    forget_the_silent(o);
    // A late tick: this node was at work itself, and answers may wait behind it.
    const auto was_busy = o.now() - ticked_ > setup_.again + setup_.again / 2;
    ticked_ = o.now();
    if (getting_ && was_busy)
      getting_->heard = o.now();
    tend_snapshot(o);
    mind_silence(o);
    tell_figures(o);
  }
}

void exchange::on(node_id, const hash_state& msg, out& o) {
  hashing_.emplace(msg.view);
  hashing_id_ = msg.id;
  hashing_at_ = msg.at;
  hashing_rested_ = duration{0};
  // Some of it at a time: others wait for this role, too.
  o.set_timer(hash_on, duration{0});
}

void exchange::tell_figures(out& o) {
  const auto source = getting_ ? getting_->peers[getting_->peer] : node_id{};
  auto snapshot = getting_ && getting_->snapshot ? getting_->snapshot->progress : snapshot_progress{};
  if (!figures_changed_ && figures_.served == serving_.size() && figures_.source == source &&
      figures_.snapshot == snapshot)
    return;
  figures_.snapshot = std::move(snapshot);
  figures_changed_ = false;
  figures_.served = serving_.size();
  figures_.source = source;
  o.send(setup_.self, figures_);
}

void exchange::verify() const {
  if (getting_)
    verify_getting(*getting_);
  ENSURE(getting_ || !spool_.fetches(), "sync " + text(setup_.self) + " spools the log without a transfer");
  for (const auto* all : {&serving_, &beside_})
    for (const auto& [peer, s] : *all)
      verify_serving(peer, s);
}

}  // namespace quorate::sync
