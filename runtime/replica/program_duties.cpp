// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/program_duties.hpp"

#include "actors/disk_backed.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/replica/batch_guard.hpp"
#include "runtime/replica/copy_space.hpp"
#include "runtime/replica/program_notes.hpp"
#include "runtime/replica/program_state.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration records_in_memory_for = 2s;
constexpr duration unconfirmed_held_for = 5s;
constexpr duration step_held_for = 2s;
constexpr duration announce_pause_min = 500ms;
constexpr duration announce_pause_max = 8s;
/// In units of `suspect_after`. Then members with a new program go on without a silent one that had the old.
constexpr int waive_after_suspicions = 30;

}  // namespace

program_duties::program_duties(const replica_setup& setup)
    : own_(setup.program), group_(setup.shard ? setup.shard->row->group() : 0),
      has_user_code_(!machine_extensions::of(*setup.machine).is_built_in()), agreement_(setup.self, own_.id),
      archive_(setup.memory), hangs_(own_, group_) {}

void program_duties::adopt(shared_programs programs, node_id self) {
  programs_ = std::move(programs);
  is_direct_ = !programs_ || (programs_->program() == own_.id && !agrees_on_results(*programs_) &&
                              !has_crashed_alone(*programs_, self));
}

void program_duties::begin(const replica_view& group, effects& o) {
  auto& state = group.state.idle();
  state.watch_handlers(own_.crashes);
  adopt(state.programs(), group.self());
  agreement_.advance(group.next());
  waiting_.reset();
  confirming_.reset();
  crashed_in_.reset();
  trial_.reset();
  archive_.expire(time_point::max());
  executed_alone_below_ = group.next();
  gate_.give_up_before(time_point::max(), o);
  if (programs_ && machine_extensions::of(*group.setup.machine).runs_actors())
    gate_.require(group.next());
}

result_agreement::situation program_duties::situation(const replica_view& group) const {
  constexpr std::size_t sources_max = 3;
  result_agreement::situation at;
  at.next = group.next();
  at.hash = group.state.point().state_hash;
  at.epoch = group.epoch();
  at.members = ids_of(group.roster.members);
  // The journal of a placeholder has not been read.
  at.votes = group.is_member() && !group.quarantine.restoring();
  at.programs = programs_;
  at.sources = group.peers.ahead_of(at.next);
  at.sources.resize(std::min(at.sources.size(), sources_max));
  at.is_sound = !group.quarantine.active();
  at.is_stopping = is_stopping_;
  at.patience = group.timeout(group.setup.timings.suspect_after / 2);
  at.round_trip = group.setup.account->longest_round_trip(at.members);
  return at;
}

// --- execution -----------------------------------------------------------------------------------

quarantine::replay_filter program_duties::repair_filter(log_index snapshot) {
  // A replay may diverge again, so a newer snapshot is better. But its source may be waiting for this node's result.
  const auto is_source_stuck = std::exchange(last_repair_snapshot_, snapshot) == snapshot;
  return [may_replay = is_direct_ || is_source_stuck, own = own_.id](const executor& state,
                                                                     std::string_view body) {
    return !state.calls_handlers(body) ||
           (may_replay && state.programs()->program() == own && !agrees_on_results(*state.programs()));
  };
}

result_agreement::advice program_duties::next_step(const placed_batch& batch, const replica_view& group,
                                                   effects& o) {
  using enum result_agreement::advice::kind;
  const auto next = group.next();
  if (!waiting_) {
    const auto& state = group.state.idle();
    const auto body = batch.value.body.view();
    const auto has_crashed = own_.crashes && own_.crashes->has_crash(group_, next);
    if ((is_direct_ && !agreement_.votes().has_voted_at(next) && !has_crashed) || !state.calls_handlers(body))
      return {follow};
    if (has_crashed)
      crashed_in_ = crashed_call(*own_.crashes, group_, next, body);
    waiting_ = {next, state.input_of(body)};
  }
  // Its repair would have to replay these batches. This way the next snapshot is beyond them.
  if (group.quarantine.active())
    return {wait, {}, 0, time_point::max()};
  auto advice = agreement_.decide(waiting_->input, situation(group), o);
  if (advice.what == follow && agrees_on_results(*programs_))
    confirming_ = advice.output;
  return advice;
}

std::function<void()> program_duties::begin_trial(std::vector<placed_batch> batches,
                                                  const replica_view& group) {
  if (!trial_)
    trial_ = std::make_shared<batch_trial>();
  trial_->prepare(group.state.idle(), group.state.view(), std::move(batches));
  return [trial = trial_] { trial->run(); };
}

void program_duties::finish_trial(const replica_view& group, effects& o) {
  agreement_.add_tried(trial_->take_results(), situation(group), o);
}

