// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/pool_queue.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/pools/broadcast_table.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr duration pool_in_use_for = std::chrono::seconds{30};
constexpr duration pause_after_refusal = std::chrono::milliseconds{20};
/// How long a pinning policy waits for all nodes' first statuses, without which it would move keys about.
constexpr duration statuses_awaited_for = std::chrono::milliseconds{100};
/// How long a node that has not been heard yet may still have the pool's kind, or be able to decode a call.
constexpr duration silent_node_awaited_for = std::chrono::seconds{1};

}  // namespace

pool_queue::pool_queue(std::string name, const known_pool* own, const pool_setup& shared,
                       std::optional<std::size_t> partition)
    : name_(std::move(name)), partition_(partition),
      status_name_(partition ? partition_name(name_, *partition) : name_),
      cancels_abandoned_(own != nullptr && own->options.cancel_abandoned), own_(own), shared_(shared) {
  if (partition) {
    is_singleton_ = true;
    return;
  }
  if (own != nullptr)
    is_singleton_ = own->is_singleton;
  if (own != nullptr && own->policy.make)
    adopt_policy(own->policy);
}

void pool_queue::adopt_policy(const balancers::chosen_policy& chosen) {
  policy_name_ = chosen.name;
  policy_ = chosen.make();
  ENSURE(policy_ != nullptr, "the policy " + chosen.name + " cannot be made");
  told_.clear();
  is_pinning_ = policy_->uses_key() || policy_->always_local();
}

// --- nodes ---------------------------------------------------------------------------------------

void pool_queue::set_nodes(const std::map<node_id, pool_channel*>& nodes, node_id self, time_point now) {
  listed_.clear();
  for (const auto& [node, channel] : nodes) {
    listed_.push_back(node);
    targets_.try_emplace(node, target{channel, {node, node == self}});
  }
  for (auto& [node, one] : targets_)
    one.is_listed = nodes.contains(node);
  refresh_all(now);
  std::erase_if(targets_, [](const auto& one) { return !one.second.is_listed && one.second.open == 0; });
}

void pool_queue::refresh_all(time_point now) {
  for (const auto& [node, one] : targets_)
    refresh(node, now);
  retry_stranded();
}

bool pool_queue::is_reported(time_point now,
                             const std::function<bool(const pool_wire::Pool&)>& matches) const {
  return std::ranges::any_of(listed_, [&](node_id node) {
    const auto& channel = *targets_.at(node).channel;
    const auto* status = channel.status_of(status_name_);
    return status != nullptr && channel.is_responsive(now) && !channel.is_draining() && matches(*status);
  });
}

void pool_queue::follow(const pool_wire::Pool& status, time_point now) {
  const auto has_same_policy = [this](const auto& other) { return other.balancer() == reported_policy_; };
  if (!policy_ || (reported_policy_ && !has_same_policy(status) && !is_reported(now, has_same_policy))) {
    reported_policy_ = status.balancer();
    adopt_policy(shared_.find_policy(status.balancer()));
    unpark();
  }
  is_singleton_ = is_singleton_.value_or(status.singleton());
  if (status.singleton() == *is_singleton_)
    return;
  const auto is_own_kind = own_ != nullptr && own_->is_singleton == status.singleton();
  if (!is_own_kind && (may_hear_more(now) || is_reported(now, [this](const auto& other) {
                         return other.singleton() == is_singleton_;
                       })))
    return;
  is_singleton_ = status.singleton();
  lease_ = 0;
  begin_round();
  for (auto& call : remove_waiting_if([](const routed_call&) { return true; }))
    add(std::move(call));
  refresh_all(now);
}

void pool_queue::refresh(node_id node, time_point now) {
  const auto found = targets_.find(node);
  if (found == targets_.end())
    return;
  auto& one = found->second;
  const auto* status = one.channel->status_of(status_name_);
  // While this node stops, a pool that only it has still serves its other pools.
  const auto is_serving =
      one.is_listed && one.channel->is_responsive(now) && (!one.channel->is_draining() || one.known.self);
  if (status != nullptr && !partition_ &&
      (!is_singleton_ || !policy_ || (is_serving && !one.channel->is_draining())))
    follow(*status, now);
  if (status != nullptr && status->singleton() != is_singleton_)
    status = nullptr;
  if (status != nullptr) {
    cancels_abandoned_ = status->cancels_abandoned();
    one.stall = status->stall();
    one.lease = status->lease();
    one.capacity = std::uint64_t{std::max(status->running(), 1U)} * status->concurrency();
    one.other_load = status->load() - std::min(status->load(), status->own_load());
    if (one.lease > lease_) {
      lease_ = one.lease;
      begin_round();
    }
    if (one.known.self && status->running() > 0)
      watched_since.reset();
  }
  if (std::exchange(one.boot, one.channel->boot()) != one.channel->boot())
    one.breaker = {};
  const auto is_ready = status != nullptr && status->accepting() && is_serving;
  if (std::exchange(one.is_ready, is_ready) == is_ready)
    return;
  // What was measured may be of another process or machine.
  one.known = {node, one.known.self};
  one.pace = {};
  one.pace.resume(now);
  unpark();
  retry_stranded();
}

