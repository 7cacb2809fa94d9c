// SPDX-License-Identifier: BSD-3-Clause
// What a replica does where one epoch ends and the next begins (docs/internals/reconfiguration.md).
#include "runtime/replica/replica.hpp"

#include "actors/members.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/replica/program_duties.hpp"

#include <algorithm>

namespace quorate {

std::map<std::string, std::string> replica::forced_rows(const wire::Epoch& record) {
  return epoch_lifecycle::forced_rows(record);
}

const wire::Epoch& replica::newest() const {
  return state_.record();
}

cursor replica::here() const {
  if (!backlog_.empty() && backlog_.back().epoch == epoch())
    return backlog_.back().at;
  // Cursors of two protocols, or of two epochs, have nothing to do with one another.
  return state_.point().epoch == epoch() ? state_.point().at : cursor{0};
}

std::vector<replica::own_epoch> replica::epochs_to_run() const {
  std::vector<own_epoch> out;
  for (const auto& [number, own] : epochs_.own())
    out.push_back(own);
  return out;
}

void replica::count_members() {
  const auto version = state_.running() ? roster_.version : state_.idle().record_version();
  roster_ = make_roster(setup_.self, newest(), version, epochs_, setup_.known);
  const auto ids = ids_of(roster_.members);
  peers_.count(ids);
  divergence_.set_members(ids);
  desk_.look(*roster_.record);
  reads_.update_links(group());
}

void replica::mind_seal(out& o) {
  if (!epochs_.has_begun(epoch())) {
    begin_epoch(o);
  } else if (roster_.version != state_.idle().record_version()) {
    const auto before = roster_.record;
    count_members();
    if (before->SerializeAsString() != roster_.record->SerializeAsString()) {
      o.send(setup_.self, record_changed{newest()});
      if (!is_member())
        turn_away(o);
    }
  }
}

void replica::begin_epoch(out& o) {
  const auto& record = newest();
  const auto before = roster_.record;
  generation_ = 0;
  skips_deliveries_ = false;
  reads_.void_points();
  epochs_.begin(record, epoch_id{before->number()}, here(), log_.entries(), o);
  count_members();
  if (before->number() != record.number())
    desk_.changed(*before, record);
  report_to_all(o);
  o.send(setup_.self, epoch_began{record, here()});
  publish_stats(o);
  if (!is_member())
    turn_away(o);
}

void replica::adopt(const epoch_view& newest, out& o) {
  if (!epochs_.open(newest.number, this->newest()))
    return;
  o.send_now(setup_.self, ready{});
  if (generation_ > 0)
    o.send_now(group().to_epoch(), setup_.self, fast_forward{here(), generation_});
  propose_now(intake_.for_new_epoch(), o);
  intake_.repeat_withdrawals(group(), o);
  auto wanted = reads_.pending().reopen(o.now());
  ask_for_barrier(wanted ? wanted : reads_.pending().open(o.now()), o);
  serve_programs(o);
}

void replica::turn_away(out& o) {
  const auto why = group().why_moved();
  // Nothing of this node is ever proposed again: they never will be executed, unless a member has got them.
  answer(intake_.turn_away(why), false, o);
  intake_.stop(o);
  // The edge asks those again that can be answered here.
  static_cast<void>(reads_.stop());
  o.send_now(setup_.self, not_a_member{why, group().follows()});
  tell_news(o);
}

// --- what others say -----------------------------------------------------------------------------

void replica::hear_of_epochs(node_id from, const wire::Applied& msg, out& o) {
  epochs_.heard(msg);
  if (epochs_.retire(newest(), peers_, o)) {
    count_members();
    o.send(setup_.self, epochs_retired{epochs_.retired_below()});
    serve_shard(o);
  }
  if (from == setup_.self)
    return;
  if (msg.answer() != 0) {
    desk_.answered(from, msg);
    serve_desk(o);
  }
  const auto known = std::ranges::find(others(), from) != others().end();
  if (msg.question() != 0 || (!known && msg.epoch() < epoch().value)) {
    auto answer = progress();
    answer.set_answer(msg.question());
    if (msg.question() != 0 && setup_.cannot_run) {
      std::map<std::string, std::string> options;
      for (const auto& option : msg.options())
        options[option.name()] = option.value();
      answer.set_cannot(setup_.cannot_run(msg.protocol(), options));
    }
    tell_progress({from}, std::move(answer), o);
  }
  // Members hear batches from their protocol; all others, and who has missed an epoch's end, from sync.
  if (!msg.quarantined() && msg.next() > backlog_.end().value &&
      (msg.epoch() > epoch().value || !is_member()))
    ask_for_sync(o);
}

// --- changes -------------------------------------------------------------------------------------

void replica::on(node_id, const newcomer& msg, out& o) {
  desk_.met(msg.node, o.now());
}

void replica::on(node_id, const coordinator_view& msg, out&) {
  beliefs_ = msg.view;
}

void replica::on(node_id, const node_stops& msg, out& o) {
  keep_awake(shard_sleep::work::shared, o);
  if (programs_)
    programs_->step_aside(group(), o);
  if (epochs_.is_open() && is_member())
    o.send_now(group().to_epoch(), setup_.self, step_aside{msg.id});
  else
    on(setup_.self, stepped_aside{msg.id}, o);  // nobody waits for this one
}

void replica::on(node_id, const stepped_aside& msg, out& o) {
  o.send_now(setup_.self, client_replies{{{msg.id, errc::ok, {}}}});
}

void replica::on(node_id, const change_requests& msg, out& o) {
  client_replies refused;
  for (const auto& one : msg.list) {
    if (one.what.what == cluster_wish::kind::look_up) {
      const auto found = desk_.look_up(one.what.node.name);
      refused.list.push_back({one.id, errc::ok, payload{found ? found->encode() : ""}});
      continue;
    }
    // Whoever begins an epoch with options that do not go ends with it, at every start: also where nobody else is asked.
    const auto& known = setup_.seat.protocols;
    const auto is_known = known.empty() || std::ranges::find(known, one.what.protocol) != known.end();
    const auto why = one.what.what == cluster_wish::kind::protocol && is_known && setup_.cannot_run
                         ? setup_.cannot_run(one.what.protocol, one.what.options)
                         : std::string{};
    if (why.empty())
      desk_.ask(one, o.now());
    else if (one.id != token{})
      refused.list.push_back({one.id, errc::unknown_protocol, payload{"this node " + why}});
  }
  if (!refused.list.empty())
    o.send_now(setup_.self, std::move(refused));
  serve_desk(o);
}

void replica::serve_desk(out& o) {
  if (desk_.idle())
    return;
  auto steps = desk_.turn({newest(), epochs_.closed_below(), next(), peers_, o.now(),
                           setup_.account->longest_round_trip(others()), state_.shards(), beliefs_.get()});
  for (const auto& line : steps.notes)
    o.note(severity::info, line);
  for (const auto& line : steps.warnings)
    o.note(severity::warning, line);
  propose fresh;
  for (const auto& planned : steps.commands) {
    auto c = command_intake::as_ordered(planned, group());
    // An observer describes itself through a member, and sees the result in the record.
    if (!is_member()) {
      o.send_now(reads_.next_member(group()), handover{{std::move(c)}});
      continue;
    }
    static_cast<void>(intake_.waiting().add(c.id, {setup_.self, false, 0, true, c}));
    fresh.commands.push_back(std::move(c));
  }
  propose_now(std::move(fresh), o);
  for (const auto& q : steps.questions)
    ask_peers(q.to, q.id.value, o, q.protocol, q.options);
  if (!steps.replies.list.empty())
    o.send_now(setup_.self, std::move(steps.replies));
}

}  // namespace quorate
