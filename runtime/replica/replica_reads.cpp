// SPDX-License-Identifier: BSD-3-Clause
// How a replica serves queries: behind a barrier at a member, and behind a read point at an observer.
#include "runtime/replica/replica.hpp"

#include "actors/members.hpp"
#include "protocols/barriers.hpp"
#include "runtime/access/view_with_rules.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

void replica::on(node_id from, const queries& msg, out& o) {
  if (!takes_reads() && defer(from, msg, o))
    return;
  // The edge is told the reason, and refuses these queries itself.
  if (quarantine_.active() || (!is_member() && !follows()))
    return;
  std::vector<query> local;
  for (const auto& q : msg.list)
    if (!q.linearizable)
      local.push_back(q);
    else if (!hold_for_clocks(q, o))
      reads_.add(q);
  run_queries(std::move(local), o);
  ask_for_barrier(reads_.open(o.now()), o);
  probe_for_reads(o);
}

void replica::on(node_id from, const drop_queries& msg, out& o) {
  if (!takes_reads() && defer(from, msg, o))
    return;
  std::erase_if(held_reads_,
                [&](const query& q) { return std::ranges::find(msg.ids, q.id) != msg.ids.end(); });
  const auto closed = reads_.drop(msg.ids);
  if (!closed)
    return;
  // A barrier for the later reads also replaces the dropped one.
  const auto next = reads_.open(o.now());
  ask_for_barrier(next ? next : closed, o);
}

void replica::update_read_links() {
  // A member keeps only the newest read point of each observer.
  const auto allowed =
      is_member() && setup_.barriers_max ? setup_.barriers_max(newest().protocol()) : std::size_t{1};
  const auto members = ids_of(roster_.members);
  reads_.set_links(std::min(allowed, open_barriers::overlapping_max),
                   setup_.account->round_trip_to_nearest(majority{members.size()}.size(), members),
                   setup_.account->longest_round_trip(members));
}

duration replica::barrier_timeout() const {
  // An observer's request travels to a member, which then consults its majority.
  return is_member() ? setup_.timings.barrier_again
                     : setup_.account->suspect_after(setup_.timings.barrier_again, ids_of(roster_.members));
}

node_id replica::read_point_source(token id, time_point now) {
  constexpr duration nearer_by = 10ms;
  constexpr duration heard_within = 1500ms;  // members report once a second
  auto source = roster_.members[point_count_++ % roster_.members.size()].id;
  if (std::exchange(point_requested_, id) == id)
    return source;
  for (const auto& m : roster_.members)
    if (const auto heard = peers_.heard_at(m.id);
        heard && now - *heard < heard_within &&
        setup_.account->round_trip(m.id) + nearer_by < setup_.account->round_trip(source))
      source = m.id;
  return source;
}

void replica::ask_for_barrier(const std::optional<barrier>& wanted, out& o) {
  if (const auto at = reads_.next_opening())
    o.set_timer(next_barrier_timer, std::max<duration>(*at - o.now(), 100us));
  if (wanted)
    keep_awake(shard_sleep::work::shared, o);
  if (wanted && !is_member()) {
    // The members take turns, unless one is much nearer. A request without a response is repeated in turn.
    wire::ReadPoint question;
    question.set_token(wanted->id.value);
    question.set_boot(setup_.boot.value);
    o.send_now(read_point_source(wanted->id, o.now()), std::move(question));
    return;
  }
  // Between two epochs the barrier waits. The new epoch begins one for all waiting reads.
  if (wanted && epochs_.is_open())
    o.send_now(to_epoch(), setup_.self, barrier{*wanted});
}

void replica::on(node_id from, const reached& msg, out& o) {
  if (defer(from, msg, o) || !counts(o))
    return;
  auto released = reads_.reached(msg.id, o.now());
  passed_barrier_ = passed_barrier_ || !released.empty();
  run_queries(std::move(released), o);
  ask_for_barrier(reads_.open(o.now()), o);
}

void replica::on(node_id from, const wire::ReadPoint& msg, out& o) {
  if (msg.probe())
    return hear_probe(from, msg, o);
  if (!takes_reads() && defer(from, msg, o))
    return;
  if (msg.answer()) {
    // The first response counts, because a later one to the same request can only name a later index.
    if (msg.boot() == setup_.boot.value && !is_member() && (!point_ || point_->first.value < msg.token()))
      point_ = {token{msg.token()}, log_index{msg.next()}};
    release_reads(o);
    return;
  }
  if (quarantine_.active() || !is_member())
    return;  // the observer tries another member
  for (const auto& [id, point] : points_)
    if (point.first == from && point.second.token() == msg.token() && point.second.boot() == msg.boot())
      return;  // its barrier is in progress
  // A node's new request replaces its previous one.
  constexpr std::uint64_t of_others = std::uint64_t{1} << 63;
  std::vector<token> old;
  for (const auto& [id, point] : points_)
    if (point.first == from)
      old.push_back(id);
  for (const auto id : old)
    points_.erase(id);
  const auto closed = reads_.drop(old);
  query waits;
  waits.id = token{of_others | ++point_count_};
  points_[waits.id] = {from, msg};
  reads_.add(std::move(waits));
  const auto wanted = reads_.open(o.now());
  ask_for_barrier(wanted ? wanted : closed, o);
  probe_for_reads(o);
}

/// At an observer: runs the reads whose read point it has reached.
void replica::release_reads(out& o) {
  if (!point_ || next() < point_->second)
    return;
  run_queries(reads_.reached(std::exchange(point_, std::nullopt)->first), o);
  ask_for_barrier(reads_.open(o.now()), o);
}

void replica::run_queries(std::vector<query> list, out& o) {
  std::erase_if(list, [&](const query& q) {
    const auto asked = points_.extract(q.id);
    if (!asked)
      return q.id == first_read || answer_feed_read(q.id, o) || read_cut(q, o);
    auto& [node, msg] = asked.mapped();
    msg.set_answer(true);
    msg.set_next(next().value);
    o.send_now(node, std::move(msg));
    return true;
  });
  if (list.empty())
    return;
  o.send_now(setup_.self, read_job{with_rules(view_for_queries(o), rules()), next(), std::move(list)});
}

}  // namespace quorate
