// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/cut_hold.hpp"

#include "actors/disk_backed.hpp"
#include "runtime/access/view_with_rules.hpp"
#include "runtime/replica/cut_query.hpp"
#include "runtime/replica/result_confirmation.hpp"
#include "runtime/shards/cut_state.hpp"

namespace quorate {

namespace {

constexpr duration cut_views_checked_every = std::chrono::seconds{2};
constexpr duration hold_expired_again_after = std::chrono::milliseconds{500};
constexpr int hold_round_trips_min = 8;
constexpr std::uint64_t cut_views_free_bytes_min = std::uint64_t{256} << 20;

}  // namespace

void cut_hold::update_views(const replica_view& group, replica_out& o) {
  const auto& state = group.state.idle().cut();
  if (cuts::is_held_from(state, group.next()) && !group.quarantine.active()) {
    if (views_.empty())
      o.set_alarm(replica_timers::expire_cuts, cut_views_checked_every);
    views_.add(state.id(), {group.state.view(), group.next(), o.node_now()});
  }
  for (const auto& executed : group.state.idle().cut_commands())
    if (executed.step() == cuts::Command::RENEW)
      views_.use(executed.id(), o.node_now());
    else if (executed.step() == cuts::Command::END || executed.step() == cuts::Command::ABANDON ||
             (executed.id() == state.id() && state.phase() == cuts::State::BROKEN))
      views_.erase(executed.id());
}

void cut_hold::expire_views(const replica_view& group, replica_out& o) {
  views_.expire(o.node_now());
  // At the reserve itself, writes have stopped and a backup is still possible.
  if (const auto* disk = disk_backed::of(*group.setup.state); disk != nullptr && !views_.empty())
    if (const auto space = disk->space();
        space.free < std::min(space.reserve / 4, cut_views_free_bytes_min)) {
      o.note(severity::warning, "freeing the views of running backups, because the disk is nearly full");
      views_.clear();
    }
  if (!views_.empty())
    o.set_alarm(replica_timers::expire_cuts, cut_views_checked_every);
}

bool cut_hold::observe(const cuts::State& state, const replica_view& group, time_point now) {
  if (state.id() == 0 && state.issued() == 0)
    return false;
  const auto changed = state.id() != cut_.id() || state.phase() != cut_.phase();
  // A hold that replaces another inherits its deadline, so that competing backups cannot starve writes.
  if (state.phase() == cuts::State::HELD && !is_held()) {
    const auto round_trip = group.setup.account->longest_round_trip(group.roster.recipients);
    ends_at_ = now + std::max<duration>(std::chrono::milliseconds{state.hold_ms()},
                                        hold_round_trips_min * round_trip);
    expiries_ = 0;
  }
  if (changed || state.saved().ms() != cut_.saved().ms())
    cut_ = state;
  return changed && !is_held();
}

std::optional<payload> cut_hold::take_expiry(time_point now) {
  if (!is_held() || now < ends_at_)
    return std::nullopt;
  // The pause grows, so that few copies pile up while the group has no majority.
  ends_at_ = now + hold_expired_again_after * ++expiries_;
  cuts::Command expire;
  expire.set_step(cuts::Command::EXPIRE);
  expire.set_id(cut_.id());
  return payload{expire.SerializeAsString()};
}

void cut_hold::verify(const replica_view& group) const {
  ENSURE(!group.quarantine.active() || views_.empty(), "a backup can read a quarantined state");
}

bool cut_hold::read(const query& q, const replica_view& group, replica_out& o) {
  const auto wanted = cuts::page_query::of(q, group.setup.shard.has_value());
  if (!wanted)
    return false;
  if (const auto* kept = views_.use(wanted->id, o.node_now())) {
    show_result(group.self(), read_job{with_rules(kept->view, group.state.rules()), kept->next, {q}}, group,
                o);
    return true;
  }
  // With no_quorum, the router tries the shard's other replicas.
  const payload why{"cut " + std::to_string(wanted->id) +
                    " has ended, or its replicas have restarted, moved or run out of space; take a new one"};
  o.send_now(group.self(),
             query_results{{{q.id, group.setup.shard ? errc::no_quorum : errc::compacted, why}}});
  return true;
}

}  // namespace quorate
