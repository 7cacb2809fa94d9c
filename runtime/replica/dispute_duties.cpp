// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/dispute_duties.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration inquiry_time_max = 2s;

}  // namespace

void dispute_duties::observe(bool chains_differ, log_index from, const replica_view& group, effects& o) {
  // A quarantined replica's last hashes may have been forgotten.
  if (!chains_differ && !group.quarantine.active())
    open_.reset();
  if (!chains_differ || open_ || !group.is_member() || group.quarantine.restoring())
    return;
  open_ = open_dispute{{group.self(), from}, o.now()};
  inquire(group, o);
}

void dispute_duties::inquire(const replica_view& group, effects& o) const {
  wire::ResultExchange msg;
  msg.set_kind(wire::ResultExchange::INQUIRE);
  msg.set_from(open_->inquiry.at().value);
  if (auto missing = open_->inquiry.missing(ids_of(group.roster.members)); !missing.empty())
    o.send_box(std::move(missing), box::of(std::move(msg)), true);  // a request reveals nothing
}

void dispute_duties::heard(node_id from, const wire::ResultExchange& msg, const replica_view& group,
                           effects& o) {
  if (!open_ || open_->winner)
    return;
  const auto has_moved = open_->inquiry.heard(from, msg, ids_of(group.roster.members));
  open_->winner = open_->inquiry.winner();
  if (open_->winner)
    report(o.now());
  else if (has_moved)
    inquire(group, o);
}

void dispute_duties::tick(const replica_view& group, effects& o) {
  if (!open_ || open_->winner)
    return;
  inquire(group, o);
  // A majority has another state, even if the call remains unknown.
  if (group.quarantine.active() && !needs_log(o.now()))
    report(o.now());
}

std::optional<std::vector<node_id>> dispute_duties::possible_winners(const replica_view& group,
                                                                     time_point now) const {
  if (!is_undecided(now))
    return std::nullopt;
  const auto alive = group.peers.alive(now);
  auto members = ids_of(group.roster.members);
  std::erase_if(members, [&](node_id member) {
    return member == group.self()
               ? group.quarantine.active()
               : std::ranges::count(alive, member) == 0 || group.peers.applied(member) <= open_->inquiry.at();
  });
  return members;
}

void dispute_duties::name_winner(node_id winner, const replica_view& group, time_point now) {
  if (const auto possible = possible_winners(group, now);
      !possible || std::ranges::count(*possible, winner) == 0)
    return;
  open_->winner = winner;
  report(now);
}

void dispute_duties::report(time_point now) {
  if (std::exchange(open_->is_reported, true))
    return;
  auto call = open_->inquiry.call().value_or(wire::HandlerCall{});
  call.set_index(open_->inquiry.at().value);
  unlisted_.begin(std::move(call), now);
}

bool dispute_duties::needs_log(time_point now) const {
  return open_ && !open_->winner && now - open_->since < inquiry_time_max;
}

bool dispute_duties::is_undecided(time_point now) const {
  return open_ && !open_->winner && !open_->is_reported && !needs_log(now);
}

std::optional<std::pair<node_id, log_index>> dispute_duties::lost_to(node_id self) const {
  if (!open_ || open_->winner.value_or(self) == self)
    return std::nullopt;
  return std::pair{*open_->winner, open_->inquiry.at()};
}

std::optional<payload> dispute_duties::take_command(const wire::ProgramState& programs, time_point now) {
  auto call = unlisted_.take_due(now, [&programs](const wire::HandlerCall& disputed) {
    return std::ranges::any_of(programs.disputes(), [&disputed](const wire::HandlerCall& one) {
      return disputed.actor().empty() ||
             (one.actor() == disputed.actor() && one.message() == disputed.message());
    });
  });
  if (!call)
    return std::nullopt;
  wire::ProgramCommand command;
  *command.mutable_dispute() = std::move(*call);
  return payload{command.SerializeAsString()};
}

}  // namespace quorate
