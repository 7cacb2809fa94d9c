// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_router.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_count.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A channel looks through all its calls when one is due, so it does that no more often than this.
constexpr duration channel_resolution = std::chrono::milliseconds{2};

failure routed_keyspace_dropped(std::string_view keyspace) {
  return {errc::no_such_keyspace, "keyspace " + quoted(keyspace) + " was dropped"};
}

}  // namespace

shard_router::shard_router(shard_router_setup setup) : context_(std::move(setup)) {
  ENSURE(context_.setup.next_nonce, "a router needs nonces for its sessions");
}

// --- routes --------------------------------------------------------------------------------------

const keyspace_routes* shard_router::find(std::string_view keyspace) const {
  const auto found = keyspaces_.find(keyspace);
  return found == keyspaces_.end() ? nullptr : &found->second;
}

void shard_router::update(keyspace_routes routes) {
  if (routes.shards.empty())
    return;
  const auto [found, added] = keyspaces_.try_emplace(routes.name);
  auto& known = found->second;
  if (!added && known.history == routes.history && known.version > routes.version)
    return;
  const auto before = std::exchange(known, std::move(routes));
  if (before.history != known.history) {
    retire_all(before, why_replaced(known.name));
    return;
  }
  for (auto& parent : known.parents)
    if (const auto* earlier = before.find_parent(parent.route.group))
      parent.sealed = parent.sealed || earlier->sealed;
  const auto was_split =
      known.split_from != 0 && known.id == before.id && known.shards.size() > before.shards.size();
  if (known.split_from != 0 && known.id == before.id && context_.setup.at_most_once)
    keep_unsettled_parents(before, known);
  if (was_split)
    release_turned_away(known.name);
  // A parent may have been sealed and erased since the last routes. Its streams go on in the children all the same.
  for (const auto& parent : before.parents)
    update_channel(parent.route.group, nullptr, known, known.id == before.id);
  for (std::size_t i = 0; i < before.shards.size(); ++i) {
    const auto group = before.shards[i].group;
    const auto stays = i < known.shards.size() && known.shards[i].group == group;
    update_channel(group, stays ? &known.shards[i] : nullptr, known, was_split);
  }
}

void shard_router::keep_unsettled_parents(const keyspace_routes& before, keyspace_routes& routes) const {
  auto gone = before.parents;
  const auto shards = static_cast<std::uint32_t>(before.shards.size());
  if (routes.shards.size() > shards)
    for (std::uint32_t shard = 0; shard < shards; ++shard)
      gone.push_back({before.shards[shard], shard, shards});
  std::erase_if(gone, [&](const parent_route& parent) {
    const auto used = channels_.find(parent.route.group);
    return used == channels_.end() || used->second.writes.size() == 0 ||
           routes.find_parent(parent.route.group) != nullptr ||
           !descends_from(routes.shards.size(), parent.shards);
  });
  for (auto& parent : gone)
    parent.sealed = true;
  routes.parents.insert(routes.parents.begin(), gone.begin(), gone.end());
}

void shard_router::update_channel(group_id group, const shard_route* next, const keyspace_routes& routes,
                                  bool was_split) {
  const auto used = channels_.find(group);
  if (used == channels_.end())
    return;
  auto& c = used->second;
  const auto* parent = next == nullptr ? routes.find_parent(group) : nullptr;
  if (was_split)
    c.streams.end_if([&](const feed_subscribe& request) -> routing_policy::verdict {
      if (request.shards.part == shard_selector::scope::key)
        return {};
      return routing_policy::verdict::refusing(
          errc::precondition_failed, other_shard_count(routes.name, request.shards.shards,
                                                       static_cast<std::uint32_t>(routes.shards.size())));
    });
  if (parent != nullptr ? parent->sealed : was_split)
    c.streams.hand_over();
  if (parent != nullptr)
    next = &parent->route;
  if (next == nullptr) {
    retire(group, why_replaced(routes.name));
    return;
  }
  if (routes.dropping)
    c.streams.retire(routed_keyspace_dropped(routes.name));
  else if (parent == nullptr && *next == c.holders.route())
    return;
  if (parent != nullptr && parent->sealed)
    c.writes.end();
  if (*next != c.holders.route() || routes.dropping)
    c.holders.update(*next);
  c.retry_waiting();
  touch(c);
}

