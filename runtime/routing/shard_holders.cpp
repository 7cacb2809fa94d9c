// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_holders.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration holder_pause_max = std::chrono::milliseconds{50};
/// Between probes of a holder that is passed over while another one serves.
constexpr duration holder_probe_every = std::chrono::milliseconds{250};
constexpr duration holder_avoided_for = std::chrono::milliseconds{250};
/// Requests are refused only on reports younger than this, so a shard that has recovered is soon used again.
constexpr duration report_lifetime = std::chrono::milliseconds{100};
/// Nodes are also unreachable for a moment after they have started or learned of each other.
constexpr duration holder_lost_after = std::chrono::seconds{1};
/// A smaller difference between round trips does not outweigh the larger batches at one member.
constexpr duration holder_nearer_by = std::chrono::milliseconds{10};
constexpr duration holder_start_max = std::chrono::seconds{1};

}  // namespace

shard_holders::shard_holders(routing_context& context, const shard_route& route) : context_(context) {
  update(route);
}

void shard_holders::update(const shard_route& route) {
  std::vector<holder> next;
  next.reserve(route.nodes.size());
  for (const auto node : route.nodes) {
    const auto known = std::ranges::find(holders_, node, &holder::node);
    // A holder that did not serve may do so under the new row.
    const auto keep = known != holders_.end() && known->status.serving;
    next.push_back(keep ? *known : holder{node, &context_.nodes[node]});
    next.back().member = next.size() <= route.members;
  }
  holders_ = std::move(next);
  if (route.nodes != route_.nodes || route.members != route_.members)
    writes_ = reads_ = {};
  route_ = route;
}

duration shard_holders::timeout_min(node_id node) const {
  const auto& account = *context_.setup.account;
  // A second copy would wait in the same queue.
  const auto at = position(node);
  const auto queue =
      at < holders_.size() && !holders_[at].behind() ? holders_[at].status.may.lag.queue_delay : duration{};
  return 2 * (account.round_trip(node) + account.longest_round_trip(route_.nodes)) + queue / 2;
}

duration shard_holders::timeout_min() const {
  return context_.setup.account->suspect_after({}, route_.nodes);
}

std::size_t shard_holders::preferred() const {
  const auto& account = *context_.setup.account;
  std::size_t best = 0;
  auto bound = holders_.empty() ? duration{} : account.round_trip(holders_.front().node) - holder_nearer_by;
  for (std::size_t i = 1; i < holders_.size() && holders_[i].member && bound > duration{}; ++i) {
    const auto round_trip = account.round_trip(holders_[i].node);
    const auto is_known = round_trip > duration{} || holders_[i].node == context_.setup.self;
    if (is_known && round_trip < bound && holders_[i].seen->responsive()) {
      best = i;
      bound = round_trip;
    }
  }
  return best;
}

std::size_t shard_holders::position(node_id node) const {
  return static_cast<std::size_t>(std::ranges::find(holders_, node, &holder::node) - holders_.begin());
}

node_id shard_holders::home(call_kind kind) const {
  if ((kind == call_kind::read || kind == call_kind::local_read) &&
      position(context_.setup.self) < route_.members)
    return context_.setup.self;
  return holders_.empty() ? node_id{} : holders_[preferred()].node;
}

bool shard_holders::in_doubt() const {
  const auto able = std::ranges::count_if(
      holders_, [](const holder& h) { return h.member && h.seen->responsive() && !h.seen->hint.disk_full; });
  return static_cast<std::size_t>(able) * 2 <= route_.members;
}

shard_holders::choice shard_holders::choose(call_kind kind, time_point now, node_id after) {
  const auto is_write = kind == call_kind::growing_write || kind == call_kind::freeing_write;
  // Once a write has left, its refusal no longer proves that it is never executed. So in doubt, ask first.
  const auto needs_report = is_write && in_doubt();
  const auto usable = [&](const holder& h) {
    return h.seen->responsive() && h.status.verdict(kind) == errc::ok &&
           (!needs_report || now - h.reported < report_lifetime);
  };
  const auto may_be_stale = kind == call_kind::local_read;
  auto start = position(after) + 1;
  if (start > holders_.size())
    start = position(may_be_stale ? home(kind) : trials(kind).current(home(kind)));

  const holder* avoided = nullptr;
  for (std::size_t i = 0; i < holders_.size(); ++i) {
    auto& h = holders_[(start + i) % holders_.size()];
    if (!usable(h) || (h.behind() && !may_be_stale))
      probe(h, holder_probe_every, now);
    else if (h.avoided_until <= now)
      return {h.node};
    if (usable(h) && (avoided == nullptr || h.status.may.lag.pace < avoided->status.may.lag.pace))
      avoided = &h;
  }
  if (avoided != nullptr)
    return {avoided->node};

  blocked_ = true;
  auto probed = false;
  for (auto& h : holders_)
    probed = probe(h, pause_, now) || probed;
  if (probed && now >= starting_until_)
    pause_ = std::min(2 * pause_, holder_pause_max);
  return {{}, refusal(kind, now)};
}

