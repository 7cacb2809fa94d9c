// SPDX-License-Identifier: BSD-3-Clause
// How a replica serves queries: behind a barrier at a member, and behind a read point at an observer.
#include "runtime/replica/replica.hpp"

#include "runtime/access/view_with_rules.hpp"
#include "runtime/framework/effects/majority_clock.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/replica/result_confirmation.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

void replica::on(node_id, const queries& msg, out& o) {
  // The edge is told the reason, and refuses these queries itself.
  if (!group().takes_reads())
    return;
  std::vector<query> local;
  for (const auto& q : msg.list)
    if (!q.linearizable) {
      local.push_back(q);
    } else if (is_disputed_ && !q.about_users && !q.about_keyspaces) {
      o.send_now(setup_.self,
                 query_results{{{q.id, errc::state_differs, payload{std::string{why_disputed}}}}});
    } else if (resting_.hold(q, group(), o)) {
      keep_awake(shard_sleep::work::shared, o);
      propose skips;
      resting_.resume_before(skips, intake_, group(), o.node_now());
      propose_now(std::move(skips), o);
    } else {
      reads_.pending().add(q);
    }
  run_queries(std::move(local), o);
  open_barrier(o);
  probe_for_reads(o);
}

void replica::on(node_id, const drop_queries& msg, out& o) {
  resting_.drop_reads(msg.ids);
  const auto closed = reads_.pending().drop(msg.ids);
  if (!closed)
    return;
  // A barrier for the later reads also replaces the dropped one.
  const auto next = reads_.pending().open(o.now());
  ask_for_barrier(next ? next : closed, o);
}

void replica::ask_for_barrier(const std::optional<barrier>& wanted, out& o) {
  if (const auto at = reads_.pending().next_opening())
    o.set_timer(replica_timers::next_barrier, std::max<duration>(*at - o.now(), 100us));
  if (!wanted)
    return;
  keep_awake(shard_sleep::work::shared, o);
  reads_.request(*wanted, group(), o);
}

void replica::on(node_id, const reached& msg, out& o) {
  if (!counts(o) || !follows_learner())
    return;
  reads_.add_point(msg.id, backlog_.end());
  release_reads(o);
}

void replica::on(node_id from, const wire::ReadPoint& msg, out& o) {
  if (msg.probe())
    return hear_probe(from, msg, o);
  if (msg.answer()) {
    if (msg.boot() == setup_.boot.value && !is_member())
      reads_.add_point(token{msg.token()}, log_index{msg.next()});
    release_reads(o);
  } else if (group().takes_commands() && !reads_.has_request(from, msg)) {
    ask_for_barrier(reads_.add_request(from, msg, o.now()), o);
    probe_for_reads(o);
  }
}

void replica::release_reads(out& o) {
  if (auto due = reads_.take_due(group(), o.now())) {
    run_queries(std::move(*due), o);
    open_barrier(o);
  }
}

void replica::run_queries(std::vector<query> list, out& o) {
  std::erase_if(list, [&](const query& q) {
    return reads_.complete(q.id, next(), o) || watchers_.complete(q.id, group(), o) ||
           cuts_.read(q, group(), o);
  });
  if (list.empty())
    return;
  auto view =
      effects_ ? with_query_time(state_.view(), update_clock(o).guess(roster_.members)) : state_.view();
  const auto is_linearizable = list.front().linearizable;  // the others are alike
  read_job job{with_rules(std::move(view), state_.rules()), next(), std::move(list)};
  if (is_linearizable)
    show_result(setup_.self, std::move(job), group(), o);
  else
    o.send_now(setup_.self, std::move(job));
}

void replica::probe_for_reads(out& o) {
  if (!reads_.may_probe(group(), o))
    return;
  const auto release = [&] {
    if (auto ids = state_.probe().take_released(); !ids.empty()) {
      run_queries(reads_.pending().find(ids), o);
      on(setup_.self, drop_queries{std::move(ids)}, o);
    }
  };
  release();
  reads_.begin_probe(state_.probe(), group(), o);
  release();
}

void replica::hear_probe(node_id from, const wire::ReadPoint& msg, out& o) {
  reads_.answer_probe(from, msg, next(), o);
  if (!state_.running())
    return;
  state_.probe().heard(from, msg);
  probe_for_reads(o);
  finish_batch(o);
}

void replica::on(node_id, const watch_state& msg, out& o) {
  if (msg.barrier == 0) {
    watchers_.add(msg, o.now());
    tell_news(o);
  } else if (group().takes_reads()) {
    reads_.pending().add(state_watchers::read_for(msg));
    open_barrier(o);
    probe_for_reads(o);
  }
}

void replica::on(node_id, const watch_clock& msg, out& o) {
  watchers_.add(msg);
  tell_news(o);
}

}  // namespace quorate