void shard_router::note_seal(std::string_view keyspace, group_id group) {
  const auto found = keyspaces_.find(keyspace);
  if (found == keyspaces_.end())
    return;
  for (auto& parent : found->second.parents)
    if (parent.route.group == group && !std::exchange(parent.sealed, true))
      update_channel(group, nullptr, found->second, false);
}

void shard_router::remove(std::string_view keyspace) {
  const auto found = keyspaces_.find(keyspace);
  if (found == keyspaces_.end())
    return;
  retire_all(found->second, routed_keyspace_dropped(keyspace));
  keyspaces_.erase(found);
}

failure shard_router::why_replaced(std::string_view keyspace) {
  return {errc::compacted, "Keyspace " + quoted(keyspace) +
                               " was restored or created anew. Read the current state and watch from there."};
}

void shard_router::retire_all(const keyspace_routes& routes, const failure& why) {
  for (const auto& parent : routes.parents)
    retire(parent.route.group, why);
  for (const auto& route : routes.shards)
    retire(route.group, why);
}

void shard_router::retire(group_id group, const failure& why) {
  const auto found = channels_.find(group);
  if (found == channels_.end())
    return;
  auto& c = found->second;
  c.writes.retire();
  c.reads.retire();
  c.streams.retire(why);
  schedule_.erase({c.scheduled, group});
  channels_.erase(found);
}

shard_router::channel& shard_router::channel_of(const keyspace_routes& routes, const shard_route& route,
                                                time_point now) {
  const auto [found, added] = channels_.try_emplace(route.group, context_, routes.name, route);
  if (added && !routes.parents.empty())
    found->second.holders.expect_start(now);
  touch(found->second);
  return found->second;
}

void shard_router::touch(channel& c) {
  if (!std::exchange(c.touched, true))
    touched_.push_back(c.holders.route().group);
}

// --- nodes ---------------------------------------------------------------------------------------

void shard_router::set_hint(node_id node, node_hint hint, time_point now) {
  auto& seen = context_.nodes[node];
  const auto before = std::exchange(seen.hint, hint);
  if (hint.reachable == before.reachable)
    return;
  seen.silent = false;
  if (!hint.reachable)
    seen.lost_at = now;
  for (auto& [group, c] : channels_) {
    if (std::ranges::count(c.holders.route().nodes, node) == 0)
      continue;
    if (!hint.reachable) {
      c.writes.lost(node);
      c.reads.lost(node);
      c.streams.lost(node, now);
    }
    c.retry_waiting();
    touch(c);
  }
}

void shard_router::on(node_id from, const shard_replies& replies, time_point now) {
  const auto seen = context_.nodes.find(from);
  if (replies.caller != context_.setup.caller || seen == context_.nodes.end())
    return;
  seen->second.heard = now;
  seen->second.silent = false;
  seen->second.hint.reachable = true;
  for (const auto& one : replies.list) {
    const auto used = channels_.find(one.group);
    if (used == channels_.end())
      continue;
    auto& c = used->second;
    if (one.status) {
      c.holders.report(from, *one.status, now);
      c.retry_waiting();
      if (!one.status->serving || one.status->version > c.holders.route().version)
        context_.stale.insert(c.keyspace);
    }
    for (const auto& result : one.outcomes)
      c.writes.on_outcome(from, result, now);
    for (const auto& refusal : one.refusals)
      c.writes.on_refusal(from, refusal, now);
    for (const auto& answer : one.answers)
      c.reads.on(from, answer, now);
    for (const auto& part : one.parts)
      c.streams.on(from, part, now);
    touch(c);
  }
}

