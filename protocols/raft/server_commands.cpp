// SPDX-License-Identifier: BSD-3-Clause
// How the commands of a member of `raft` come to its leader.
#include "protocols/raft/server.hpp"

#include "actors/rare.hpp"

#include <algorithm>

namespace quorate::raft {

void server::on(node_id, const propose& msg, out& o) {
  for (const auto& c : msg.commands)
    queue_.push({c, false});
  fill_window(o);
}

bool server::can_hand() const {
  return leader_ != node_id{} && !leaving_ && (leader_ != self_ || ready_);
}

void server::fill_window(out& o) {
  while (can_hand() && !queue_.empty() && open_.size() < options_.window) {
    own_batch b;
    b.commands = queue_.take_batch();
    b.body = encode(b.commands);
    b.silence = forward_again_after();
    b.repeat_at = o.now() + b.silence;
    const auto number = ++batches_;
    o.mark({self_, boot_, number}, batch_stage::proposed);
    hand(number, open_.emplace(number, std::move(b)).first->second, o);
  }
  arm(o);
}

void server::hand(std::uint64_t number, own_batch& b, out& o) {
  const batch_id id{self_, boot_, number};
  if (leader_ == self_) {
    const auto known = log_.find(id);
    b.placed = known ? *known : put(id, false, b.body, o);
    return;
  }
  with_payload<Forward> msg{{}, b.body};
  quorate::to_wire(id, msg.head.mutable_batch());
  // Nothing of it is promised to anybody yet.
  detours_.send_now(leader_, std::move(msg), o);
}

void server::hand_all(out& o) {
  for (auto& [number, b] : open_) {
    b.placed = 0;
    b.silence = forward_again_after();
    b.repeat_at = o.now() + b.silence;
    b.gate = {};
    if (can_hand())
      hand(number, b, o);
  }
  drop_delivered();
  fill_window(o);
  for (const auto number : barriers_.waiting())
    ask_leader(number, o);
}

void server::drop_delivered() {
  std::erase_if(open_,
                [&](const auto& one) { return one.second.placed > 0 && one.second.placed <= delivered_; });
}

void server::on(node_id from, const with_payload<Forward>& msg, out& o) {
  if (now_ != standing::leader || leaving_ || msg.body.empty())
    return;  // it comes again, or goes to the next leader
  const auto id = quorate::from_wire(msg.head.batch());
  if (!ready_) {
    std::size_t bytes = msg.body.size();
    for (const auto& one : held_)
      bytes += one.body.size();
    if (held_.empty() || (held_.size() < held_max && bytes <= limits_.ahead_bytes_max))
      held_.push_back({id, msg.body});
    return;
  }
  const auto known = log_.find(id);
  if (!known) {
    put(id, false, msg.body, o);
    return;
  }
  rare(o, "raft: is asked again for a batch that it has");
  Placed answer;
  answer.set_term(term_);
  *answer.mutable_batch() = msg.head.batch();
  answer.set_place(*known);
  // Only for as long as we lead in this term: what we put into the log then stays there.
  detours_.send_now(from, std::move(answer), o);
}

void server::on(node_id from, const Placed& msg, out& o) {
  const auto id = quorate::from_wire(msg.batch());
  if (msg.term() != term_ || from != leader_ || id.node != self_ || id.boot != boot_)
    return;
  if (const auto found = open_.find(id.number); found != open_.end())
    found->second.placed = msg.place();
  drop_delivered();
  fill_window(o);
}

void server::on(node_id from, const withdraw_proposal& msg, out& o) {
  // Holds without anything on the disk, since a restart forgets the queue: a slow sync must not delay it.
  o.send_now(from, queue_.take_back(msg, [&](const auto& has_left) {
    for (const auto& [number, b] : open_)
      has_left(b.commands);
  }));
}

}  // namespace quorate::raft