bool pool_queue::has_ready_node(const std::vector<node_id>& lacking) const {
  return std::ranges::any_of(targets_, [&](const auto& one) {
    return one.second.is_ready && one.second.lease == lease_ && std::ranges::count(lacking, one.first) == 0;
  });
}

bool pool_queue::has_silent_node(time_point now) const {
  return std::ranges::any_of(listed_,
                             [&](node_id node) { return !targets_.at(node).channel->is_responsive(now); });
}

bool pool_queue::may_hear_more(time_point now) const {
  return now < used_since_ + silent_node_awaited_for && has_silent_node(now);
}

bool pool_queue::has_running_instance(time_point now) const {
  return is_reported(now, [](const auto& status) { return status.running() > 0; });
}

void pool_queue::use(time_point now) {
  if (!is_in_use(now)) {
    used_since_ = now;
    refresh_all(now);
  }
  used_at_ = now;
}

bool pool_queue::is_in_use(time_point now) const {
  return now - used_at_ < pool_in_use_for || waiting_calls() + open_ > 0 || watched_since;
}

// --- waiting calls -------------------------------------------------------------------------------

void pool_queue::add(routed_call call) {
  if (const auto held = held_.find(call.client); held != held_.end()) {
    ++held_count_;
    return held->second.push_back(std::move(call));
  }
  if (call.is_part_of_broadcast()) {
    ++addressed_count_;
    return addressed_[call.addressee].push_back(std::move(call));
  }
  if (is_singleton_ == true)
    call.lacking.clear();
  if (!call.lacking.empty())
    return unsupported_.push_back(std::move(call));
  if (waiting_.empty() || waiting_.back().sequence < call.sequence)
    return waiting_.push_back(std::move(call));
  const auto place = std::ranges::upper_bound(waiting_, call.sequence, {}, &routed_call::sequence);
  waiting_.insert(place, std::move(call));
}

void pool_queue::retry_stranded() {
  for (; !stranded_.empty(); stranded_.pop_front())
    add(std::move(stranded_.front()));
}

void pool_queue::hold(std::uint64_t client) {
  if (held_.contains(client))
    return;
  auto calls = remove_waiting_if([client](const routed_call& call) { return call.client == client; });
  held_count_ += calls.size();
  held_[client].assign(std::move_iterator{calls.begin()}, std::move_iterator{calls.end()});
}

void pool_queue::release(std::uint64_t client) {
  auto held = held_.extract(client);
  if (!held)
    return;
  held_count_ -= held.mapped().size();
  for (auto& call : held.mapped())
    add(std::move(call));
}

void pool_queue::unpark() {
  if (std::exchange(parked_, 0) == 0)
    return;
  for (auto& [node, one] : targets_)
    for (auto& call : std::exchange(one.parked, {}))
      waiting_.push_back(std::move(call));
  std::ranges::sort(waiting_, {}, &routed_call::sequence);
}

std::vector<routed_call>
pool_queue::remove_waiting_if(const std::function<bool(const routed_call&)>& selected) {
  std::vector<routed_call> removed;
  const auto remove_from = [&](std::deque<routed_call>& calls) {
    return std::erase_if(calls, [&](const routed_call& call) {
      const auto is_selected = selected(call);
      if (is_selected)
        removed.push_back(call);
      return is_selected;
    });
  };
  remove_from(waiting_);
  remove_from(unsupported_);
  remove_from(stranded_);
  for (auto& [client, calls] : held_)
    held_count_ -= remove_from(calls);
  for (auto& [node, calls] : addressed_)
    addressed_count_ -= remove_from(calls);
  for (auto& [node, one] : targets_)
    parked_ -= remove_from(one.parked);
  return removed;
}

// --- choosing nodes ------------------------------------------------------------------------------

bool pool_queue::has_room(const target& node, const routed_call& call, time_point now) {
  return node.is_ready && node.stall == pool_wire::Pool::NONE && now >= node.paused_until &&
         node.open < node.capacity + node.pace.allowance() && node.channel->has_room(call);
}