void program_duties::executed(payload record, log_index log_first, const replica_view& group, effects& o) {
  const auto& state = group.state.idle();
  const auto next = group.next();
  waiting_.reset();
  agreement_.advance(next);
  if (state.programs() != programs_) {
    if (programs_)
      note_program_changes(*programs_, *state.programs(), o);
    // Batches from before the first announcement have not been watched.
    else if (machine_extensions::of(*group.setup.machine).runs_actors())
      gate_.require(next);
    adopt(state.programs(), group.self());
  }
  if (auto call = std::exchange(crashed_in_, std::nullopt))
    if (const auto applied = batch_record::parse(record.view()); applied && applied->crashes.empty())
      crash_report_.begin(std::move(*call), o.now());
  if (!record.empty() && confirming_ != state.point().state_hash)
    executed_alone_below_ = next;
  if (!record.empty())
    archive_.add({log_index{next.value - 1}, state.digest(), std::move(record)}, o.now());
  for (const auto& asked : archive_.take_due(next))
    serve(asked, log_first, group, o);

  if (state.had_effects())
    gate_.require(next);
  if (std::exchange(confirming_, std::nullopt) == state.point().state_hash) {
    gate_.confirm(next, o);
  } else if (state.had_effects() && group.takes_commands() && !group.roster.recipients.empty()) {
    wire::ResultExchange msg;
    msg.set_kind(wire::ResultExchange::CONFIRM);
    msg.set_next(next.value);
    msg.set_hash(state.point().state_hash);
    // At once: a deterministic handler gives the same hash after a crash, and another one is stopped by the replay's check.
    o.send_box(group.roster.recipients, box::of(std::move(msg)), true);
  }
}

// --- messages ------------------------------------------------------------------------------------

void program_duties::on(node_id from, const wire::ResultExchange& msg, log_index log_first,
                        const replica_view& group, effects& o) {
  if (!programs_ || group.quarantine.restoring())
    return;
  const auto is_inquiry = msg.kind() == wire::ResultExchange::INQUIRE;
  if (!is_inquiry)
    agreement_.on(from, msg, situation(group), o);
  if (!is_inquiry && (msg.kind() != wire::ResultExchange::FETCH || group.quarantine.active()))
    return;
  serve(is_inquiry ? result_archive::request{from, wire::ResultExchange::DIGESTS, log_index{msg.from()}}
                   : result_archive::request{from, wire::ResultExchange::APPLIED, log_index{msg.next()}},
        log_first, group, o);
}

void program_duties::serve(const result_archive::request& asked, log_index log_first,
                           const replica_view& group, effects& o) {
  if (const auto found = archive_.serve(asked, group.next(), o))
    respond(*found, log_first, group, o);
}

void program_duties::take_rows(journal_rows rows, log_index log_first, const replica_view& group,
                               effects& o) {
  if (const auto found = archive_.take_rows(std::move(rows)); found && programs_)
    respond(*found, log_first, group, o);
}

void program_duties::respond(const result_archive::response& found, log_index log_first,
                             const replica_view& group, effects& o) const {
  auto msg = agreement_.message(found.to.kind, situation(group));
  msg.set_from(found.to.from.value);
  msg.set_first(log_first.value);
  for (const auto& [index, digest, record] : found.results) {
    auto& result = *msg.add_results();
    result.set_index(index.value);
    result.set_input(digest.input);
    result.set_output(digest.output);
    result.set_record(std::string{record.view()});
  }
  // At once: a result has been chosen by durable votes, or follows from a batch that a majority has on disk.
  o.send_box({found.to.peer}, box::of(std::move(msg)), true);
}

void program_duties::step_aside(const replica_view& group, effects& o) {
  is_stopping_ = true;
  if (auto others = group.other_members(); programs_ && !others.empty())
    o.send_box(std::move(others), box::of(agreement_.message(wire::ResultExchange::STATUS, situation(group))),
               true);
}

// --- upkeep --------------------------------------------------------------------------------------

void program_duties::tick(log_index backlog_end, const replica_view& group, effects& o) {
  if (own_.crashes)
    own_.crashes->forget(group_, group.peers.durable_of(group.self()));
  if (group_ == group_id{0})
    hangs_.tick_queries(group.setup.timings.applied_every);
  if (!programs_)
    return;
  hangs_.tick(group.state.running_for(o.now()), group.setup.timings.applied_every);
  const auto* disk = disk_backed::of(*group.setup.state);
  has_room_for_records_ = disk == nullptr || copy_space::may_hold_log(disk->space());
  archive_.expire(o.now() - records_in_memory_for);
  agreement_.votes().erase_rows(o);
  gate_.give_up_before(o.now() - unconfirmed_held_for, o);
  if (is_direct_ && !group.state.running())
    trial_.reset();
  if (agreement_.waited(o.now()) < waive_after_suspicions * group.setup.timings.suspect_after)
    return;
  // A refusal needs an administrator, because the silent member may have executed the call.
  if (const auto record = batch_record::parse(agreement_.awaited_record().view());
      record && record->crashes.empty())
    force(backlog_end, group, o);
}

