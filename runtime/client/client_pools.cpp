// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_pools.hpp"

#include "actors/ensure.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr duration pause_after_return = std::chrono::milliseconds{100};
constexpr duration stop_check_interval = std::chrono::milliseconds{5};
constexpr std::size_t pool_message_bytes_max = std::size_t{1} << 20;  // of several calls

}  // namespace

void client_pools::connected(std::size_t node) {
  auto& one = nodes_[node];
  one = {.is_connected = true, .open = one.open};
}

void client_pools::lost(std::size_t node) {
  nodes_[node].is_connected = nodes_[node].awaits_farewell = false;
  round_ += node == current_ ? 1 : 0;
  for (auto entry = open_.begin(); entry != open_.end();) {
    const auto at = entry++;
    if (at->second.node != node)
      continue;
    auto open = take_open(at);
    if (open.what.is_idempotent && !std::exchange(open.what.may_have_run, true))
      waiting_.emplace(open.sequence, std::move(open.what));
    else
      effects_.results.push_back(
          {open.what.id, errc::unknown_outcome,
           payload{"the connection to the node was lost; the call may or may not have been executed"}});
  }
}

void client_pools::submit(token id, payload body, bool is_idempotent, time_point deadline,
                          std::stop_token stop) {
  if (stop.stop_possible() && check_stops_at_ == time_point::max())
    check_stops_at_ = time_point::min();
  const auto envelope = body.empty() ? std::nullopt : parse_envelope(body.view().substr(1));
  std::string pool{envelope ? envelope->actor : ""};
  waiting_.emplace_hint(waiting_.end(), ++sequence_,
                        call{id, std::move(pool), std::move(body), deadline, is_idempotent, std::move(stop)});
  expire_at_ = std::min(expire_at_, deadline);
}

client_pools::open_call client_pools::take_open(open_table::iterator entry) {
  ENSURE(nodes_[entry->second.node].open > 0, "a pool's call is closed twice");
  --nodes_[entry->second.node].open;
  return std::move(open_.extract(entry).mapped());
}

void client_pools::on(std::size_t node, const pool_results& msg, time_point now) {
  if (msg.is_leaving && !setup_.stays)
    nodes_[node].is_leaving = has_leaving_node_ = true;
  for (const auto& one : msg.list) {
    const auto entry = open_.find(one.id);
    if (entry == open_.end())
      continue;
    auto open = take_open(entry);
    if (one.is_unordered)
      unordered_.insert(open.what.pool);
    else if (one.code == errc::ok)
      unordered_.erase(open.what.pool);  // a release may have made it a singleton
    if (one.is_returned) {
      nodes_[node].paused_until = now + pause_after_return;
      if (one.code == errc::invalid_command)
        nodes_[node].lacks_pools = failure{one.code, "This cluster has no pools or singletons."};
      round_ += open.round == round_ ? 1 : 0;
      open.what.returned = {one.code, std::string{one.body.view()}};
      waiting_.emplace(open.sequence, std::move(open.what));
    } else if (one.code == errc::ok || one.code == errc::precondition_failed ||
               one.code == errc::unknown_outcome) {
      effects_.results.push_back({open.what.id, one.code, one.body});
    } else {
      fail(open.what, {one.code, std::string{one.body.view()}});
    }
  }
}

void client_pools::fail(const call& failed, const failure& why) {
  if (!failed.may_have_run)
    return effects_.results.push_back({failed.id, why.code, payload{why.message}});
  effects_.results.push_back(
      {failed.id, errc::unknown_outcome,
       payload{"the call may have been executed through a node that was lost, and could "
               "not be repeated (" +
               std::string{to_string(why.code)} + ")"}});
}

void client_pools::refuse_waiting(const failure& why) {
  for (const auto& [sequence, one] : std::exchange(waiting_, {}))
    fail(one, why);
}

void client_pools::close() {
  refuse_waiting({errc::shutting_down, {}});
  while (!open_.empty())
    effects_.results.push_back(
        {take_open(open_.begin()).what.id, errc::unknown_outcome,
         payload{"this client is closed; the call may or may not have been executed"}});
}

