// SPDX-License-Identifier: BSD-3-Clause
// How a replica carries out what program_duties and dispute_duties decide.
#include "runtime/replica/dispute_duties.hpp"
#include "runtime/replica/program_duties.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replica/result_confirmation.hpp"

#include <algorithm>

namespace quorate {

bool replica::has_programs() const {
  return programs_ && programs_->programs();
}

std::optional<payload> replica::await_result(const placed_batch& entry, out& o) {
  using enum result_agreement::advice::kind;
  if (!has_programs())
    return payload{};
  auto advice = programs_->next_step(entry, group(), o);
  while (advice.what == try_out) {
    auto trial = programs_->begin_trial(backlog_, intake_.size() > 0, group());
    if (setup_.threads) {
      if (shard_)
        resting_.observe_state(group(), o.node_now());
      state_.start_trial(std::move(trial), roster_.record, o.now());
      probe_for_reads(o);
      return std::nullopt;
    }
    trial();
    programs_->finish_trial(group(), o);
    advice = programs_->next_step(entry, group(), o);
  }
  if (advice.what == follow)
    return std::move(advice.record);
  if (advice.what == snapshot)
    ask_for_snapshot(o);
  if (advice.again_at != time_point::max())
    o.set_timer(replica_timers::await_result, std::max<duration>(advice.again_at - o.now(), 1ms));
  return std::nullopt;
}

void replica::ask_for_snapshot(out& o) {
  auto ahead = peers_.ahead_of(next());
  if (ahead.empty() || o.now() < snapshot_wanted_at_)
    return;
  snapshot_wanted_at_ = o.now() + 1s;
  const auto until = peers_.applied(ahead.front());
  auto burdens = peers_.burdens(ahead, o.now());
  o.send_now(setup_.self,
             catch_up{next(), std::move(ahead), until, std::move(burdens), true, 0, peers_.alive(o.now())});
}

void replica::on(node_id from, const wire::ResultExchange& msg, out& o) {
  if (!programs_)
    return;
  if (msg.kind() == wire::ResultExchange::CONFIRM || msg.kind() == wire::ResultExchange::SUBSCRIBE)
    return confirmation_->on(from, msg, divergence_, group(), o);
  if (msg.kind() == wire::ResultExchange::DIGESTS) {
    disputes_->heard(from, msg, group(), o);
    return serve_programs(o);
  }
  programs_->on(from, msg, log_.entries().first(), group(), o);
  run_backlog(o);
}

void replica::on(node_id, const program_request& msg, out& o) {
  if (!programs_ || (!has_programs() && msg.what != program_request::kind::abort))
    return;
  switch (msg.what) {
  case program_request::kind::abort:
    return programs_->abort_slow_call();
  case program_request::kind::force:
    programs_->force(backlog_.end(), group(), o);
    return run_backlog(o);
  case program_request::kind::resume:
    if (group().takes_commands() && lists_faults(*programs_->programs())) {
      wire::ProgramCommand command;
      command.set_clear_below(next().value);
      propose_own(command_kind::program, payload{command.SerializeAsString()}, o);
    }
    return;
  case program_request::kind::winner:
    if (const auto named = std::ranges::find(roster_.members, msg.node, &member::name);
        named != roster_.members.end())
      disputes_->name_winner(named->id, group(), o.now());
    return serve_programs(o);
  }
}

void replica::serve_programs(out& o) {
  if (!programs_)
    return;
  if (programs_->lacks_announcement(group()) || confirmation_->holds_messages() ||
      disputes_->needs_log(o.now()) || disputes_->is_undecided(o.now()))
    keep_awake(shard_sleep::work::shared, o);
  if (auto announcement = programs_->take_announcement(group(), o.now()))
    propose_own(command_kind::program, std::move(*announcement), o);
  if (!has_programs())
    return;
  if (auto dispute = disputes_->take_command(*programs_->programs(), o.now()))
    propose_own(command_kind::program, std::move(*dispute), o);
  if (auto crash = programs_->take_crash_report(group(), o.now()))
    propose_own(command_kind::program, std::move(*crash), o);
  if (const auto lost = disputes_->lost_to(setup_.self); lost && !quarantine_.active())
    enter_quarantine(lost->second.next(), o);
}

void replica::tick_programs(out& o) {
  if (!programs_)
    return;
  programs_->tick(backlog_.end(), group(), o);
  confirmation_->tick(group(), o);
  disputes_->tick(group(), o);
  serve_programs(o);
}

void replica::hasten_confirmation(const placed_batch& entry, out& o) {
  if (entry.value.id.node == setup_.self && epochs_.is_open() && is_member() && setup_.announces_lazily &&
      setup_.announces_lazily(state_.record().protocol()))
    o.send_now(group().to_epoch(), setup_.self, announce_commits{});
}

void replica::note_result(node_id proposer, payload record, std::vector<outcome>& results, out& o) {
  const auto& state = state_.idle();
  auto is_chosen = false;
  if (state.programs()) {
    // The same handler may now make the replicas differ again.
    if (has_programs() && !programs_->programs()->disputes().empty() && state.programs()->disputes().empty())
      quarantine_.forget_repairs();
    is_chosen = programs_->executed(std::move(record), log_.entries().first(), group(), o);
  }
  confirmation_->executed(proposer, is_chosen, group(), o);
  if (confirmation_->is_open() || confirmation_->holds_results())
    return;
  std::vector<outcome> receipts;
  for (const auto position : state.receipts())
    receipts.push_back(std::exchange(results[position], {}));
  auto told = intake_.waiting().take(std::move(receipts));
  if (!told.clients.list.empty())
    confirmation_->hold(setup_.self, box::of(std::move(told.clients)), group(), o);
  for (auto& [edge, list] : told.edges)
    confirmation_->hold(edge, box::of(std::move(list)), group(), o);
}

void replica::request_repair(out& o) {
  if (disputes_ && disputes_->needs_log(o.now()))
    return;
  auto request = quarantine_.request_snapshot(next(), peers_, o.now());
  if (!request)
    return;
  // Another loser of the dispute may not know that yet.
  if (const auto lost = disputes_ ? disputes_->lost_to(setup_.self) : std::nullopt;
      lost && std::ranges::count(request->ahead, lost->first) > 0)
    request->ahead = {lost->first};
  o.send_now(setup_.self, std::move(*request));
}

}  // namespace quorate