void program_duties::rest() {
  trial_.reset();
  archive_.expire(time_point::max());
}

bool program_duties::has_outdated_announcement(const replica_view& group) const {
  const auto* announced = programs_ ? announcement_of(*programs_, group.self()) : nullptr;
  return announced != nullptr && announced->program() != own_.id && lacks_announcement(group);
}

bool program_duties::lacks_announcement(const replica_view& group) const {
  const auto& record = group.state.record();
  if ((!programs_ && !has_user_code_) || record.level() < programs_level || record.ended() ||
      !group.takes_commands())
    return false;
  const auto* announced = programs_ ? announcement_of(*programs_, group.self()) : nullptr;
  return announced == nullptr || announced->program() != own_.id || announced->confirms() != own_.confirms;
}

std::optional<payload> program_duties::take_announcement(const replica_view& group, time_point now) {
  if (!lacks_announcement(group)) {
    announce_at_ = {};
    announce_pause_ = {};
    return std::nullopt;
  }
  if (now < announce_at_ || !group.epochs.is_open())
    return std::nullopt;
  announce_pause_ = std::clamp(2 * announce_pause_, announce_pause_min, announce_pause_max);
  announce_at_ = now + announce_pause_;
  wire::ProgramCommand command;
  command.mutable_announce()->set_node(group.self().value);
  command.mutable_announce()->set_program(own_.id);
  command.mutable_announce()->set_confirms(own_.confirms);
  return payload{command.SerializeAsString()};
}

std::optional<payload> program_duties::take_crash_report(const replica_view& group, time_point now) {
  auto call = crash_report_.take_due(now, [&](const wire::HandlerCall& crashed) {
    return programs_->program() != own_.id || !group.is_member() ||
           has_crashed_alone(*programs_, group.self()) ||
           std::ranges::any_of(programs_->suspensions(),
                               [&](const auto& one) { return is_same_call(one, crashed); });
  });
  if (!call || !group.takes_commands())
    return std::nullopt;
  wire::ProgramCommand command;
  command.mutable_crash()->set_node(group.self().value);
  command.mutable_crash()->set_program(own_.id);
  *command.mutable_crash()->mutable_call() = std::move(*call);
  return payload{command.SerializeAsString()};
}

std::optional<wire::Change> program_duties::step_once_confirmed(std::optional<wire::Change> due,
                                                                log_index confirmed, time_point now) {
  // A step that is still due is offered again.
  if (held_step_ && (now > held_step_->until ||
                     (due && due->SerializeAsString() != held_step_->change.SerializeAsString())))
    held_step_.reset();
  if (due && (due->kind() == wire::Change::CANCEL_SPLIT || due->kind() == wire::Change::END))
    return due;
  if (due)
    held_step_ = held_step{std::move(*due), held_step_ ? held_step_->awaits : executed_alone_below_,
                           now + step_held_for};
  if (!held_step_ || held_step_->awaits > confirmed)
    return std::nullopt;
  return std::exchange(held_step_, std::nullopt)->change;
}

// --- administrators ------------------------------------------------------------------------------

void program_duties::force(log_index backlog_end, const replica_view& group, effects& o) {
  const auto missing = programs_ ? agreement_.missing_voters(situation(group)) : std::vector<node_id>{};
  if (!missing.empty() && agreement_.waive_below(backlog_end))
    o.note(severity::warning, "a majority decides the results from index " +
                                  std::to_string(group.next().value) + " on without " +
                                  name_of(missing.front(), group.roster.members) +
                                  "; one that only this member has acknowledged may change");
}

std::shared_ptr<const program_status> program_duties::status(std::optional<std::vector<node_id>> winners,
                                                             const replica_view& group, time_point now) {
  using std::chrono::floor;
  using std::chrono::seconds;
  if (!programs_)
    return nullptr;
  const auto waited = agreement_.waited(now) >= 2s ? floor<seconds>(agreement_.waited(now)) : seconds{};
  if (auto slow = hangs_.slow_call(); slow || waited > seconds{} || winners)
    return std::make_shared<const program_status>(program_status{
        programs_, waited,
        waited > seconds{} ? agreement_.missing_voters(situation(group)) : std::vector<node_id>{},
        std::move(slow), floor<seconds>(hangs_.running_for()), std::move(winners)});
  if (!quiet_status_ || quiet_status_->state != programs_)
    quiet_status_ = std::make_shared<const program_status>(program_status{programs_});
  return quiet_status_;
}

}  // namespace quorate
