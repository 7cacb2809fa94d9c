// SPDX-License-Identifier: BSD-3-Clause
// What a replica gives to nodes that are behind, and takes from those that are ahead.
#include "runtime/replica/replica.hpp"

#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/hash.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "runtime/access/view_with_rules.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>
#include <numeric>

namespace quorate {

namespace {

/// The top two bits of a read's token if the feed waits for it. The other bits are watch_state::barrier.
constexpr std::uint64_t feed_read = std::uint64_t{1} << 62;

}  // namespace

void replica::on(node_id from, const fell_behind& msg, out& o) {
  if (defer(from, msg, o))
    return;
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
  if (defer(from, msg, o))
    return;
  if (quarantine_.active())
    return;  // sync has been told
  keep_awake(shard_sleep::work::local, o);
  if (msg.hold) {
    log_server_.renew_hold(msg.peer, msg.from, o.now());
    return;
  }
  log_server_.advance_hold(msg.peer, msg.from, o.now());
  auto answer = log_server_.asked(msg, log_, next());
  if (auto* part = std::get_if<log_part>(&answer)) {
    o.send_now(setup_.self, std::move(*part));
  } else if (const auto* rows = std::get_if<log_server::read>(&answer)) {
    o.read(rows->id, rows->from, rows->to, rows->bytes_max);
  } else if (std::holds_alternative<log_server::cut>(answer)) {
    rare(o, "replica: is asked for what its log has lost");
    if (!msg.beside)
      log_server_.hold_for(msg.peer, next(), o.now());
    log_gone gone{msg.peer, msg.transfer, setup_.state->view(), next()};
    // A forced epoch changes the state without a batch.
    gone.history = hash_bytes(epoch().value, encode(point())) | 1;
    if (auto* disk = disk_backed::of(*setup_.state)) {
      gone.files = disk->offer_files();
      gone.size = [disk] { return disk->size(); };
      gone.is_disk_nearly_full = [disk] {
        const auto space = disk->space();
        return space.free < 2 * space.reserve + space.headroom;
      };
    }
    o.send_now(setup_.self, std::move(gone));
  }
}

/// Sync may wait for what has been applied since.
void replica::tell_news(out& o) {
  if (const auto question = log_server_.news(next()))
    on(setup_.self, *question, o);
  const auto serves = !quarantine_.active() && is_member();
  if (clock_asked_ && (!serves || !clock_asked_->beyond || next() > *clock_asked_->beyond)) {
    clock_asked_.reset();
    o.send_now(setup_.self, clock_moved{serves ? state_view() : nullptr, next()});
  }
  if (!watched_) {
    backlog_.add(*setup_.state, o.now());
    return;
  }
  state_moved news;
  news.at = next();
  if (quarantine_.active())
    news = {nullptr, next(), errc::state_differs, payload{quarantine_.reason()}};
  else if (!is_member() && !follows())
    news = {nullptr, next(), errc::moved, why_moved()};
  else if (currency_.stale() && (watched_->beyond || !currency_.may_wait(o.now())))
    news = {nullptr, next(), errc::no_quorum, payload{currency_.reason()}};
  else if (currency_.stale() || (watched_->beyond && next() <= *watched_->beyond))
    return;
  else
    news.view = with_rules(state_view(), rules());
  news.backlog = backlog_.take(o.now());
  watched_.reset();
  o.send_now(setup_.self, std::move(news));
}

void replica::on(node_id from, const watch_state& msg, out& o) {
  if (!takes_reads() && defer(from, msg, o))
    return;
  if (msg.barrier == 0) {
    backlog_.set_wanted(msg.wants_backlog);
    watched_ = msg;
    if (!msg.beyond)
      currency_.watch_opened(o.now());
    tell_news(o);
  } else if (!quarantine_.active() && (is_member() || follows())) {
    query read;
    read.id = token{feed_read | msg.barrier};
    reads_.add(std::move(read));
    ask_for_barrier(reads_.open(o.now()), o);
    probe_for_reads(o);
  }
}

bool replica::answer_feed_read(token id, out& o) {
  if (id.value / feed_read != 1)
    return false;
  o.send_now(setup_.self, state_moved{with_rules(state_view(), rules()),
                                      next(),
                                      errc::ok,
                                      {},
                                      id.value % feed_read,
                                      backlog_.take(o.now())});
  return true;
}

void replica::check_currency(out& o) {
  backlog_.expire(o.now());
  currency_.update(o.now(), next(), setup_.self, ids_of(roster_.members), peers_);
  if (watched_)
    tell_news(o);
}

void replica::on(node_id from, const watch_clock& msg, out& o) {
  if (defer(from, msg, o))
    return;
  clock_asked_ = msg;
  tell_news(o);
}

void replica::on(node_id from, const node_command& msg, out& o) {
  if (defer_or_drop(from, msg, o))
    return;
  // What older programs run does not know such commands.
  if (quarantine_.active() || !is_member() || newest().level() < 2)
    return;
  command c;
  c.kind = command_kind::node;
  c.id = {no_session, msg.number};
  c.body = msg.body;
  propose fresh;
  fresh.commands.push_back(std::move(c));
  propose_now(std::move(fresh), o);
}

void replica::hash_own_state(out& o) {
  if (quarantine_.restoring()) {
    hashes_.replaced();  // a placeholder's hash would look like a divergence
    return;
  }
  o.send_now(setup_.self, hash_state{hashes_.id(), setup_.state->view(), next()});
}

void replica::on(node_id from, const state_hashed& msg, out& o) {
  if (defer(from, msg, o))
    return;
  if (!hashes_.done(msg.id, o.now(), msg.rested))
    return;
  divergence_.summed(msg.at, msg.hash);
  compare_states(o);
}

void replica::on(journal_rows rows, out& o) {
  if (running_)
    return defer_step(
        [rows = std::move(rows)](replica& self, out& later) mutable { self.on(std::move(rows), later); }, o);
  const auto complete = rows.complete;
  auto found = log_server_.rows(std::move(rows), next());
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

void replica::on(node_id from, const apply_entries& msg, out& o) {
  // Sync fetches the entries again if it gets no response.
  const auto bytes =
      std::transform_reduce(msg.entries.begin(), msg.entries.end(), std::size_t{0}, std::plus{},
                            [](const placed_batch& entry) { return entry.value.body.size(); });
  if (running_ && (is_backlog_full() || defer(from, msg, o, bytes)))
    return;
  if (deferred_.empty())
    executed_in_step_ = 0;
  apply_from(std::make_shared<apply_entries>(msg), next(), o);
}

void replica::apply_from(const std::shared_ptr<const apply_entries>& msg, log_index before, out& o) {
  while (!quarantine_.restoring() && msg->from <= next() &&
         next().value - msg->from.value < msg->entries.size()) {
    const auto& entry = msg->entries[next().value - msg->from.value];
    if (entry.epoch != epoch())
      break;  // of another history than this one
    if (!execute(
            entry, [msg, before](replica& self, out& later) { self.apply_from(msg, before, later); }, o))
      return;
  }
  const auto sealed = !epochs_.has_begun(epoch());
  if (next() > before && !sealed)
    pass_on(o);
  mind_seal(o);
  o.send_now(setup_.self, came_to{msg->transfer, next()});
}

void replica::pass_on(out& o) {
  ++generation_;
  // Where the epoch's roles do not run yet, their learner is told when they do.
  if (!epochs_.is_open())
    return;
  o.send_now(to_epoch(), setup_.self, fast_forward{here(), generation_});
  ask_for_barrier(reads_.reopen(o.now()), o);  // a fast-forward voids it
}

void replica::on(node_id from, const other_whole& msg, out& o) {
  if (defer(from, msg, o))
    return;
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
    quarantine_.begin_repair(msg.transfer, msg.other, std::move(runs));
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
  if (const auto failed = idle_executor().load())
    fatal_storage_error(failed->message);
  tell_rules();
  ENSURE(next() == at, text(setup_.self) + " replica: a state of another index than it says");
  divergence_.state_replaced(next(), point().state_hash);
  hashes_.replaced();
  replay_check::drop_all(o);
  flushes_.replaced();
  if (at != before) {
    rare(o, "replica: takes over a snapshot");
    o.count("snapshots_taken");
    log_.restart(next());
    o.erase(std::string{log_rows::prefix}, std::string{log_rows::end});
    o.note(severity::info, "advanced from index " + std::to_string(before.value) + " to " +
                               std::to_string(at.value) + " by installing a snapshot");
  }
  if (quarantine_.active()) {
    // The new state is no successor of the old one, so the reader must drop its cache.
    o.send_now(setup_.self, read_job{nullptr, next(), {}});
    end_quarantine(o);
  }
  answer_from_sessions(o);
  if (epochs_.has_begun(epoch()) && (at != before || ignored_deliveries))
    pass_on(o);
  mind_seal(o);
  compare_states(o);
}

// --- quarantine ----------------------------------------------------------------------------------

void replica::compare_states(out& o) {
  const auto found = divergence_.judge(roster_.members, o);
  if (found.diverged && !quarantine_.active())
    enter_quarantine(*found.diverged, o);
  hashes_.set_disputed(found.disputed.has_value());
  divergence_.track_dispute(found.disputed, roster_.members, o);
}

void replica::enter_quarantine(log_index diverged, out& o) {
  cut_views_.clear();
  quarantine_.enter(diverged, divergence_.agreed(), o);
  release_clients(o);
}

void replica::release_clients(out& o) {
  // These commands have been submitted, but this state's results cannot be trusted.
  auto left = waiting_.take_all(errc::unknown_outcome, payload{quarantine_.reason()});
  if (!left.clients.list.empty())
    o.send(setup_.self, std::move(left.clients));
  for (auto& [edge, list] : left.edges)
    o.send(edge, std::move(list));
  stop_service(o);
  told_ = {};  // the next tick reports it to the peers
  publish_stats(o);
}

void replica::stop_service(out& o) {
  passed_barrier_ = false;
  ask_for_barrier(reads_.clear(), o);
  // send_now: refusing service reveals nothing.
  o.send_now(setup_.self, quarantined{payload{quarantine_.reason()}});
  o.send_now(setup_.self, stop_serving{});
  tell_news(o);
}

void replica::advance_repair(out& o) {
  using ending = quorate::quarantine::repair_result::kind;
  const auto result = quarantine_.advance_repair(next(), log_, log_server_, o);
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
    told_ = {};  // the next tick reports it to the peers
  }
  publish_stats(o);
}

}  // namespace quorate