// --- the end of a turn ---------------------------------------------------------------------------

void shard_router::check_streams(time_point now) {
  for (auto& [group, c] : channels_) {
    const auto* routes = find(c.keyspace);
    if (c.streams.size() == 0 || routes == nullptr)
      continue;
    c.streams.end_if([&](const feed_subscribe& request) {
      return context_.setup.policy->admit_stream(request, *routes, now);
    });
    touch(c);
  }
}

void shard_router::close(errc code, const payload& why) {
  while (!channels_.empty())
    retire(channels_.begin()->first, {code, std::string{why.view()}});
  for (auto& r : std::exchange(context_.rerouted, {}))
    context_.fail(r, code, why, false);
  for (const auto& stream : std::exchange(context_.rerouted_streams, {}))
    if (streams_.erase(stream.request.id) > 0)
      context_.parts.push_back({stream.request.id, {}, code, why});
  reject_held(time_point::max(), std::pair{code, why});
}

void shard_router::flush(channel& c, time_point now) {
  c.touched = false;
  c.writes.flush(now);
  c.reads.flush(now);
  if (const auto sent = c.writes.take_counts(); sent.commands > 0) {
    auto& counts = stats_.keyspaces[c.keyspace];
    counts.commands += sent.commands;
    counts.forwarded += sent.forwarded;
  }
  if (c.holders.take_blocked())
    context_.stale.insert(c.keyspace);
  // A channel that has become idle keeps its entry: moving it for each request would cost more than one
  // needless visit.
  const auto due =
      std::max(std::min({c.writes.due(), c.reads.due(), c.streams.due()}), now + channel_resolution);
  if (due >= c.scheduled)
    return;
  const auto group = c.holders.route().group;
  schedule_.erase({c.scheduled, group});
  schedule_.emplace(c.scheduled = due, group);
}

bool shard_router::continue_requests(time_point now) {
  for (const auto id : std::exchange(context_.ended_streams, {}))
    streams_.erase(id);
  for (auto& stream : std::exchange(context_.rerouted_streams, {})) {
    note_seal(stream.request.shards.keyspace, stream.ended);
    if (streams_.contains(stream.request.id))
      route_stream(std::move(stream), now);
  }
  for (auto& r : std::exchange(context_.rerouted, {})) {
    note_seal(r.request.shards.keyspace, r.ended);
    route(std::move(r), knowledge::cached, now);
  }
  for (const auto group : std::exchange(touched_, {}))
    if (const auto used = channels_.find(group); used != channels_.end())
      flush(used->second, now);
  return !context_.rerouted.empty() || !context_.ended_streams.empty() || !context_.rerouted_streams.empty();
}

shard_router::effects shard_router::take(time_point now) {
  if (held_due_ <= now)
    reject_held(now, std::nullopt);
  while (!schedule_.empty() && schedule_.begin()->first <= now) {
    auto& c = channels_.at(schedule_.extract(schedule_.begin()).value().second);
    c.scheduled = distant_future;
    c.writes.tick(now);
    c.reads.tick(now);
    c.streams.tick(now);
    touch(c);
  }
  while (continue_requests(now)) {
  }
  effects all{context_.calls.take(), std::exchange(context_.replies, {}), std::exchange(context_.parts, {}),
              begin_lookups(),       std::exchange(context_.stale, {}),   std::exchange(context_.stalls, {})};
  for (auto& [node, message] : all.calls)
    message.caller = context_.setup.caller;
  return all;
}

std::optional<time_point> shard_router::due() const {
  if (unanswered() == 0 && streams_.empty())
    return std::nullopt;
  const auto due = std::min(held_due_, schedule_.empty() ? distant_future : schedule_.begin()->first);
  return due < distant_future ? std::optional{due} : std::nullopt;
}

}  // namespace quorate
