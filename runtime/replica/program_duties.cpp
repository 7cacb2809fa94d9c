// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/program_duties.hpp"

#include "actors/disk_backed.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/replica/batch_guard.hpp"
#include "runtime/replica/copy_space.hpp"
#include "runtime/replica/program_notes.hpp"
#include "runtime/replica/program_state.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration records_in_memory_for = 2s;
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
  if (own_.crashes && programs && programs->program() == own_.id) {
    // An administrator has resumed the handlers.
    if (programs_ && programs_->program() == own_.id && !programs_->suspensions().empty() &&
        programs->suspensions().empty())
      own_.crashes->forget_suspect_commands();
    for (const auto& one : programs->suspensions())
      own_.crashes->add_suspect(one.actor(), one.message());
  }
  programs_ = std::move(programs);
  is_direct_ = !programs_ || (programs_->program() == own_.id && !agrees_on_results(*programs_) &&
                              !has_crashed_alone(*programs_, self));
}

void program_duties::begin(const replica_view& group) {
  auto& state = group.state.idle();
  state.watch_handlers(own_);
  adopt(state.programs(), group.self());
  agreement_.advance(group.next());
  waiting_.reset();
  screened_.reset();
  is_sampled_ = false;
  confirming_.reset();
  crashed_in_.reset();
  trial_.reset();
  archive_.expire(time_point::max());
  executed_alone_below_ = group.next();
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
  at.hands_over_state = hands_over_;
  at.shows_only_confirmed = shows_only_confirmed(programs_.get(), group.state.record().level());
  at.patience = group.timeout(group.setup.timings.suspect_after / 2);
  at.round_trip = group.setup.account->longest_round_trip(at.members);
  return at;
}

// --- execution -----------------------------------------------------------------------------------

quarantine::replay_filter program_duties::repair_filter(log_index snapshot) {
  // A replay may diverge again, so a newer snapshot is better. But its source may be waiting for this node's result.
  const auto is_source_stuck = std::exchange(last_repair_snapshot_, snapshot) == snapshot;
  const auto has_suspects = own_.crashes && own_.crashes->has_suspect_commands();
  return [may_replay = (is_direct_ && !has_suspects) || is_source_stuck,
          own = own_.id](const executor& state, std::string_view body) {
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
    const auto is_alone =
        is_direct_ && !agreement_.votes().has_voted_at(next) && !has_crashed && next >= refused_below_;
    const auto has_suspects = screened_ || (own_.crashes && own_.crashes->has_suspect_commands());
    hands_over_ = state.shows_only_confirmed() && state.hands_over_state(body);
    if (!hands_over_ && ((is_alone && !has_suspects) || !state.calls_handlers(body)))
      return {follow};
    if (auto step = is_alone && !hands_over_ ? screen() : std::nullopt)
      return std::move(*step);
    if (has_crashed)
      crashed_in_ = crashed_call(*own_.crashes, group_, next, body);
    if (crashed_in_ && own_.probes && state.shows_only_confirmed())
      crashed_in_->set_scope(wire::HandlerCall::NONE);
    waiting_ = {next, state.input_of(body)};
  }
  // Its repair would have to replay these batches. This way the next snapshot is beyond them.
  if (group.quarantine.active())
    return {wait, {}, 0, time_point::max()};
  auto advice = agree(group, o);
  if (advice.what != follow)
    return advice;
  if (own_.probes && programs_->program() != own_.id && !hands_over_ && !std::exchange(is_sampled_, true) &&
      sampler_.wants(advice.record.view(), o.now()))
    return advise_trial(trial_kind::sample);
  if (hands_over_ || agrees_on_results(*programs_))
    confirming_ = advice.output;
  return advice;
}

result_agreement::advice program_duties::advise_trial(trial_kind kind) {
  trial_kind_ = kind;
  return {result_agreement::advice::kind::try_out};
}

std::optional<result_agreement::advice> program_duties::screen() {
  if (!screened_)
    return advise_trial(trial_kind::screening);
  const auto& bytes = screened_->record;
  const auto record = batch_record::parse(bytes.view());
  ENSURE(record, "the record of a trial cannot be read");
  // Other replicas keep no record of that size either.
  if (record->crashes.empty())
    return result_agreement::advice{result_agreement::advice::kind::follow,
                                    bytes.size() <= batch_record_bytes_max ? bytes : payload{}};
  crashed_in_ = record->crashes.front();
  return std::nullopt;
}

