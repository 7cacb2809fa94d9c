// SPDX-License-Identifier: BSD-3-Clause
// How a replica appends batches to its log, and has the executor follow it.
#include "actors/rare.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/messages/stored_texts.hpp"
#include "runtime/replica/program_duties.hpp"
#include "runtime/replica/replica.hpp"

#include <bit>

namespace quorate {

namespace {

/// A faulty handler may fail for every timer, so a group logs only this many different lines per period.
constexpr std::size_t logged_failures_max = 20;
constexpr duration failure_log_period = std::chrono::seconds{10};

/// The text of the last one that failed.
std::string why_thrown(const std::vector<outcome>& results) {
  for (auto i = results.rbegin(); i != results.rend(); ++i)
    if (i->code == errc::invalid_command)
      return "; " + std::string{handler_text_mark} + display_text(i->code, i->body.view());
  return {};
}

}  // namespace

bool replica::follows_learner() const {
  // Sync may have appended batches of a later epoch.
  return !skips_deliveries_ && (backlog_.empty() || backlog_.back().epoch == epoch());
}

void replica::on(node_id, const delivered& msg, out& o) {
  if (!counts(o))
    return rare(o, "replica: is delivered what an epoch has ordered behind its end");
  // There is no state to apply it to. The fast-forward after the snapshot has it delivered again.
  if (quarantine_.restoring())
    return;
  if (msg.generation != generation_)
    return rare(o, "replica: is delivered what a fast-forward has overtaken");
  skips_deliveries_ = skips_deliveries_ || backlog_.is_full();
  if (!follows_learner())
    return;
  // In the log, such a batch would outlive a corrected plug-in, and sync would spread it.
  ENSURE(msg.at > here() && count_commands(msg.value.body.view()) > 0,
         "the protocol " + newest().protocol() + " delivered batch " + text(msg.value.id) + " at cursor " +
             std::to_string(msg.at.value) + " after cursor " + std::to_string(here().value) +
             "; cursors must ascend, and a batch must hold commands (docs/internals/protocols.md#delivery)");
  backlog_.append({epoch(), msg.at, msg.value});
  run_backlog(o);
}

void replica::on(node_id, const apply_entries& msg, out& o) {
  if (quarantine_.restoring())
    return o.send_now(setup_.self, came_to{msg.transfer, next()});
  if (backlog_.append(msg, epoch()) && backlog_.back().epoch == epoch())
    pass_on(o);
  run_backlog(o);
}

void replica::pass_on(out& o) {
  ++generation_;
  skips_deliveries_ = false;
  // If the epoch's roles do not run yet, their learner is told when they do.
  if (!epochs_.is_open())
    return;
  o.send_now(group().to_epoch(), setup_.self, fast_forward{here(), generation_});
  reads_.void_points();
  ask_for_barrier(reads_.pending().reopen(o.now()), o);  // a fast-forward voids it
}

void replica::run_backlog(out& o) {
  for (std::size_t executed = 0; !state_.running(); ++executed) {
    const auto* entry = backlog_.front(o);
    if (entry == nullptr)
      break;
    ENSURE(entry->epoch == epoch(), "a batch is executed after the seal of its epoch");
    keep_awake(shard_sleep::work::shared, o);
    const auto record = await_result(*entry, o);
    if (!record)
      break;
    state_.idle().follow(*record);
    if (auto results = state_.try_here(*entry, intake_.size() > 0, executed, record->size())) {
      if (state_.idle().awaits_confirmation() || state_.idle().had_effects())
        hasten_confirmation(*entry, o);
      take_in(*entry, std::move(*results), o.now(), o);
      continue;
    }
    // Proposals and reads consult the clocks, and must not find a reason to read the changing store.
    if (shard_)
      resting_.observe_state(group(), o.node_now());
    // Now, so that the members execute it at the same time.
    if (has_programs() && entry->value.id.node == setup_.self &&
        state_.idle().calls_user_code(
            decode_commands(entry->value.body.view()).value_or(std::vector<command_view>{})))
      hasten_confirmation(*entry, o);
    state_.start(*entry, intake_.size() > 0, roster_.record, o.now());
    probe_for_reads(o);
  }
  // Most batches are executed before the next tick would save them.
  if (backlog_.size() > 1 && backlog_.is_short_of_memory())
    backlog_.save(o);
  if (skips_deliveries_ && backlog_.empty())
    pass_on(o);
  answer_transfers(false, o);
}

void replica::answer_transfers(bool all, out& o) {
  while (const auto transfer = backlog_.take_finished_transfer(all))
    o.send_now(setup_.self, came_to{*transfer, next()});
}

void replica::on(node_id, const batch_executed& msg, out& o) {
  if (!state_.ended(msg.index, o.now()))
    return;
  if (auto notice = state_.runs_trial() ? std::nullopt : state_.probe().executed())
    o.send_now(group().other_members(), std::move(*notice));  // it only ends a wait
  finish_batch(o);
}

void replica::finish_batch(out& o) {
  const auto hidden = state_.hidden_for(o.now());
  if (!hidden)
    return;
  if (*hidden > duration{})
    return o.set_timer(replica_timers::show_batch, std::chrono::ceil<std::chrono::milliseconds>(*hidden));
  const auto began = o.now() - state_.running_for(o.now());
  const auto* entry = backlog_.front(o);
  ENSURE(entry != nullptr, "the running batch has left the backlog");
  const auto is_trial = state_.runs_trial();
  auto results = state_.finish();
  if (is_trial)
    programs_->finish_trial(group(), o);
  else
    take_in(*entry, std::move(results), began, o);
  for (auto& postponed : postponed_.take())
    std::visit(
        [&]<class Message>(Message& msg) {
          if constexpr (std::is_same_v<Message, journal_rows>)
            on(std::move(msg), o);
          else
            on(postponed.first, msg, o);
        },
        postponed.second);
  if (upkeep_due_)
    upkeep(o);
  run_backlog(o);
}

void replica::take_in(const placed_batch& entry, std::vector<outcome> results, time_point began, out& o) {
  const auto& value = entry.value;
  const auto thrown = std::exchange(thrown_, state_.idle().thrown());
  // Once, and whenever there are twice as many: anybody may send such commands.
  if (std::bit_width(thrown_) > std::bit_width(thrown))
    o.note(severity::warning, "the state machine threw an exception for " + std::to_string(thrown_) +
                                  " commands" + why_thrown(results));
  log_handler_failures(o);
  lag_.executed(results.size(), o.now() - began);
  if (shard_)
    shard_->load.executed(results, o.now() - began);
  auto [record, was_followed] = state_.idle().take_record();
  // With its record, a replay calls no handler, which may have changed or may read a clock.
  const auto saves_record = was_followed || (programs_ && programs_->has_room_for_records());
  log_.append(entry, state_.idle(), o, saves_record ? record : payload{});
  cuts_.update_views(group(), o);
  tell_rules();
  divergence_.applied(next(), state_.point().state_hash);
  if (hashes_.due(next(), o.now()))
    hash_own_state(o);
  if (programs_)
    note_result(value.id.node, std::move(record), results, o);
  auto told = intake_.waiting().take(std::move(results));
  if (const auto own = told.edges.find(setup_.self); own != told.edges.end()) {
    own->second.batch = value.id;
    o.mark(value.id, batch_stage::delivered, began);
    o.mark(value.id, batch_stage::executed);
  }
  answer(std::move(told), true, o);
  state_advanced(o);
}

void replica::log_handler_failures(out& o) {
  for (const auto& line : state_.idle().handler_failures()) {
    if (o.node_now() - failures_logged_at_ >= failure_log_period) {
      logged_failures_.clear();
      failures_logged_at_ = o.node_now();
    }
    if (logged_failures_.size() < logged_failures_max && logged_failures_.insert(line).second)
      o.note(severity::warning, std::string{handler_text_mark} + line);
  }
}

void replica::state_advanced(out& o) {
  backlog_.advance(next());
  if (backlog_.drop_void(epoch(), o) && epochs_.has_begun(epoch()))
    pass_on(o);
  mind_seal(o);
  // The keys of a sealed shard are unavailable until the reconciler has started its children.
  if (shard_ && shard_->has_split_news(newest()))
    serve_shard(o);
  // The states within one message of sync are known to be outdated.
  if (backlog_.continues_chunk())
    return;
  serve_hold(o);
  release_reads(o);
  // Before the feed's view is sent, which spares the feed a read.
  const auto drives = read_effects();
  tell_news(o);
  announcer_.announce(group(), o);
  serve_clocks(o);
  if (drives)
    drive_effects(o);
  serve_programs(o);
}

}  // namespace quorate