bool pool_queue::is_avoided(const target& node, time_point now) const {
  return (node.stall == pool_wire::Pool::OVERDUE || !node.breaker.allows_call(responses_, now)) &&
         std::ranges::any_of(targets_, [](const auto& other) { return other.second.is_sound(); });
}

void pool_queue::send_first(std::deque<routed_call>& from, target& to, time_point now) {
  auto call = std::move(from.front());
  from.pop_front();
  if (is_too_late(now - call.arrived, call.deadline - now, to.known.latency)) {
    rejected_.emplace_back(std::move(call), failure{errc::overloaded, too_late_text(name_)});
    return;
  }
  to.breaker.count_call(responses_, now);
  if (to.open++ == 0)
    to.pace.resume(now);
  ++open_;
  to.channel->send({std::move(call), lease_, round_, now});
}

std::vector<std::pair<routed_call, failure>> pool_queue::dispatch(time_point now, prng& random) {
  if (addressed_count_ > 0)
    dispatch_addressed(now);
  if (is_singleton_.value_or(false)) {
    dispatch_in_order(now);
  } else if (waiting_calls() > 0) {
    dispatch_unsupported(now);
    dispatch_by_policy(now, random);
  }
  return std::exchange(rejected_, {});
}

void pool_queue::dispatch_in_order(time_point now) {
  if (waiting_.empty() || open_in_earlier_rounds_ > 0)
    return;
  for (auto& [node, one] : targets_)
    while (one.lease == lease_ && !waiting_.empty() && has_room(one, waiting_.front(), now))
      send_first(waiting_, one, now);
}

void pool_queue::dispatch_addressed(time_point now) {
  for (auto& [node, calls] : addressed_) {
    const auto found = targets_.find(node);
    const auto is_ready = found != targets_.end() && found->second.is_ready;
    for (; !calls.empty(); --addressed_count_) {
      if (is_singleton_ == false && is_ready && has_room(found->second, calls.front(), now)) {
        send_first(calls, found->second, now);
        continue;
      }
      // A broadcast does not wait for a node that is down.
      if (is_singleton_ != true && (is_ready || now < calls.front().arrived + silent_node_awaited_for))
        break;
      rejected_.emplace_back(
          std::move(calls.front()),
          is_singleton_ == true
              ? no_broadcast_to(name_)
              : failure{errc::no_instance, "this node is unreachable, or has no running instance of " +
                                               quoted(name_) + "; the call was not executed"});
      calls.pop_front();
    }
  }
}

void pool_queue::dispatch_unsupported(time_point now) {
  while (!unsupported_.empty()) {
    auto& call = unsupported_.front();
    const auto may_have_it = [&](node_id node) { return std::ranges::count(call.lacking, node) == 0; };
    const auto node = std::ranges::find_if(
        listed_, [&](node_id one) { return may_have_it(one) && has_room(targets_.at(one), call, now); });
    if (node != listed_.end()) {
      send_first(unsupported_, targets_.at(*node), now);
      continue;
    }
    if (has_ready_node(call.lacking))
      return;
    // A call that cannot be decoded is more likely wrong than new, so it does not wait for a node that is down.
    if ((!call.undecodable || may_hear_more(now)) && std::ranges::any_of(listed_, may_have_it)) {
      stranded_.push_back(std::move(call));
    } else {
      const auto message = parse_envelope(call.body.view().substr(1)).value_or(actor_envelope{}).message_name;
      failure why{errc::invalid_command, !call.undecodable ? "No node of the pool " + quoted(name_) +
                                                                 " has the message " + quoted(message) + "."
                                                           : *call.undecodable};
      rejected_.emplace_back(std::move(call), std::move(why));
    }
    unsupported_.pop_front();
  }
}

void pool_queue::dispatch_by_policy(time_point now, prng& random) {
  if (parked_ > 0)
    for (auto& [node, one] : targets_) {
      for (; !one.parked.empty() && has_room(one, one.parked.front(), now) && !is_avoided(one, now);
           --parked_)
        send_first(one.parked, one, now);
      if (!one.parked.empty() && is_avoided(one, now))
        unpark();
    }
  if (waiting_.empty() || !policy_ || awaits_statuses(now))
    return;
  for (offer(now); !waiting_.empty() && !offered_.empty();) {
    auto& picked = offered_[pick(waiting_.front(), random)];
    auto& node = targets_.at(picked.node);
    if (node.parked.empty() && has_room(node, waiting_.front(), now)) {
      send_first(waiting_, node, now);
    } else if (is_pinning_) {
      node.parked.push_back(std::move(waiting_.front()));
      waiting_.pop_front();
      ++parked_;
    }
    picked.outstanding = node.open + node.parked.size() + node.other_load;
    if (!waiting_.empty() &&
        (is_avoided(node, now) || (!is_pinning_ && !has_room(node, waiting_.front(), now))))
      offer(now);
  }
}