void client_pools::expire(time_point now) {
  expire_at_ = time_point::max();
  const auto is_late = [&](const call& one) {
    if (one.deadline > now)
      expire_at_ = std::min(expire_at_, one.deadline);
    return one.deadline <= now;
  };
  const failure unsent{errc::no_instance, "no node took the call by its deadline; it was not executed"};
  std::erase_if(waiting_, [&](const auto& one) {
    if (!is_late(one.second))
      return false;
    fail(one.second, one.second.returned.code != errc::ok ? one.second.returned : unsent);
    return true;
  });
  for (auto entry = open_.begin(); entry != open_.end();)
    if (const auto at = entry++; is_late(at->second.what))
      effects_.results.push_back(
          {take_open(at).what.id, errc::unknown_outcome,
           payload{"the deadline has passed; the call may or may not have been executed"}});
}

void client_pools::cancel_stopped(time_point now) {
  auto can_stop = false;
  std::erase_if(waiting_, [&](const auto& entry) {
    const auto is_stopped = entry.second.stop.stop_requested();
    can_stop = can_stop || entry.second.stop.stop_possible();
    if (is_stopped)
      fail(entry.second, cancelled_call());
    return is_stopped;
  });
  std::map<std::size_t, pool_cancellation> by_node;
  for (auto& [id, open] : open_) {
    can_stop = can_stop || open.what.stop.stop_possible();
    if (open.what.stop.stop_requested() && !std::exchange(open.is_cancelled, true))
      by_node[open.node].ids.push_back(id);
  }
  for (const auto& [node, cancelled] : by_node)
    effects_.requests.emplace_back(
        node, pool_requests{setup_.client, round_, setup_.stays, false, {{.body = cancelled.encode()}}});
  check_stops_at_ = can_stop ? now + stop_check_interval : time_point::max();
}

bool client_pools::choose_node(time_point now) {
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const auto node = (current_ + i) % nodes_.size();
    const auto& one = nodes_[node];
    if (!one.is_connected || one.lacks_pools || one.is_leaving || now < one.paused_until)
      continue;
    round_ += std::exchange(current_, node) != node ? 1 : 0;
    return true;
  }
  status refusal;
  for (const auto& one : nodes_) {
    if (one.is_connected && !one.lacks_pools)
      return false;
    refusal = one.is_connected ? one.lacks_pools : refusal;
  }
  if (refusal)
    refuse_waiting(*refusal);
  return false;
}

void client_pools::send_waiting(time_point now) {
  std::set<std::string_view> held;
  for (auto entry = open_.begin(); entry != open_.end() && entry->second.round < round_; ++entry)
    if (!unordered_.contains(entry->second.what.pool))
      held.insert(entry->second.what.pool);
  auto bytes = pool_message_bytes_max;
  for (auto entry = waiting_.begin(); entry != waiting_.end();) {
    auto& [sequence, one] = *entry;
    if (held.contains(one.pool) || one.stop.stop_requested()) {
      ++entry;
      continue;
    }
    if (bytes + one.body.size() >= pool_message_bytes_max) {
      effects_.requests.emplace_back(current_, pool_requests{setup_.client, round_, setup_.stays});
      bytes = 0;
    }
    bytes += one.body.size();
    effects_.requests.back().second.list.push_back({++sequence_, onward_timeout_ms(one.deadline - now),
                                                    one.is_idempotent && !one.may_have_run, one.body});
    open_.emplace_hint(open_.end(), sequence_, open_call{sequence, current_, round_, std::move(one)});
    ++nodes_[current_].open;
    nodes_[current_].awaits_farewell = true;
    entry = waiting_.erase(entry);
  }
}

client_pools::effects client_pools::take(time_point now) {
  if (now >= expire_at_)
    expire(now);
  if (now >= check_stops_at_)
    cancel_stopped(now);
  if (!waiting_.empty() && choose_node(now))
    send_waiting(now);
  for (std::size_t node = 0; has_leaving_node_ && node < nodes_.size(); ++node)
    if (auto& one = nodes_[node];
        one.is_leaving && one.open == 0 && std::exchange(one.awaits_farewell, false))
      effects_.requests.emplace_back(node, pool_requests{setup_.client, round_, false, true});
  return std::exchange(effects_, {});
}

}  // namespace quorate
