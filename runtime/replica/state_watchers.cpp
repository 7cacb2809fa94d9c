// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/state_watchers.hpp"

#include "runtime/access/view_with_rules.hpp"
#include "runtime/replica/result_confirmation.hpp"
#include "runtime/shards/shard_count.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// The top two bits of a read's token if the feed waits for it. The other bits are watch_state::barrier.
constexpr std::uint64_t feed_read = std::uint64_t{1} << 62;

/// Only pruning needs to know it, so other groups are spared the work.
bool is_first_alive_member(const replica_view& group, time_point now) {
  if (!group.setup.shard || group.setup.shard->row->split_from() == 0)
    return false;
  return std::ranges::none_of(group.peers.alive(now), [&](node_id node) {
    return node < group.self() && is_member(group.state.record(), node);
  });
}

/// Ends the streams of a sealed parent. Their routers continue them in the children.
std::optional<state_moved> end_of_streams_at_seal(const replica_view& group) {
  if (group.state.record().split().first_child() == 0)
    return std::nullopt;
  return state_moved{nullptr, group.next(), errc::moved, shard_split_error()};
}

/// A view has events, and so waits for a confirmation. An error waits behind such a view.
void send_to_feed(state_moved news, const replica_view& group, replica_out& o) {
  news.may_hide_events = group.may_hide_events;
  auto* confirmation = group.confirmation;
  if (confirmation == nullptr || confirmation->is_open() || (!news.view && !confirmation->holds_messages()))
    return o.send_now(group.self(), std::move(news));
  confirmation->hold(group.self(), box::of(std::move(news)), group, o);
}

}  // namespace

void state_watchers::add(const watch_state& msg, time_point now) {
  passed_.set_wanted(msg.wants_backlog);
  feed_ = msg;
  if (!msg.beyond)
    currency_.watch_opened(now);
}

void state_watchers::notify(const replica_view& group, replica_out& o) {
  const auto next = group.next();
  const auto serves = group.takes_commands();
  if (clock_ && (!serves || !clock_->beyond || next > *clock_->beyond)) {
    clock_.reset();
    o.send_now(group.self(), clock_moved{serves ? group.state.view() : nullptr, next,
                                         is_first_alive_member(group, o.now())});
  }
  if (!feed_) {
    if (!group.state.running())
      passed_.add(*group.setup.state, o.now());
    return;
  }
  state_moved news;
  news.at = next;
  if (group.quarantine.active())
    news = {nullptr, next, errc::state_differs, payload{group.quarantine.reason()}};
  else if (auto sealed = end_of_streams_at_seal(group))
    news = std::move(*sealed);
  else if (!group.takes_reads())
    news = {nullptr, next, errc::moved, group.why_moved()};
  else if (currency_.stale() && (feed_->beyond || !currency_.may_wait(o.now())))
    news = {nullptr, next, errc::no_quorum, payload{currency_.reason()}};
  else if (currency_.stale() || (feed_->beyond && next <= *feed_->beyond))
    return;
  else
    news.view = with_rules(group.state.view(), group.state.rules());
  news.backlog = passed_.take(o.now());
  feed_.reset();
  send_to_feed(std::move(news), group, o);
}

void state_watchers::tick(const replica_view& group, time_point now) {
  passed_.expire(now);
  currency_.update(now, group.next(), group.self(), ids_of(group.roster.members), group.peers);
}

query state_watchers::read_for(const watch_state& msg) {
  return {token{feed_read | msg.barrier}, true, {}};
}

bool state_watchers::complete(token id, const replica_view& group, replica_out& o) {
  if (id.value / feed_read != 1)
    return false;
  ENSURE(!group.quarantine.active(), "the feed's read has outlasted the start of a quarantine");
  if (auto sealed = end_of_streams_at_seal(group)) {
    send_to_feed(std::move(*sealed), group, o);
    return true;
  }
  auto view = with_rules(group.state.view(), group.state.rules());
  send_to_feed({std::move(view), group.next(), errc::ok, {}, id.value % feed_read, passed_.take(o.now())},
               group, o);
  return true;
}

}  // namespace quorate
