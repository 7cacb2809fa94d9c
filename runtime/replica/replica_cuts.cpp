// SPDX-License-Identifier: BSD-3-Clause
// How a replica takes part in a consistent cut; see runtime/shards/cuts.proto.
#include "actors/disk_backed.hpp"
#include "runtime/access/view_with_rules.hpp"
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/replica/cut_query.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/shards/cut_state.hpp"

namespace quorate {

namespace {

constexpr duration cut_views_checked_every = std::chrono::seconds{2};
constexpr duration hold_expired_again_after = std::chrono::milliseconds{500};
constexpr int hold_round_trips_min = 8;
constexpr std::uint64_t cut_views_free_bytes_min = std::uint64_t{256} << 20;

}  // namespace

void replica::update_cut_views(out& o) {
  const auto& state = idle_executor().cut();
  if (cuts::is_held_from(state, next()) && !quarantine_.active()) {
    if (cut_views_.empty())
      o.set_alarm(cut_views_alarm, cut_views_checked_every);
    cut_views_.add(state.id(), {state_view(), next(), o.node_now()});
  }
  for (const auto& executed : idle_executor().cut_commands())
    if (executed.step() == cuts::Command::RENEW)
      cut_views_.use(executed.id(), o.node_now());
    else if (executed.step() == cuts::Command::END || executed.step() == cuts::Command::ABANDON ||
             (executed.id() == state.id() && state.phase() == cuts::State::BROKEN))
      cut_views_.erase(executed.id());
}

void replica::expire_cut_views(out& o) {
  cut_views_.expire(o.node_now());
  // At the reserve itself, writes have stopped and a backup is still possible.
  if (const auto* disk = disk_backed::of(*setup_.state); disk != nullptr && !cut_views_.empty())
    if (const auto space = disk->space();
        space.free < std::min(space.reserve / 4, cut_views_free_bytes_min)) {
      o.note(severity::warning, "freeing the views of running backups, because the disk is nearly full");
      cut_views_.clear();
    }
  if (!cut_views_.empty())
    o.set_alarm(cut_views_alarm, cut_views_checked_every);
}

void replica::serve_hold(out& o) {
  const auto& state = idle_executor().cut();
  if (state.id() == 0 && state.issued() == 0)
    return;
  const auto changed = state.id() != cut_.id() || state.phase() != cut_.phase();
  const auto is_held = state.phase() == cuts::State::HELD;
  // A hold that replaces another inherits its deadline, so that competing backups cannot starve writes.
  if (is_held && cut_.phase() != cuts::State::HELD)
    hold_ends_at_ =
        o.now() + std::max<duration>(std::chrono::milliseconds{state.hold_ms()},
                                     hold_round_trips_min * setup_.account->longest_round_trip(others()));
  if (changed || state.saved().ms() != cut_.saved().ms())
    cut_ = state;
  if (!is_member() || quarantine_.active())
    return;
  if (is_held)
    keep_awake(shard_sleep::work::shared, o);
  if (is_held && o.now() >= hold_ends_at_) {
    // The pause grows, so that few copies pile up while the group has no majority.
    hold_ends_at_ = o.now() + hold_expired_again_after * ++hold_expiries_;
    cuts::Command expire;
    expire.set_step(cuts::Command::EXPIRE);
    expire.set_id(state.id());
    command c;
    c.kind = command_kind::cut;
    c.id = {no_session, sequence{change_nonce(setup_.self, setup_.boot, ++shard_changes_)}};
    c.body = payload{expire.SerializeAsString()};
    propose_now(propose{{std::move(c)}}, o);
  }
  if (is_held || !changed)
    return;
  hold_expiries_ = 0;
  // All of them, because after a snapshot it is unknown which were skipped. Sessions discard the duplicates.
  propose again{waiting_.commands()};
  std::erase_if(again.commands, [](const command& c) { return !cuts::is_paused(c.kind); });
  proposed_twice_.clear();
  for (const auto& c : again.commands)
    proposed_twice_.insert(proposed_twice_.end(), c.id);
  unstamped_.clear();
  propose_now(std::move(again), o);
}

bool replica::read_cut(const query& q, out& o) {
  const auto wanted = cuts::page_query::of(q, shard_.has_value());
  if (!wanted)
    return false;
  // send_now: a majority has the executed batches on disk.
  if (const auto* kept = cut_views_.use(wanted->id, o.node_now())) {
    o.send_now(setup_.self, read_job{with_rules(kept->view, rules()), kept->next, {q}});
    return true;
  }
  // With no_quorum, the router tries the shard's other replicas.
  const payload why{"cut " + std::to_string(wanted->id) +
                    " has ended, or its replicas have restarted, moved or run out of space; take a new one"};
  o.send_now(setup_.self, query_results{{{q.id, shard_ ? errc::no_quorum : errc::compacted, why}}});
  return true;
}

}  // namespace quorate