shard_holders::choice shard_holders::choose_first(call_kind kind, time_point now) {
  const auto usual = choose(kind, now);
  if (!usual.found() || kind == call_kind::local_read)
    return usual;
  auto& members = trials(kind);
  const auto first = home(kind);
  const auto trial_due = members.next_turn(first, now);
  // A member that has caught up may soon fall behind again, so it too returns through trials.
  if (const auto current = members.current(first);
      current != usual.node && holders_.at(position(current)).behind())
    members.move_to(usual.node);
  if (!trial_due || in_doubt())
    return usual;
  for (auto& h : holders_)
    if (h.behind() || !h.seen->responsive() || h.status.verdict(kind) != errc::ok)
      probe(h, holder_probe_every, now);
    else if (h.member && members.begin_trial(h.node, timeout_min(h.node) / 2, now))
      return {h.node};
  return usual;
}

void shard_holders::record(call_kind kind, node_id first, time_point sent, time_point now) {
  if (position(first) < holders_.size())
    trials(kind).record(first, sent, now);
}

bool shard_holders::is_passed_over(node_id node, time_point now) {
  const auto is_slow = [&](node_id n) {
    const auto was_left = [&](call_kind kind) { return n == home(kind) && trials(kind).current(n) != n; };
    return position(n) == holders_.size() || holders_[position(n)].behind() || was_left(call_kind::read) ||
           was_left(call_kind::growing_write);
  };
  return is_slow(node) && !is_slow(choose(call_kind::read, now, node).node);
}

lag_status shard_holders::recent_lag(node_id node, time_point now) {
  auto& h = holders_.at(position(node));
  if (h.status.may.lag.queue_delay > duration{})
    probe(h, report_lifetime, now);
  return now - h.reported < 2 * holder_probe_every ? h.status.may.lag : lag_status{};
}

bool shard_holders::probe(holder& h, duration interval, time_point now) {
  if (now - h.probed < interval)
    return false;
  // After a time without traffic, an old probe says nothing about the node.
  if (h.awaited_since == distant_future || now - h.probed > 2 * holder_probe_every)
    h.awaited_since = now;
  h.probed = now;
  static_cast<void>(context_.calls.entry(h.node, route_.group));
  return true;
}

errc shard_holders::refusal(call_kind kind, time_point now) const {
  auto reported = errc::ok;
  auto members_lost = true;
  for (const auto& h : holders_) {
    if (now - h.reported < report_lifetime) {
      const auto code = h.status.verdict(kind);
      if (code == errc::disk_full || (code == errc::no_quorum && reported == errc::ok))
        reported = code;
    } else if (h.seen->hint.reachable &&
               now - h.awaited_since < context_.setup.account->repeat_after(h.seen->timeout(), h.node)) {
      return errc::ok;  // it may be on the majority's side of a partition
    }
    if (h.member && (h.seen->hint.reachable || now - h.seen->lost_at < holder_lost_after))
      members_lost = false;
  }
  return reported == errc::ok && members_lost ? errc::no_quorum : reported;
}

void shard_holders::report(node_id node, const shard_status& status, time_point now) {
  const auto found = std::ranges::find(holders_, node, &holder::node);
  if (found == holders_.end())
    return;
  found->status = status;
  found->reported = now;
  found->awaited_since = distant_future;
}

void shard_holders::expect_start(time_point now) {
  starting_until_ = now + holder_start_max;
  pause_ = pause_min;
}

void shard_holders::avoid(node_id node, time_point now) {
  if (const auto found = std::ranges::find(holders_, node, &holder::node); found != holders_.end())
    found->avoided_until = now + holder_avoided_for;
}

}  // namespace quorate