result_agreement::advice program_duties::agree(const replica_view& group, effects& o) {
  using enum result_agreement::advice::kind;
  auto advice = agreement_.decide(waiting_->input, situation(group), o);
  // Another trial would crash the same probes.
  if (advice.what == try_out && screened_ && screened_->record.size() <= batch_record_bytes_max) {
    agreement_.add_tried({*std::exchange(screened_, std::nullopt)}, situation(group), o);
    advice = agreement_.decide(waiting_->input, situation(group), o);
  }
  return advice.what == try_out ? advise_trial(trial_kind::proposal) : advice;
}

std::function<void()> program_duties::begin_trial(batch_backlog& backlog, bool awaited,
                                                  const replica_view& group) {
  if (!trial_)
    trial_ = std::make_shared<batch_trial>();
  const auto batches = trial_kind_ == trial_kind::proposal ? batch_trial::batches_max : 1;
  trial_->prepare(group.state.idle(), group.state.view(), backlog.leading(batches, batch_trial::commands_max),
                  trial_kind_, awaited && trial_kind_ == trial_kind::screening);
  return [trial = trial_] { trial->run(); };
}

void program_duties::finish_trial(const replica_view& group, effects& o) {
  auto results = trial_->take_results();
  if (trial_kind_ == trial_kind::screening)
    screened_ = std::move(results.front());
  else if (trial_kind_ == trial_kind::proposal)
    agreement_.add_tried(results, situation(group), o);
  else
    sampler_.sampled(results.front().record.view());
  if (const auto& call = sampler_.failure(); call && trial_kind_ == trial_kind::sample)
    o.note(severity::error, describe_call(call->actor(), call->message(), {}) +
                                " crashes this node's program, but not the group's; roll this node back" +
                                key_note(call->key()));
}

bool program_duties::executed(payload record, log_index log_first, const replica_view& group, effects& o) {
  const auto& state = group.state.idle();
  const auto next = group.next();
  waiting_.reset();
  screened_.reset();
  is_sampled_ = false;
  agreement_.advance(next);
  if (state.programs() != programs_) {
    if (programs_)
      note_program_changes(*programs_, *state.programs(), o);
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
  return std::exchange(confirming_, std::nullopt) == state.point().state_hash;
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
  if (is_direct_ && !group.state.running() && !(own_.crashes && own_.crashes->has_suspect_commands()))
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

wire::ProgramAnnouncement program_duties::own_announcement(const replica_view& group) const {
  wire::ProgramAnnouncement own;
  own.set_node(group.self().value);
  own.set_program(own_.id);
  own.set_confirms(own_.confirms == true);
  own.set_shows_unconfirmed(own_.confirms == false && group.state.record().level() >= confirmation_level);
  return own;
}

bool program_duties::lacks_announcement(const replica_view& group) const {
  const auto& record = group.state.record();
  if ((!programs_ && !has_user_code_) || record.level() < programs_level || record.ended() ||
      !group.takes_commands())
    return false;
  const auto* announced = programs_ ? announcement_of(*programs_, group.self()) : nullptr;
  const auto own = own_announcement(group);
  return announced == nullptr || announced->program() != own.program() ||
         announced->confirms() != own.confirms() || announced->shows_unconfirmed() != own.shows_unconfirmed();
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
  *command.mutable_announce() = own_announcement(group);
  return payload{command.SerializeAsString()};
}

std::optional<payload> program_duties::take_crash_report(const replica_view& group, time_point now) {
  auto call = crash_report_.take_due(now, [&](const wire::HandlerCall& crashed) {
    return programs_->program() != own_.id || !group.is_member() ||
           has_crashed_alone(*programs_, group.self()) ||
           std::ranges::any_of(programs_->suspensions(), [&](const auto& one) {
             return is_same_call(one, crashed) ||
                    (one.scope() != wire::HandlerCall::KEY && is_same_type(one, crashed));
           });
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
  auto failed_sample = programs_->program() != own_.id ? sampler_.failure() : std::nullopt;
  if (auto slow = hangs_.slow_call(); slow || waited > seconds{} || winners || failed_sample)
    return std::make_shared<const program_status>(program_status{
        programs_, waited,
        waited > seconds{} ? agreement_.missing_voters(situation(group)) : std::vector<node_id>{},
        std::move(slow), floor<seconds>(hangs_.running_for()), std::move(winners), std::move(failed_sample)});
  if (!quiet_status_ || quiet_status_->state != programs_)
    quiet_status_ = std::make_shared<const program_status>(program_status{programs_});
  return quiet_status_;
}

}  // namespace quorate
