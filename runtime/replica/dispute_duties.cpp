// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/dispute_duties.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration inquiry_time_max = 2s;
constexpr duration dispute_proposed_every = 500ms;
constexpr duration dispute_proposed_for = 30s;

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

void dispute_duties::name_winner(node_id winner, time_point now) {
  if (!is_undecided(now))
    return;
  open_->winner = winner;
  report(now);
}

void dispute_duties::report(time_point now) {
  if (std::exchange(open_->is_reported, true))
    return;
  unlisted_ = open_->inquiry.call().value_or(wire::HandlerCall{});
  unlisted_->set_index(open_->inquiry.at().value);
  propose_at_ = now;
  propose_until_ = now + dispute_proposed_for;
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
  const auto lists_it = [this](const wire::HandlerCall& one) {
    return unlisted_->actor().empty() ||
           (one.actor() == unlisted_->actor() && one.message() == unlisted_->message());
  };
  if (unlisted_ && (now >= propose_until_ || std::ranges::any_of(programs.disputes(), lists_it)))
    unlisted_.reset();
  if (!unlisted_ || now < propose_at_)
    return std::nullopt;
  propose_at_ = now + dispute_proposed_every;
  wire::ProgramCommand command;
  *command.mutable_dispute() = *unlisted_;
  return payload{command.SerializeAsString()};
}

}  // namespace quorate
