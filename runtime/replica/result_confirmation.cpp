// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/result_confirmation.hpp"

#include "actors/machine_extensions.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration requests_held_for = 5s;
/// Longer, because another member's handlers may be slower, and a client's command is not repeated automatically.
constexpr duration results_held_for = 30s;
constexpr duration subscribed_for = 1s;

constexpr std::string_view disputed_result_text = "the members' results differ, and no majority agrees. "
                                                  "Start the missing members, or see quorate program status";

const payload& unconfirmed_text() {
  static const payload text{
      "no majority has confirmed this node's results; start the missing members, or see "
      "quorate doctor"};
  return text;
}

std::vector<outcome> as_unknown(std::vector<outcome> list, const payload& why) {
  for (auto& one : list)
    one = {.id = one.id, .code = errc::unknown_outcome, .body = why, .only_for = std::move(one.only_for)};
  return list;
}

box error_instead_of(const box& message, const payload& why) {
  if (const auto* results = message.get<outcomes>())
    return box::of(outcomes{as_unknown(results->list, why)});
  if (const auto* results = message.get<client_outcomes>())
    return box::of(client_outcomes{as_unknown(results->list, why)});
  if (const auto* news = message.get<state_moved>())
    return box::of(news->view ? state_moved{nullptr, news->at, errc::no_quorum, why} : *news);
  query_results refused;
  for (const auto& one : message.get<read_job>()->list)
    refused.list.push_back({one.id, errc::no_quorum, why});
  return box::of(std::move(refused));
}

void send_hash(std::vector<node_id> to, log_index at, std::uint64_t hash, effects& o) {
  wire::ResultExchange msg;
  msg.set_kind(wire::ResultExchange::CONFIRM);
  msg.set_next(at.value);
  msg.set_hash(hash);
  o.send_box_once_written(std::move(to), box::of(std::move(msg)));
}

}  // namespace

void result_confirmation::begin(const replica_view& group, effects& o) {
  const auto& state = group.state.idle();
  give_up(unconfirmed_text(), o);
  witnesses_.clear();
  holds_results_ = state.shows_only_confirmed();
  has_programs_ = state.programs() != nullptr;
  is_proposer_ = false;
  epoch_ = group.epoch();
  subscribed_at_.reset();
  if (holds_results_ || (has_programs_ && machine_extensions::of(*group.setup.machine).runs_actors()))
    gate_.require(group.next());
}

void result_confirmation::executed(node_id proposer, bool is_chosen, const replica_view& group, effects& o) {
  const auto& state = group.state.idle();
  const auto next = group.next();
  const auto hash = state.point().state_hash;
  // The batches before the first announcement have not been watched for effects.
  const auto is_first = !holds_results_ && !has_programs_ && state.programs() &&
                        machine_extensions::of(*group.setup.machine).runs_actors();
  has_programs_ = state.programs() != nullptr;
  holds_results_ = state.shows_only_confirmed() || state.awaits_confirmation();
  const auto is_required = state.awaits_confirmation() || state.had_effects();
  if (is_required || is_first) {
    gate_.require(next);
    is_proposer_ = is_required && proposer == group.self();
  }
  // A node that returns as a member may have another state than it has reported.
  if (std::exchange(epoch_, group.epoch()) != group.epoch())
    witnesses_.clear();
  witnesses_.reached(next, hash);
  if (is_chosen)
    return gate_.confirm(next, o);
  if (gate_.required() > gate_.confirmed())
    gate_.confirm(witnesses_.confirmed(group.roster.members), o);
  if (!is_required || !group.takes_commands())
    return;
  std::vector<node_id> to{proposer};
  std::erase_if(subscribers_, [&](const auto& one) { return one.second < o.now(); });
  for (const auto& [node, until] : subscribers_)
    if (node != proposer)
      to.push_back(node);
  // During a rolling upgrade from 0.6.0, members do not subscribe.
  if (state.record().level() < confirmation_level) {
    to = group.roster.recipients;
    to.push_back(group.self());
  }
  send_hash(std::move(to), next, hash, o);
}

void result_confirmation::on(node_id from, const wire::ResultExchange& msg, const divergence_detector& own,
                             const replica_view& group, effects& o) {
  if (group.quarantine.active())
    return;
  const log_index at{msg.next()};
  if (msg.kind() == wire::ResultExchange::SUBSCRIBE) {
    subscribers_[from] = o.now() + subscribed_for;
    if (const auto hash = group.is_member() ? own.chain_at(std::min(at, group.next())) : std::nullopt)
      send_hash({from}, std::min(at, group.next()), *hash, o);
    return;
  }
  if (!is_member(group.state.record(), from))
    return;
  if (at > group.next())
    return witnesses_.ahead(from, at, msg.hash());
  if (own.chain_at(at) != msg.hash())
    return;
  witnesses_.matches(from, at);
  gate_.confirm(witnesses_.confirmed(group.roster.members), o);
}

void result_confirmation::subscribe(const replica_view& group, effects& o) {
  if (group.state.record().level() < confirmation_level)
    return;
  subscribed_at_ = o.now();
  wire::ResultExchange msg;
  msg.set_kind(wire::ResultExchange::SUBSCRIBE);
  msg.set_next(gate_.required().value);
  o.send_box(ids_of(group.roster.members), box::of(std::move(msg)), true);  // a request reveals nothing
}

void result_confirmation::hold_request(box message, const replica_view& group, effects& o) {
  gate_.send(group.self(), std::move(message), nullptr, o.now() + requests_held_for, o);
  renew_subscription(group, o);
}

void result_confirmation::hold(node_id to, box message, const replica_view& group, effects& o) {
  const auto held_for = message.get<state_moved>() != nullptr ? requests_held_for : results_held_for;
  gate_.send(to, std::move(message), error_instead_of, o.now() + held_for, o);
  renew_subscription(group, o);
}

void result_confirmation::renew_subscription(const replica_view& group, effects& o) {
  if (gate_.holds_messages() && !is_proposer_ &&
      (!subscribed_at_ || o.now() - *subscribed_at_ >= subscribed_for / 2))
    subscribe(group, o);
}

void result_confirmation::tick(const replica_view& group, effects& o) {
  if (group.is_disputed && gate_.holds_messages())
    give_up(payload{std::string{disputed_result_text}}, o);
  gate_.give_up_before(o.now(), unconfirmed_text(), o);
  // A hash may have been lost, or have come too early to be kept.
  if (gate_.holds_messages() && gate_.confirmed() < required_at_tick_)
    subscribe(group, o);
  required_at_tick_ = gate_.required();
}

}  // namespace quorate