void pool_queue::offer(time_point now) {
  offered_.clear();
  for (const auto& [node, one] : targets_)
    if ((is_pinning_ ? one.is_ready : has_room(one, waiting_.front(), now)) && !is_avoided(one, now))
      offered_.emplace_back(one.known).outstanding = one.open + one.parked.size() + one.other_load;
  if (offered_.empty() || std::ranges::equal(offered_, told_, {}, &balancers::candidate::node))
    return;
  told_.clear();
  for (const auto& candidate : offered_)
    told_.push_back(candidate.node);
  policy_->nodes_changed(offered_);
}

std::size_t pool_queue::pick(const routed_call& call, prng& random) {
  if (policy_->always_local()) {
    const auto best = std::ranges::min_element(offered_, {}, [](const balancers::candidate& node) {
      return std::pair{!node.self, node.outstanding};
    });
    return static_cast<std::size_t>(best - offered_.begin());
  }
  std::uint64_t outstanding = 0;
  for (const auto& candidate : offered_)
    outstanding += candidate.outstanding;
  const auto envelope = parse_envelope(call.body.view().substr(1));
  ENSURE(envelope, "a malformed call was admitted");
  // A hashing policy would send all calls without a key to one node.
  const auto spread = envelope->key ? std::string{} : std::to_string(call.sequence);
  const auto picked = policy_->pick(envelope->key.value_or(spread), {offered_, outstanding}, random);
  ENSURE(picked < offered_.size(), "the policy " + policy_name_ + " picks a node that is not there");
  return picked;
}

bool pool_queue::awaits_statuses(time_point now) const {
  return is_pinning_ && now < used_since_ + statuses_awaited_for &&
         std::ranges::any_of(targets_,
                             [&](const auto& one) { return !one.second.channel->is_responsive(now); });
}

time_point pool_queue::due(time_point now) const {
  auto due = time_point::max();
  if (waiting_calls() == 0)
    return due;
  if (awaits_statuses(now))
    due = used_since_ + statuses_awaited_for;
  for (const auto& [node, one] : targets_)
    if (one.paused_until > now)
      due = std::min(due, one.paused_until);
  return due;
}

// --- results -------------------------------------------------------------------------------------

void pool_queue::begin_round() {
  ++round_;
  open_in_earlier_rounds_ = open_;
}

void pool_queue::close(node_id node, const sent_call& sent, const channel_result* result, time_point now) {
  auto& one = targets_.at(node);
  ENSURE(one.open > 0 && open_ > 0, "a call is closed twice");
  --one.open;
  --open_;
  open_in_earlier_rounds_ -= sent.round < round_ ? 1 : 0;
  if (result != nullptr)
    one.other_load = result->other_load;
  if (result != nullptr && result->fate == call_fate::refused) {
    one.paused_until = now + pause_after_refusal;
    if (is_singleton_ == true && sent.round == round_)
      begin_round();
  }
  if (result != nullptr && (result->fate != call_fate::finished || result->code == errc::cancelled))
    return;
  one.known.latency = recent_average(one.known.latency, now - sent.sent_at);
  const auto has_failed =
      result == nullptr || (result->code == errc::unknown_outcome && !sent.call.is_cancelled);
  one.known.failures = recent_average(one.known.failures, has_failed ? 1.0 : 0.0);
  if (has_failed) {
    one.breaker.count_failure(std::ranges::none_of(
        targets_, [node](const auto& other) { return other.first != node && other.second.is_sound(); }));
  } else if (result->code == errc::ok || result->code == errc::precondition_failed) {
    ++responses_;
    one.breaker.count_response();
    one.pace.count_result(now, one.channel->round_trip());
  }
}

void pool_queue::verify() const {
  std::size_t open = 0;
  std::size_t parked = 0;
  for (const auto& [node, one] : targets_) {
    open += one.open;
    parked += one.parked.size();
    ENSURE(one.is_ready || one.parked.empty(), "calls wait for " + text(node) + ", which is not ready");
  }
  ENSURE(open == open_ && parked == parked_ && open_in_earlier_rounds_ <= open_,
         "the calls of the pool " + name_ + " are miscounted");
  ENSURE(std::ranges::is_sorted(waiting_, {}, &routed_call::sequence), "waiting calls are out of order");
}

}  // namespace quorate
