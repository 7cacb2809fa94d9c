// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/replica.hpp"

#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/limits.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "runtime/framework/effects/effects_driver.hpp"
#include "runtime/replica/dispute_duties.hpp"
#include "runtime/replica/program_duties.hpp"
#include "runtime/replica/question_numbers.hpp"
#include "runtime/replica/result_confirmation.hpp"
#include "runtime/replica/state_restore.hpp"

#include <algorithm>
#include <bit>

namespace quorate {

namespace {

/// The record from which the first epoch's roles start.
wire::Epoch first_epoch_of(const replica_setup& setup) {
  auto record = founding_epoch(setup.members, setup.protocol, setup.options);
  record.set_number(setup.epoch.value);
  record.set_level(setup.level);
  return record;
}

wire::Epoch founding_of(const replica_setup& setup) {
  if (setup.shard)
    return setup.shard->row->first();
  auto record = founding_epoch(setup.members, setup.protocol, setup.options,
                               setup.memory.of("replica.lag_max", 20'000));
  record.set_number(setup.epoch.value);
  record.set_users(setup.users);
  record.set_level(setup.level);
  return record;
}

// Behind by this much, asking the protocol for single batches is the slower way.
constexpr std::uint64_t far_behind = 1'024;

}  // namespace

replica::replica(replica_setup setup)
    : setup_(std::move(setup)), far_behind_(setup_.memory.of("replica.far_behind", far_behind)),
      state_(setup_, founding_of(setup_)), log_(setup_), backlog_(setup_),
      peers_(setup_.self, ids_of(setup_.members)),
      divergence_(setup_.self, ids_of(setup_.members), setup_.memory), hashes_(setup_.memory),
      quarantine_(setup_.self),
      epochs_(setup_.self, first_epoch_of(setup_)), roster_{nullptr, 0, setup_.members, {}, {}},
      desk_(setup_.self, setup_.boot, setup_.seat) {
  if (setup_.program.id != 0) {
    programs_ = std::make_shared<program_duties>(setup_);
    disputes_ = std::make_shared<dispute_duties>();
    confirmation_ = std::make_shared<result_confirmation>();
  }
  if (!setup_.shard)
    return;
  shard_.emplace(setup_.self, *setup_.shard, setup_.boot);
  state_.idle().run_as_shard();
  state_.idle().name_shard(*setup_.shard->row);
  epochs_.bar_below(setup_.shard->retired_below);
}

void replica::recover(const journal_view& saved) {
  if (const auto failed = state_.idle().load())
    fatal_storage_error(failed->message);
  if (const auto* program = setup_.shard ? nullptr : program_features::of(*setup_.machine))
    if (const auto conflict = program->check_schema(machine_view{*setup_.state}, true))
      fatal_storage_error(conflict->message);
  // The journal belongs to a later state than a placeholder, so it is neither read nor written.
  if (const auto lowest = state_restore::awaited_index(*setup_.state)) {
    quarantine_.await_restore(next(), *lowest, state_restore::was_dropped(*setup_.state));
    backlog_.advance(next());
    epochs_.recover_without_roles(epoch());
    count_members();
    return;
  }
  quarantine_.recover(saved);
  if (programs_)
    programs_->recover(saved);
  // The first results of a quarantined state are known to be wrong.
  log_.recover(saved, setup_, state_.idle(), setup_.checks_replay && !quarantine_.active());
  backlog_.recover(saved, next(), epoch());
  epochs_.recover(saved, epoch(), here(), log_.entries());
  count_members();
}

std::vector<journal_op> replica::execute_backlog(const journal_view& saved) {
  if (backlog_.empty())
    return {};
  out o;
  log_.start(*setup_.state, o);
  result_votes votes{setup_.self};
  votes.recover(saved);
  batch_backlog::scan(saved, next(), [&](const placed_batch& entry) {
    if (entry.epoch != epoch())
      return false;
    // Another member may have acknowledged the result that this one has voted for.
    const auto record = votes.own_record({next(), state_.idle().input_of(entry.value.body.view())});
    state_.idle().follow(record);
    static_cast<void>(state_.idle().apply(entry.value.body.view(), entry.epoch, entry.at, false));
    log_.append(entry, state_.idle(), o, record);
    return true;
  });
  backlog_.clear(o);
  const auto space = key_prefix_of(lasting_role(kind, group_id{shard_ ? setup_.shard->row->group() : 0}));
  std::vector<journal_op> rows;
  for (const auto& one : o.list())
    if (const auto* erase = std::get_if<erase_effect>(&one))
      rows.push_back({space + erase->from, space + erase->to, std::nullopt, true});
    // No digests without a record: the machine may be a stand-in.
    else if (const auto* save = std::get_if<save_effect>(&one); save != nullptr && save->batch)
      rows.push_back({space + save->key, save->value, save->batch, false});
  return rows;
}

void replica::start(out& o) {
  thrown_ = state_.idle().thrown();
  log_.start(*setup_.state, o);
  if (backlog_.empty())
    backlog_.clear(o);  // rows that are void
  if (machine_extensions::of(*setup_.machine).runs_actors()) {
    const auto* row = shard_ ? &*setup_.shard->row : nullptr;
    effects_ = std::make_shared<effects_driver>(effects_driver::setup_for(setup_.self, row, *setup_.machine));
    update_clock(o);
  }
  if (programs_) {
    programs_->begin(group());
    confirmation_->begin(group(), o);
  }
  peers_.begin(next(), o.now());
  o.note(severity::info, "starting at index " + std::to_string(next().value) + ", log begins at " +
                             std::to_string(log_.entries().first().value));
  o.set_timer(replica_timers::tick, setup_.timings.applied_every);
  keep_awake(shard_sleep::work::shared, o);
  tell_rules();
  divergence_.applied(next(), state_.point().state_hash);
  if (quarantine_.active()) {
    o.note(severity::error, quarantine_.reason() + " (detected before this start)");
    stop_service(o);
  }
  // What has executed a seal without having said so goes on from there.
  mind_seal(o);
  serve_hold(o);
  announcer_.announce(group(), o);
  o.send_now(setup_.self, came_to{{}, next()});
  broadcast_progress(o);
  publish_stats(o);
  if (is_member())
    o.send_now(setup_.self, ready{});
  else
    turn_away(o);
  serve_shard(o);
  serve_programs(o);
}

void replica::tell_rules() {
  if (const auto now = state_.rules(); now != told_rules_ && setup_.rules_changed)
    setup_.rules_changed(told_rules_ = now);
}

void replica::answer(waiters::answers results, bool are_results, out& o) {
  const auto send = [&](node_id to, auto list) {
    if (are_results)
      show_result(to, std::move(list), group(), o);
    else
      o.send_now(to, std::move(list));
  };
  if (!results.clients.list.empty())
    send(setup_.self, std::move(results.clients));
  for (auto& [edge, list] : results.edges)
    send(edge, std::move(list));
  for (const auto& own : results.own)
    desk_.executed(own);
}

// --- keeping each other informed -----------------------------------------------------------------

void replica::on(timer_tag tag, out& o) {
  if (tag == replica_timers::probe)
    return probe_for_reads(o);
  if (tag == replica_timers::show_batch)
    return finish_batch(o);
  if (tag == replica_timers::await_result)
    return run_backlog(o);
  if (tag == replica_timers::wake_up) {
    // The next tick proposes the skip, or a later sleep sets the alarm again.
    if (resting_.next_due())
      keep_awake(shard_sleep::work::local, o);
    return;
  }
  if (tag == replica_timers::expire_cuts) {
    cuts_.expire_views(group(), o);
    // A sealed shard may be asleep, and is kept for as long as it reports a view.
    if (is_sealed(newest()) && !cuts_.has_views())
      serve_shard(o);
    return;
  }
  if (tag == replica_timers::run_effects)
    return serve_effects(o);
  if (tag == replica_timers::watch_timers)
    return watch_timers(o);
  if (tag == replica_timers::next_barrier)
    return open_barrier(o);
  tick(o);
}

void replica::tick(out& o) {
  o.set_timer(replica_timers::tick, setup_.timings.applied_every);
  if (backlog_.tick(o))
    reports_.sync_soon();
  state_.warn_if_stalled(o);
  intake_.expire_forwarded(group(), o.now());
  measure_lag(o);
  upkeep(o);
  compare_states(o);
  tick_programs(o);
  broadcast_progress(o);
  // Who follows has nobody's batches to go by, and the others say how far they are once a second at rest.
  if (!is_member() &&
      (std::ranges::none_of(others(), [&](node_id n) { return peers_.heard_at(n).has_value(); }) ||
       announcer_.may_have_been_removed(group(), o.now())))
    ask_peers(others(), question_numbers::any_report, o);
  trim(o);
  check_currency(o);
  publish_stats(o);
  reads_.update_links(group());
  // The learner may have lost it while it was being started: asking again for an open one is harmless.
  ask_for_barrier(reads_.overdue(group(), o.now()), o);
  if (quarantine_.repairing() || quarantine_.may_leave())
    request_repair(o);
  else if (peers_.stuck(next(), batches_arrive(), o.now()) && backlog_.empty())
    ask_for_sync(o);
  if (hashes_.due_at_rest(next(), o.now()))
    hash_own_state(o);
  serve_desk(o);
  serve_hold(o);
  ask_for_clocks(o);
  serve_effects(o);
  sleep_when_idle(o);
  run_backlog(o);
}

void replica::measure_lag(out& o) {
  const auto before = lag_.own();
  lag_.tick({next(), backlog_.end(), reports_.unsynced_for(o.now())}, peers_, o.now());
  lag_.estimate_queue(backlog_.commands() + postponed_.commands(), state_.running_for(o.now()));
  const auto& own = lag_.own();
  const auto is_lagging = own.pace == member_pace::lagging;
  peers_.set_lagging(setup_.self, is_lagging);
  for (const auto node : others())
    peers_.set_lagging(node, lag_.of(peers_.applied(node)).pace == member_pace::lagging);
  if (shard_ && own != before)
    o.send_now(setup_.self, own);
  if (own != lag_status{})
    keep_awake(shard_sleep::work::local, o);
  if (is_lagging == (before.pace == member_pace::lagging) || !lag_.has_caught_up())
    return;
  if (is_lagging)
    o.note(severity::warning, "this replica is " + std::to_string(own.lag / 1s) +
                                  " s behind its group; check this node's disk, CPU and network");
  else
    o.note(severity::info, "this replica no longer lags behind its group");
}

void replica::upkeep(out& o) {
  upkeep_due_ = state_.running();
  if (upkeep_due_)
    return;
  log_.flush_when_due(*setup_.state, o.now());
  if (log_.purge_below(log_index{state_.idle().erased_responses().purged_below()}, *setup_.state))
    keep_awake(shard_sleep::work::shared, o);
  advance_repair(o);
  expire_keys(o);
  if (!shard_)
    return;
  shard_->serve_store(group(), o.now());
  shard_->load.sample(*setup_.machine, *setup_.state, next(), shard_->sleep.about_to_sleep(o.now()), o.now());
}

bool replica::batches_arrive() const {
  return std::ranges::any_of(roster_.members, [&](const member& m) {
    return m.id != setup_.self && setup_.account->arriving(m.id);
  });
}

void replica::broadcast_progress(out& o) {
  const auto to = reports_.take_due(group(), shard_ && shard_->sleep.working(), o.now());
  if (to.empty())
    return;
  tell_progress(to, progress(), o);
  if (shard_)
    shard_->sleep.reported();
}

void replica::report_to_all(out& o) {
  tell_progress(reports_.take_all(group(), o.now()), progress(), o);
}

wire::Applied replica::progress() const {
  wire::Applied msg;
  msg.set_next(next().value);
  msg.set_state_hash(state_.point().state_hash);
  msg.set_first(log_.entries().first().value);
  msg.set_epoch(epoch().value);
  msg.set_closed(epochs_.closed_below().value);
  msg.set_busy(static_cast<std::uint32_t>(std::bit_width(intake_.size())));
  msg.set_durable(quarantine_.trusted(next()).value);
  msg.set_quarantined(quarantine_.active());
  divergence_.report(next(), msg);
  if (has_programs())
    msg.set_refused_below(programs_->programs()->refused_below());
  if (shard_) {
    msg.set_working(shard_->sleep.working());
    msg.set_assigned(shard_->assigned().row->plan());
  } else if (newest().observers_size() > 1 && is_member()) {
    msg.set_next_everywhere(next_everywhere());
  }
  return msg;
}

std::uint64_t replica::next_everywhere() const {
  auto lowest = next();
  const auto count = [&](const wire::Member& node) {
    if (const node_id id{node.id()}; id != setup_.self)
      lowest = std::min(lowest, peers_.applied(id));
  };
  std::ranges::for_each(newest().members(), count);
  std::ranges::for_each(newest().observers(), count, &wire::Observer::node);
  return std::max(lowest.value, heard_everywhere_);
}

void replica::tell_progress(const std::vector<node_id>& to, wire::Applied msg, out& o) {
  if (effects_)
    msg.set_wall_ms(majority_clock::to_ms(o.wall_time()));
  reports_.send(to, std::move(msg), o);
}

void replica::ask_peers(const std::vector<node_id>& to, std::uint64_t number, out& o,
                        const std::string& protocol, const std::map<std::string, std::string>& options) {
  ENSURE(number != 0, "a question with the number 0 would get no answer");
  auto msg = progress();
  msg.set_question(number);
  if (!protocol.empty())
    msg.set_protocol(protocol);
  for (const auto& [name, value] : options) {
    auto* option = msg.add_options();
    option->set_name(name);
    option->set_value(value);
  }
  tell_progress(to, std::move(msg), o);
}

void replica::on(node_id from, const wire::Applied& msg, out& o) {
  if (from == setup_.self)
    reports_.synced();
  else if (const auto last = peers_.heard_at(from); !last || o.now() - *last > 1500ms)
    reports_.report_soon();  // a node that has started is not ready until it has heard a majority
  peers_.heard_now(from, o.now());
  // Until it has passed a barrier, this replica keeps reads at all members from overtaking a slow batch.
  if (setup_.threads && group().takes_commands() && (from != setup_.self || roster_.members.size() == 1) &&
      reads_.add_first_read())
    open_barrier(o);
  if (peers_.quarantined().contains(from) && !msg.quarantined())
    divergence_.peer_repaired(from);
  peers_.heard(from, log_index{msg.next()}, log_index{msg.durable()}, msg.quarantined());
  peers_.busy(from, msg.busy());
  heard_everywhere_ = std::max(heard_everywhere_, msg.next_everywhere());
  if (programs_)
    programs_->heard_refusals(log_index{msg.refused_below()});
  hear_of_epochs(from, msg, o);
  if (from == setup_.self)
    return;
  hear_for_duties(from, msg, o);
  divergence_.heard(from, msg);
  compare_states(o);
  if (peers_.lags(from, log_index{msg.next()}, next(), o.now()) && !quarantine_.active() &&
      !msg.quarantined())
    o.send_now(setup_.self, peer_lags{from, log_index{msg.next()}});
  if (msg.next() > next().value + far_behind_ && peers_.stands_at(next()) && backlog_.empty() &&
      !msg.quarantined()) {
    rare(o, "replica: is far behind");
    ask_for_sync(o);
  }
}

void replica::trim(out& o) {
  if (disputes_ && disputes_->needs_log(o.now()))
    return;
  // A repair replays this node's own log on the snapshot.
  if (const auto at = staging_.staged_at(); at && quarantine_.diverged_at())
    log_.server().hold_for(setup_.self, *at, o.now());
  log_.trim(group(), o);
}

void replica::publish_stats(out& o) {
  replica_stats figures;
  figures.stalled_for = state_.stalled_for(o.now());
  figures.next = next().value;
  figures.durable = peers_.durable_of(setup_.self).value;
  figures.log_first = log_.entries().first().value;
  figures.backlog = backlog_.size();
  figures.lag = lag_.own();
  for (const auto node : others())
    if (peers_.heard_at(node))
      figures.lag_of_others[node] = lag_.of(peers_.applied(node));
  // If all members have crashed, an acknowledged write may exist only in their votes.
  if (shard_ || !setup_.threads || !is_member() || reads_.has_passed_barrier())
    lag_.check_start(next(), peers_);
  figures.catching_up = !lag_.has_caught_up() || desk_.is_publishing();
  if (has_programs()) {
    figures.catching_up = figures.catching_up || programs_->has_outdated_announcement(group());
    figures.programs = programs_->status(disputes_->possible_winners(group(), o.now()), group(), o.now());
  }
  figures.waiting = intake_.size();
  figures.sessions = state_.sessions();
  figures.thrown = thrown_;
  figures.divergences = divergence_.differing().size();
  figures.quarantine = quarantine_.reason();
  figures.not_served_by = peers_.quarantined();
  figures.state_hash = state_.point().state_hash;
  for (const auto n : others())
    figures.others[n] = peers_.applied(n).value;
  figures.next_everywhere = shard_ ? 0 : next_everywhere();
  figures.epoch = roster_.record;
  figures.member = is_member();
  figures.closed = epochs_.closed_below().value;
  desk_.report_under_way(figures);
  figures.new_disks = desk_.new_disks(newest(), o.now());
  figures.invited = desk_.invited(o.now());
  figures.backup_ms = cuts_.observed().saved().ms();
  figures.backup_bytes = cuts_.observed().saved().bytes();
  o.send_now(setup_.self, std::move(figures));
  if (!shard_)
    o.send_now(setup_.self, replica_load{intake_.size(), quarantine_.active(), lag_.own()});
}

void replica::verify() const {
  const auto who = [&] { return "replica " + text(setup_.self) + ": "; };
  log_.verify(group());
  reads_.verify();
  intake_.verify(group());
  ENSURE(!quarantine_.active() || (intake_.size() == 0 && reads_.empty()),
         who() + "is in quarantine, and somebody waits for it");
  reports_.verify(group());
  cuts_.verify(group());
  ENSURE(peers_.durable().size() == roster_.members.size() && !peers_.quarantined().contains(setup_.self),
         who() + "counts nodes that are no members");
  quarantine_.verify();
  backlog_.verify(next());
  ENSURE(state_.running() || postponed_.empty(), who() + "has postponed messages, and no batch is running");
  epochs_.verify(newest());
}

}  // namespace quorate
