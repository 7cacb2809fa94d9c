// SPDX-License-Identifier: BSD-3-Clause
// What a replica gives to nodes that are behind, and takes from those that are ahead.
#include "runtime/replica/replica.hpp"

#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/rare.hpp"
#include "runtime/replica/dispute_duties.hpp"
#include "runtime/replica/program_duties.hpp"
#include "runtime/replica/result_confirmation.hpp"
#include "runtime/replica/state_restore.hpp"

#include <algorithm>

namespace quorate {

void replica::on(node_id, const fell_behind&, out& o) {
  if (counts(o))
    ask_for_sync(o);
}

void replica::ask_for_sync(out& o) {
  if (quarantine_.restoring())
    return;  // only a whole state helps
  const auto copying = shard_ && shard_->copying() && !is_member();
  const auto bytes_per_second = copying ? shard_->assigned().copy_bytes : 0;
  if (copying && bytes_per_second == 0)
    return;  // it is not this replica's turn
  keep_awake(shard_sleep::work::local, o);
  auto ahead = peers_.ahead_of(next());
  const auto until = ahead.empty() ? log_index{} : peers_.applied(ahead.front());
  auto burdens = peers_.burdens(ahead, o.now());
  o.send_now(setup_.self, catch_up{next(), std::move(ahead), until, std::move(burdens), false,
                                   bytes_per_second, peers_.alive(o.now())});
}

void replica::on(node_id from, const fetch_log& msg, out& o) {
  if (postpone(from, msg))
    return;
  if (quarantine_.active())
    return;  // sync has been told
  keep_awake(shard_sleep::work::local, o);
  log_.serve(msg, group(), o);
}

/// Sync may wait for what has been applied since.
void replica::tell_news(out& o) {
  if (const auto question = log_.server().news(next()))
    on(setup_.self, *question, o);
  watchers_.notify(group(), o);
}

void replica::check_currency(out& o) {
  watchers_.tick(group(), o.now());
  if (watchers_.feed_waits())
    tell_news(o);
}

void replica::hash_own_state(out& o) {
  // A placeholder's hash would look like a divergence. A new child would read twice its data, while its siblings wait for
  // the same threads to be cloned.
  if (quarantine_.restoring() || (shard_ && shard_->assigned().row->pruning()))
    return hashes_.replaced();
  o.send_now(setup_.self, hash_state{hashes_.id(), state_.view(), next()});
}

void replica::on(node_id, const state_hashed& msg, out& o) {
  if (!hashes_.done(msg.id, o.now(), msg.rested))
    return;
  divergence_.summed(msg.at, msg.hash);
  compare_states(o);
}

void replica::on(journal_rows rows, out& o) {
  if (backlog_.take_rows(rows))
    return run_backlog(o);
  if (programs_ && result_archive::is_own_read(rows.id))
    return programs_->take_rows(std::move(rows), log_.entries().first(), group(), o);
  if (state_.running())
    return postponed_.add(setup_.self, std::move(rows));
  const auto complete = rows.complete;
  auto found = log_.server().rows(std::move(rows), next());
  if (!found)
    return;
  if (!complete)
    rare(o, "replica: reads a part of its log");
  if (found->cut_since)
    rare(o, "replica: finds its log cut since a read was asked for");
  if (!quarantine_.is_repair_read(found->part))
    o.send_now(setup_.self, std::move(found->part));
  else if (quarantine_.replay_read(found->part, next()))
    advance_repair(o);
}

void replica::on(node_id from, const begin_other& msg, out& o) {
  if (postpone(from, msg))
    return;
  answer_transfers(true, o);
  quarantine_.cancel_repair();
  const auto make_room = [&] { drop_state(o); };
  o.send_now(setup_.self, staging_.begin(msg, group(), make_room, o));
}

/// One write does it, so a crash leaves the old state or a placeholder. The journal, which has the votes, is not touched.
void replica::drop_state(out& o) {
  cuts_.drop_views();
  backlog_.clear(o);
  quarantine_.state_dropped(next());
  release_clients(o);
  if (const auto failed =
          setup_.state->write(state_restore::dropping(*setup_.state, next(), newest()), next()))
    fatal_storage_error(failed->message);
  setup_.state->start_flush();
  // Views of the old state would keep it on disk.
  hashes_.replaced();
  o.send_now(setup_.self, read_job{nullptr, next(), {}});
}

void replica::on(node_id from, const other_whole& msg, out& o) {
  if (postpone(from, msg))
    return;
  answer_transfers(true, o);
  if (!msg.other) {
    if (auto* disk = disk_backed::of(*setup_.state); disk != nullptr && disk->take_files()) {
      o.note(severity::info, "the snapshot was copied as files");
      load_replaced_state(msg.at, o);
    }
    return o.send_now(setup_.self, came_to{msg.transfer, next()});
  }
  auto runs = std::make_unique<executor>(*setup_.machine, *msg.other, setup_.sessions);
  if (shard_)
    runs->run_as_shard();
  if (const auto failed = runs->load())
    fatal_storage_error(failed->message);
  if (quarantine_.active()) {
    auto may_replay = programs_ ? programs_->repair_filter(runs->point().next) : nullptr;
    quarantine_.begin_repair(msg.transfer, msg.other, std::move(runs), std::move(may_replay));
    advance_repair(o);
    return;
  }
  // Its own word, which was compared by its hash, and not that of the message that offered it.
  const auto at = runs->point().next;
  runs.reset();
  // Meanwhile the protocol may have brought us past it.
  if (at > next()) {
    take_other(at, o);
    divergence_.summed(at, msg.hash);
  } else {
    rare(o, "replica: has got past a snapshot that came");
  }
  o.send_now(setup_.self, came_to{msg.transfer, next()});
}

void replica::take_other(log_index at, out& o) {
  if (const auto failed = setup_.state->take_other(at))
    fatal_storage_error(failed->message);
  load_replaced_state(at, o);
}

void replica::load_replaced_state(log_index at, out& o) {
  const auto before = next();
  const auto ignored_deliveries = quarantine_.restoring();
  if (const auto failed = state_.idle().load())
    fatal_storage_error(failed->message);
  tell_rules();
  ENSURE(next() == at, text(setup_.self) + " replica: a state of another index than it says");
  divergence_.state_replaced(next(), state_.point().state_hash);
  hashes_.replaced();
  log_.state_replaced(next(), o);
  backlog_.advance(next());
  if (programs_) {
    programs_->begin(group());
    confirmation_->begin(group(), o);
    disputes_->state_replaced();
  }
  if (quarantine_.active()) {
    // The new state is no successor of the old one, so the reader must drop its cache.
    o.send_now(setup_.self, read_job{nullptr, next(), {}});
    end_quarantine(o);
  }
  answer(intake_.after_snapshot(state_.idle()), true, o);
  if (epochs_.has_begun(epoch()) && (at != before || ignored_deliveries))
    pass_on(o);
  state_advanced(o);
  compare_states(o);
  if (has_programs())
    o.set_timer(replica_timers::await_result, 1ms);
}

// --- quarantine ----------------------------------------------------------------------------------

void replica::compare_states(out& o) {
  const auto found = divergence_.judge(roster_.members, o);
  if (found.diverged && !quarantine_.active())
    enter_quarantine(*found.diverged, o);
  if (confirmation_ && !quarantine_.active())
    confirmation_->confirm(std::min(divergence_.agreed(), peers_.durable_of(setup_.self)), o);
  if (has_programs())
    disputes_->observe(found.chains_differ, std::max(divergence_.agreed(), log_.entries().first()), group(),
                       o);
  hashes_.set_disputed(found.disputed.has_value());
  const auto has_lasted = divergence_.track_dispute(found.disputed, roster_.members, o);
  // An inquiry into a handler's results may still find the winner.
  is_disputed_ = has_lasted && (!has_programs() || !found.chains_differ || disputes_->is_undecided(o.now()));
}

void replica::enter_quarantine(log_index diverged, out& o) {
  cuts_.drop_views();
  quarantine_.enter(diverged, divergence_.agreed(), o);
  release_clients(o);
}

void replica::release_clients(out& o) {
  // These commands have been submitted, but this state's results cannot be trusted.
  auto left = intake_.waiting().take_all(errc::unknown_outcome, payload{quarantine_.reason()});
  if (!left.clients.list.empty())
    o.send(setup_.self, std::move(left.clients));
  for (auto& [edge, list] : left.edges)
    o.send(edge, std::move(list));
  stop_service(o);
  reports_.report_soon();
  publish_stats(o);
}

void replica::stop_service(out& o) {
  if (confirmation_)
    confirmation_->give_up(payload{quarantine_.reason()}, o);
  intake_.stop(o);
  ask_for_barrier(reads_.stop(), o);
  // send_now: refusing service reveals nothing.
  o.send_now(setup_.self, quarantined{payload{quarantine_.reason()}});
  o.send_now(setup_.self, stop_serving{});
  tell_news(o);
}

void replica::advance_repair(out& o) {
  using ending = quorate::quarantine::repair_result::kind;
  const auto result = quarantine_.advance_repair(next(), log_.entries(), log_.server(), o);
  if (!result)
    return;
  if (result->what == ending::restored) {
    // The new state's access rules must apply before it becomes visible.
    if (setup_.rules_changed)
      setup_.rules_changed(result->rules);
    // The node restarts, and recovers from the new state and its journal as after a crash.
    if (const auto failed = setup_.state->take_other(result->at))
      fatal_storage_error(failed->message);
    return;
  }
  if (result->what == ending::replayed)
    take_other(result->at, o);
  o.send_now(setup_.self, came_to{result->transfer, next()});
}

void replica::end_quarantine(out& o) {
  if (!quarantine_.may_leave())
    return;
  // The local state machine did the replay, so it may have diverged again.
  if (quarantine_.leave(next(), divergence_.judge_chain(), o)) {
    o.send_now(setup_.self, quarantined{});
    o.send_now(setup_.self, serve_again{});
    if (epochs_.is_open())
      o.send_now(setup_.self, ready{});
    reports_.report_soon();
  }
  publish_stats(o);
}

}  // namespace quorate
