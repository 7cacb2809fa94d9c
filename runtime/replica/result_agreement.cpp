// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/result_agreement.hpp"

#include "actors/limits.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>

namespace quorate {

namespace {

using exchange_kind = wire::ResultExchange;

/// The leader's vote normally arrives by itself within this time and two round trips.
constexpr duration first_ask_after = std::chrono::milliseconds{20};

std::vector<node_id> without(std::vector<node_id> nodes, node_id left_out) {
  std::erase(nodes, left_out);
  return nodes;
}

}  // namespace

wire::ResultExchange result_agreement::message(wire::ResultExchange::Kind kind, const situation& at) const {
  wire::ResultExchange msg;
  msg.set_kind(kind);
  msg.set_next(at.next.value);
  msg.set_hash(at.hash);
  msg.set_program(program_);
  msg.set_is_sound(at.is_sound);
  msg.set_can_lead(at.votes && at.is_sound && !at.is_stopping);
  msg.set_ballot(votes_.highest_ballot());
  return msg;
}

void result_agreement::advance(log_index next) {
  votes_.advance(next);
  wait_.reset();
}

std::vector<node_id> result_agreement::missing_voters(const situation& at) const {
  if (!wait_ || agrees_on_results(*at.programs) || at.shows_only_confirmed)
    return {};
  auto missing = at.members;
  std::erase_if(missing, [this](node_id member) { return !leader_.is_silent(member); });
  return missing;
}

std::size_t result_agreement::quorum(const situation& at) const {
  const auto least = majority{at.members.size()}.size();
  if (agrees_on_results(*at.programs) || at.hands_over_state ||
      (at.shows_only_confirmed && wait_->is_overdue))
    return least;
  // A member that responds may be about to execute the batch, and would then have to be repaired.
  if (at.shows_only_confirmed)
    return std::max(least, static_cast<std::size_t>(std::ranges::count_if(
                               at.members, [this](node_id member) { return leader_.is_present(member); })));
  return std::max(least, at.members.size() - (at.next < waived_below_ ? missing_voters(at).size() : 0));
}

result_agreement::advice result_agreement::decide(std::uint64_t input, const situation& at, effects& o) {
  using enum advice::kind;
  const result_key key{at.next, input};
  const auto pause = first_ask_after + 2 * at.round_trip;
  // Only a member that votes is sent the result without asking.
  if (!wait_ || wait_->key != key)
    wait_ = waiting{key, o.now(),
                    o.now() + (at.votes && agrees_on_results(*at.programs) ? pause : duration{}), pause};
  leader_.update(at.next, waited(o.now()), at.patience, o.now());
  wait_->is_overdue = waited(o.now()) >= at.patience;
  const auto chosen = votes_.chosen(key, at.members, quorum(at));
  if (chosen && !chosen->record.empty())
    return {follow, chosen->record, chosen->output};
  // This program may well compute the same result.
  if (chosen && chosen->is_applied && !chosen->is_tried)
    return {try_out};

  const auto ahead = leader_.ahead_of(at.next);
  if (!chosen && ahead.empty() && lead(at, o))
    return {try_out};
  cast_votes(at, o);
  const auto has_source = wait_->source && std::ranges::count(ahead, *wait_->source) > 0;
  if (o.now() >= wait_->ask_at || (!ahead.empty() && !has_source && !votes_.has_offer(key)))
    ask(at, ahead, o);
  const auto lacks_record = [this](node_id peer) { return wait_->without_record.contains(peer); };
  const auto is_held = !ahead.empty() && std::ranges::all_of(ahead, lacks_record) && wait_->is_overdue;
  return {is_held ? snapshot : wait, {}, 0, wait_->ask_at};
}

bool result_agreement::lead(const situation& at, effects& o) {
  if (!at.votes || at.is_stopping || !leader_.is_own_turn(at, *at.programs, votes_.leader()))
    return false;
  const auto ballot_age = ballot_began_ ? o.now() - *ballot_began_ : duration::max();
  // A promise may have named a record that was lost with its sender.
  const auto is_stuck = std::min(ballot_age, waited(o.now())) >= 4 * at.patience &&
                        votes_.has_offer(wait_->key) && votes_.own_record(wait_->key).empty();
  if (!is_stuck && votes_.leads(at)) {
    votes_.propose_again(at);
    return !votes_.has_offer(wait_->key);
  }
  if (!is_stuck && votes_.has_ballot(at.epoch))
    return false;
  // A replica that is catching up must not depose the leader.
  if (!leader_.has_heard_majority(at, wait_->since)) {
    if (!wait_->source)
      wait_->ask_at = o.now();
    return false;
  }
  if (ballot_age < at.patience / 4)
    return false;
  ballot_began_ = o.now();
  votes_.begin_ballot(at.epoch, o);
  send_promise(self_, votes_.highest_ballot(), at, o);
  send_prepare(at, o);
  return false;
}

void result_agreement::ask(const situation& at, const std::vector<node_id>& ahead, effects& o) {
  wait_->ask_at = o.now() + wait_->pause;
  wait_->pause = std::max(wait_->pause, std::min(2 * wait_->pause, at.patience / 4));
  auto peers = without(at.members, self_);
  for (const auto* more : {&at.sources, &ahead})
    for (const auto peer : *more)
      if (std::ranges::count(peers, peer) == 0)
        peers.push_back(peer);
  auto sources = ahead.empty() ? peers : ahead;
  std::erase_if(sources, [this](node_id peer) { return leader_.is_silent(peer); });
  wait_->source = sources.empty() ? self_ : sources[fetches_++ % sources.size()];
  for (const auto peer : peers) {
    leader_.asked(peer, o.now());
    // At once, so that a slow disk does not look like silence. A request promises nothing.
    o.send_box({peer},
               box::of(message(peer == wait_->source ? exchange_kind::FETCH : exchange_kind::ASK, at)), true);
  }
  if (!votes_.has_ballot(at.epoch) || !ahead.empty())
    return;
  if (!votes_.leads(at))
    return send_prepare(at, o);
  for (const auto peer : without(at.members, self_))
    send_votes(peer, votes_.own_votes(), !leader_.is_silent(peer), at, o);
}

void result_agreement::add_tried(const std::vector<tried_result>& results, const situation& at, effects& o) {
  for (const auto& one : results)
    votes_.add_tried(one, at);
  cast_votes(at, o);
}

void result_agreement::cast_votes(const situation& at, effects& o) {
  const auto cast = votes_.vote(at, wait_.has_value() && at.is_sound, o);
  const auto is_leader = votes_.has_ballot(at.epoch);
  for (const auto member : at.members)
    send_votes(member, cast, is_leader && member != self_, at, o);
}

void result_agreement::send_votes(node_id to, const std::vector<result_key>& keys, bool with_records,
                                  const situation& at, effects& o) const {
  for (auto key = keys.begin(); key != keys.end();) {
    auto msg = message(exchange_kind::VOTE, at);
    for (std::size_t bytes = 0; key != keys.end() && bytes < limits::chunk_bytes_max; ++key)
      bytes += (*msg.add_results() = votes_.describe(*key, with_records ? std::optional{to} : std::nullopt))
                   .record()
                   .size();
    o.send_box({to}, box::of(std::move(msg)), false);
  }
}

void result_agreement::send_promise(node_id to, std::uint64_t ballot, const situation& at, effects& o) const {
  auto msg = message(exchange_kind::PROMISE, at);
  msg.set_ballot(ballot);
  for (const auto& key : votes_.own_votes())
    *msg.add_results() = votes_.describe(key, std::nullopt);
  o.send_box({to}, box::of(std::move(msg)), false);
}

void result_agreement::send_prepare(const situation& at, effects& o) const {
  // After the own promise is durable, so that a restart cannot use the ballot again.
  if (auto others = without(at.members, self_); !others.empty())
    o.send_box(std::move(others), box::of(message(exchange_kind::PREPARE, at)), false);
}

void result_agreement::on(node_id from, const wire::ResultExchange& msg, const situation& at, effects& o) {
  if (from != self_)
    leader_.heard(from, msg, at.next, o.now());
  votes_.heard_ballot(msg.ballot());
  switch (msg.kind()) {
  case exchange_kind::ASK:
  case exchange_kind::FETCH:
    o.send_box({from}, box::of(message(exchange_kind::STATUS, at)), true);  // it promises nothing
    if (msg.next() >= at.next.value && msg.can_lead())
      send_votes(from, votes_.own_votes(), true, at, o);
    return;
  case exchange_kind::APPLIED:
    if (!msg.is_sound())
      return;
    for (const auto& result : msg.results())
      votes_.learn_applied(result);
    // If it had the record, the next `decide` ends the wait.
    if (wait_ && msg.from() == at.next.value)
      wait_->without_record.insert(from);
    return;
  case exchange_kind::PREPARE:
    if (at.votes && votes_.promise(msg.ballot(), o))
      return send_promise(from, msg.ballot(), at, o);
    return o.send_box({from}, box::of(message(exchange_kind::STATUS, at)), true);
  case exchange_kind::PROMISE:
  case exchange_kind::VOTE:
    for (const auto& vote : msg.results())
      votes_.learn_vote(from, vote, msg.kind() == exchange_kind::PROMISE);
    if (msg.kind() == exchange_kind::PROMISE)
      votes_.learn_promise(from, msg.ballot(), log_index{msg.next()});
    return cast_votes(at, o);
  default:
    return;
  }
}

}  // namespace quorate
