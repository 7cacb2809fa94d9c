// SPDX-License-Identifier: BSD-3-Clause
// How a proposer hands its commands to the one that keeps winning the slots, and orders those of others.
#include "protocols/paxos/proposer.hpp"

#include <algorithm>

namespace quorate::paxos {

namespace {

/// For the delegate's syncs and timers, beyond the round trips.
constexpr duration hand_off_allowance = std::chrono::milliseconds{100};
constexpr std::size_t hand_off_queue_bytes_max = 64 * 1024 * 1024;

command command_of(const command_view& view) {
  return {view.id,
          view.done_below,
          view.kind,
          std::string{view.key},
          payload{std::string{view.body}},
          std::string{view.idempotency},
          {std::string{view.who.name}, view.who.generation, view.who.token, view.who.direct},
          view.time_ms};
}

}  // namespace

duration proposer::hand_off_timeout() const {
  return account_->suspect_after({}, members_) + hand_off_allowance * (lost_.slow() ? 5 : 1);
}

void proposer::follow_pauses(time_point now) {
  const auto was_slow = lost_.slow();
  if (!lost_.tick(tick_due_, now) || !hands_off_)
    return;
  if (lost_.slow())
    delegation_.give_way(last_active_, now);
  else if (was_slow)
    delegation_.stop();
}

void proposer::lose_slot(node_id winner, out& o) {
  if (!hands_off_ || winner == self_ || account_->longest_round_trip(members_) < delegation::round_trip_min ||
      std::ranges::find(members_, winner) == members_.end())
    return;
  if (delegation_.lost(winner, o.now()))
    o.note(severity::debug, "handing commands off to " + text(winner));
}

bool proposer::hand_off(out& o) {
  delegation_.stop_if_unused(o.now());
  const auto to = delegation_.delegate();
  if (to == node_id{})
    return false;
  while (!queue_.empty() && delegation_.has_room()) {
    auto commands = queue_.take_batch();
    with_payload<Delegate> msg{{}, encode(commands)};
    msg.head.set_passed_on(
        std::ranges::any_of(commands, [](const queued& q) { return q.handed_by != node_id{}; }));
    o.send_now(to, std::move(msg));  // a request, like any proposal
    delegation_.handed(std::move(commands), o.now());
  }
  arm(o);
  return true;
}

void proposer::on(node_id from, const with_payload<Delegate>& msg, out& o) {
  const auto commands = decode_commands(msg.body.view());
  // The sender takes back what is not confirmed.
  if (!commands || from == self_ || queue_.bytes() > hand_off_queue_bytes_max)
    return;
  last_active_ = from;
  // Commands are passed on once at most, so that they cannot circle.
  if (msg.head.passed_on() || from == delegation_.delegate())
    delegation_.stop();
  for (const auto& view : *commands)
    queue_.push({command_of(view), true, from});
  fill_window(o);
}

void proposer::confirm(const std::vector<queued>& commands, out& o) {
  std::map<node_id, Ordered> confirmations;
  for (const auto& q : commands) {
    if (q.handed_by == node_id{})
      continue;
    auto& msg = confirmations[q.handed_by];
    msg.add_sessions(q.what.id.session.value);
    msg.add_sequences(q.what.id.number.value);
  }
  for (auto& [node, msg] : confirmations)
    o.send_now(node, std::move(msg));  // a majority has them on disk
}

void proposer::on(node_id from, const Ordered& msg, out& o) {
  std::set<command_id> ids;
  for (int i = 0; i < std::min(msg.sessions_size(), msg.sequences_size()); ++i)
    ids.insert({session_id{msg.sessions(i)}, sequence{msg.sequences(i)}});
  confirm(delegation_.confirm(from, ids, o.now()), o);
  fill_window(o);
}

void proposer::take_back_overdue(out& o) {
  if (delegation_.idle())
    return;
  auto commands = delegation_.take_overdue(hand_off_timeout(), o.now());
  if (commands.empty())
    return;
  o.note(severity::info, "commands that were handed off have not been ordered in time; proposing them here");
  queue_.put_back(std::move(commands), true);
  fill_window(o);
}

}  // namespace quorate::paxos
