// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/read_path.hpp"

#include "protocols/barriers.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// The feed, whose tokens have the same top bits, never uses this one.
constexpr token first_read{std::uint64_t{1} << 62};
constexpr std::uint64_t observers_read = std::uint64_t{1} << 63;

constexpr std::uint32_t read_probe_level = 6;
/// Reads begin to overtake a batch after this time.
constexpr duration probe_after = 10ms;
constexpr duration probe_timeout = 100ms;

}  // namespace

void read_path::update_links(const replica_view& group) {
  const auto& setup = group.setup;
  // A member keeps only the newest read point of each observer.
  const auto allowed = group.is_member() && setup.barriers_max
                           ? setup.barriers_max(group.state.record().protocol())
                           : std::size_t{1};
  const auto members = ids_of(group.roster.members);
  pending_.set_links(std::min(allowed, open_barriers::overlapping_max),
                     setup.account->round_trip_to_nearest(majority{members.size()}.size(), members),
                     setup.account->longest_round_trip(members));
}

std::optional<barrier> read_path::overdue(const replica_view& group, time_point now) const {
  // An observer's request travels to a member, which then consults its majority.
  const auto again = group.setup.timings.barrier_again;
  return pending_.overdue(now, group.is_member() ? again : group.timeout(again));
}

node_id read_path::next_member(const replica_view& group) {
  return group.roster.members[turns_++ % group.roster.members.size()].id;
}

/// The members take turns, unless one is much nearer. A request without a response is repeated in turn.
node_id read_path::point_source(token id, const replica_view& group, time_point now) {
  constexpr duration nearer_by = 10ms;
  constexpr duration heard_within = 1500ms;  // members report once a second
  auto source = next_member(group);
  if (std::exchange(last_requested_, id) == id)
    return source;
  const auto& links = *group.setup.account;
  for (const auto& m : group.roster.members)
    if (const auto heard = group.peers.heard_at(m.id);
        heard && now - *heard < heard_within && links.round_trip(m.id) + nearer_by < links.round_trip(source))
      source = m.id;
  return source;
}

void read_path::request(const barrier& wanted, const replica_view& group, replica_out& o) {
  if (!group.is_member()) {
    wire::ReadPoint question;
    question.set_token(wanted.id.value);
    question.set_boot(group.setup.boot.value);
    o.send_now(point_source(wanted.id, group, o.now()), std::move(question));
  } else if (group.epochs.is_open()) {  // otherwise the new epoch begins a barrier for all waiting reads
    o.send_now(group.to_epoch(), group.self(), wanted);
  }
}

void read_path::add_point(token id, log_index at) {
  if (!points_.empty() && id.value <= points_.back().first.value)
    return;
  // Only this many barriers are open, and a later one stands for the earlier ones.
  if (points_.size() == open_barriers::overlapping_max)
    points_.pop_front();
  points_.emplace_back(id, at);
}

std::optional<std::vector<query>> read_path::take_due(const replica_view& group, time_point now) {
  std::optional<token> newest;
  for (; !points_.empty() && points_.front().second <= group.next(); points_.pop_front())
    newest = points_.front().first;
  if (!newest)
    return std::nullopt;
  auto released = pending_.reached(*newest, now);
  passed_barrier_ = passed_barrier_ || !released.empty();
  return released;
}

bool read_path::has_request(node_id from, const wire::ReadPoint& msg) const {
  return std::ranges::any_of(requests_, [&](const auto& entry) {
    const auto& [node, asked] = entry.second;
    return node == from && asked.token() == msg.token() && asked.boot() == msg.boot();
  });
}

std::optional<barrier> read_path::add_request(node_id from, const wire::ReadPoint& msg, time_point now) {
  std::vector<token> old;
  for (const auto& [id, asked] : requests_)
    if (asked.first == from)
      old.push_back(id);
  for (const auto id : old)
    requests_.erase(id);
  const auto closed = pending_.drop(old);
  const token id{observers_read | ++turns_};
  requests_[id] = {from, msg};
  pending_.add({id, true, {}});
  const auto wanted = pending_.open(now);
  return wanted ? wanted : closed;
}

bool read_path::complete(token id, log_index next, replica_out& o) {
  const auto asked = requests_.extract(id);
  if (!asked)
    return id == first_read;
  auto& [node, msg] = asked.mapped();
  msg.set_answer(true);
  msg.set_next(next.value);
  o.send_now(node, std::move(msg));
  return true;
}

bool read_path::add_first_read() {
  if (passed_barrier_ || !pending_.empty())
    return false;
  pending_.add({first_read, true, {}});
  return true;
}

void read_path::answer_probe(node_id from, const wire::ReadPoint& msg, log_index next, replica_out& o) const {
  if (msg.answer() || msg.token() == 0 || !passed_barrier_)
    return;
  auto answer = msg;
  answer.set_answer(true);
  answer.set_next(next.value);
  o.send_now(from, std::move(answer));  // it promises nothing about the future
}

bool read_path::may_probe(const replica_view& group, replica_out& o) const {
  if (!group.state.running() || pending_.empty() || !passed_barrier_ || !group.is_member() ||
      group.state.record().level() < read_probe_level)
    return false;
  const auto wait = probe_after - group.state.running_for(o.now());
  if (wait > duration{})
    o.set_timer(replica_timers::probe, std::chrono::ceil<std::chrono::milliseconds>(wait));
  return wait <= duration{};
}

void read_path::begin_probe(read_probe& probe, const replica_view& group, replica_out& o) {
  const auto peers = group.other_members();
  const auto timeout = group.setup.account->suspect_after(probe_timeout, peers);
  if (pending_.empty() || !probe.may_begin(o.now(), timeout))
    return;
  o.send_now(peers, probe.begin(token{++probes_}, pending_.ids(), peers, o.now()));
  o.set_timer(replica_timers::probe, timeout + probe_after);
}

std::optional<barrier> read_path::stop() {
  requests_.clear();
  points_.clear();
  passed_barrier_ = false;
  return pending_.clear();
}

}  // namespace quorate
