// SPDX-License-Identifier: BSD-3-Clause
// A request's way to its shard's channel: limits, lines, admission and lookups.
#include "actors/wording.hpp"
#include "runtime/routing/shard_router.hpp"
#include "runtime/shards/shard_count.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>

namespace quorate {

namespace {

using selector_scope = shard_selector::scope;

constexpr duration request_timeout_max = std::chrono::hours{24 * 365};
constexpr duration stream_lookup_timeout = std::chrono::seconds{5};

payload routed_request_too_large() {
  return payload{"a request is limited to " + std::to_string(limits::command_bytes_max) +
                 " bytes, in which its routing key counts twice, its key to " +
                 std::to_string(limits::key_bytes_max) + ", and its idempotency key to " +
                 std::to_string(limits::idempotency_bytes_max) + " including the user name"};
}

/// Decides on a node's request that names another number of shards than the keyspace has.
routing_policy::verdict admit_to_parent(const routed_request& r, const keyspace_routes& routes) {
  const auto& where = r.request.shards;
  const auto* parent = routes.find_parent(where.shard, where.shards);
  if (parent != nullptr && parent->route.group != r.ended)
    return {};
  const auto wrong =
      other_shard_count(routes.name, where.shards, static_cast<std::uint32_t>(routes.shards.size()));
  // A courier learns the count from the error. For a cut and its reads, the group is simply gone.
  const auto is_of_cut = r.request.about_cut || r.request.kind != request_kind::write;
  return routing_policy::verdict::refusing(is_of_cut ? errc::no_such_keyspace : errc::precondition_failed,
                                           wrong, parent == nullptr);
}

std::string why_no_lookup(std::string_view keyspace) {
  return "keyspace " + quoted(keyspace) +
         " and its access rules could not be confirmed with a majority of the cluster's voting members; the "
         "request "
         "was not and will not be executed";
}

}  // namespace

// --- requests ------------------------------------------------------------------------------------

void shard_router::submit(client_request request, time_point now) {
  if (!context_.has_room_for(request)) {
    static const payload full{"too many keyspace requests are pending; the request was not executed"};
    context_.replies.push_back({request.id, errc::overloaded, full});
    return;
  }
  const auto deadline = now + std::min(request.timeout, request_timeout_max);
  routed_request r{std::move(request), deadline};
  context_.count(r);
  // It must not overtake writes that are on their way from a parent to its child.
  if (context_.rerouted.empty())
    route(std::move(r), knowledge::cached, now);
  else
    context_.rerouted.push_back(std::move(r));
}

void shard_router::subscribe(feed_subscribe request, time_point now) {
  if (streams_.contains(request.id))
    return;
  route_stream(routed_stream{std::move(request)}, now);
}

void shard_router::route_stream(routed_stream stream, time_point now) {
  const auto& request = stream.request;
  routed_request r{{}, now + stream_lookup_timeout, true, stream.ended};
  r.request.id = request.id;
  r.request.kind = request_kind::read;
  r.request.key = request.key;
  r.request.shards = request.shards;
  if (!context_.setup.stream_timeout) {
    r.deadline = now + request_timeout_max;
    r.request.wait = true;
  }
  streams_[r.request.id] = {{}, std::move(stream)};
  route(std::move(r), knowledge::cached, now);
}

void shard_router::credit(const feed_credit& credit) {
  const auto found = streams_.find(credit.id);
  if (found == streams_.end())
    return;
  if (const auto used = channels_.find(found->second.group); used != channels_.end()) {
    used->second.streams.credit(credit);
    touch(used->second);
  }
  // The stream may be between two groups.
  if (auto& waiting = found->second.waiting)
    waiting->add_credits(credit.bytes);
  for (auto& stream : context_.rerouted_streams)
    if (stream.request.id == credit.id)
      stream.add_credits(credit.bytes);
  if (credit.stop)
    streams_.erase(found);
}

void shard_router::route(routed_request&& r, knowledge known, time_point now) {
  if (r.is_stream && !waiting_stream(r.request.id))
    return;  // its owner has stopped it
  const auto* routes = find(r.request.shards.keyspace);
  const auto verdict = admit(r, routes, now);
  if (verdict.code == errc::ok)
    dispatch(std::move(r), *routes, verdict.suffix, now);
  else if (verdict.look_again && known == knowledge::cached)
    hold(std::move(r));
  else if (verdict.code == errc::no_such_keyspace && known == knowledge::unavailable)
    reject(r, errc::no_quorum, payload{why_no_lookup(r.request.shards.keyspace)});
  else
    reject(r, verdict.code, verdict.error());
}

routed_stream* shard_router::waiting_stream(token id) {
  const auto found = streams_.find(id);
  if (found == streams_.end())
    return nullptr;
  auto& waiting = found->second.waiting;
  return waiting ? &*waiting : nullptr;
}

routing_policy::verdict shard_router::admit(routed_request& r, const keyspace_routes* routes,
                                            time_point now) {
  auto& policy = *context_.setup.policy;
  if (auto refusal = policy.check_owner(); refusal.code != errc::ok)
    return refusal;
  auto& where = r.request.shards;
  if (routes == nullptr || routes->dropping ||
      (r.ended != group_id{} && std::ranges::count(routes->shards, r.ended, &shard_route::group) > 0))
    return {errc::no_such_keyspace, policy.why_unknown(where.keyspace), true};
  if (!where.machine.empty() && where.machine != routes->machine)
    return {errc::moved,
            "keyspace " + quoted(where.keyspace) + " runs the state machine " + quoted(routes->machine) +
                ", but the request is for " + quoted(where.machine) +
                "; it was not executed. If the keyspace was just created anew, send it again",
            true};
  const auto shards = static_cast<std::uint32_t>(routes->shards.size());
  if (r.names_group() && where.shards != shards)
    return admit_to_parent(r, *routes);
  // A node's other requests are checked by their shard.
  if (!r.request.from_node && where.part == selector_scope::shard)
    if (const auto wrong = check_shard_count(where.keyspace, where.shards, shards, routes->split_from))
      return routing_policy::verdict::refusing(errc::precondition_failed, *wrong, true);
  if (where.part == selector_scope::key)
    where.shard = shard_of(r.request.key, shards);
  else if (where.part == selector_scope::every)
    where.shard = 0;
  if (where.shard >= shards)
    return {errc::invalid_command,
            "keyspace " + quoted(where.keyspace) + " has no shard " + std::to_string(where.shard) +
                "; its shards are 0 to " + std::to_string(shards - 1),
            true};
  if (where.part == selector_scope::every && (r.is_stream || r.request.kind == request_kind::write))
    return {errc::cross_shard,
            "only a read can span shards; use a key, a prefix with a whole tag, or shard=N"};
  if (r.request.from_node)
    return {};
  auto* stream = r.is_stream ? waiting_stream(r.request.id) : nullptr;
  if (stream == nullptr)
    return policy.admit(r.request, *routes, now);
  stream->request.shards = where;
  return policy.admit_stream(stream->request, *routes, now);
}

const shard_route& shard_router::destination(const routed_request& r, const keyspace_routes& routes,
                                             std::uint32_t shard) {
  const auto& where = r.request.shards;
  if (const auto* named = r.names_group() ? routes.find_parent(where.shard, where.shards) : nullptr)
    return named->route;
  if (where.part == selector_scope::shard || (where.part == selector_scope::every && !where.merged))
    return routes.shards[shard];
  const auto* left = routes.find_parent(r.ended);
  for (const auto& parent : routes.parents) {
    if (!parent.precedes(shard, routes.shards.size()) ||
        (left != nullptr && left->precedes(shard, routes.shards.size()) && parent.shards <= left->shards))
      continue;
    if (!parent.sealed)
      return parent.route;
    // A write stays behind the earlier ones that the parent has yet to settle.
    if (const auto used = channels_.find(parent.route.group);
        r.request.kind == request_kind::write && used != channels_.end() && used->second.writes.size() > 0) {
      used->second.writes.end();
      return parent.route;
    }
  }
  return routes.shards[shard];
}

void shard_router::dispatch_stream(routed_request& r, const keyspace_routes& routes, time_point now) {
  auto* waiting = waiting_stream(r.request.id);
  if (waiting == nullptr)
    return;
  if (waiting->told && waiting->keyspace_id != 0 && waiting->keyspace_id != routes.id) {
    reject(r, errc::compacted, payload{why_replaced(routes.name).message});
    return;
  }
  auto stream = std::move(*waiting);
  stream.keyspace_id = routes.id;
  const auto& to = destination(r, routes, r.request.shards.shard);
  streams_[r.request.id] = {to.group};
  channel_of(routes, to, now).streams.begin(std::move(stream), now);
}

void shard_router::dispatch(routed_request&& r, const keyspace_routes& routes, std::string_view suffix,
                            time_point now) {
  auto& request = r.request;
  if (r.is_stream) {
    dispatch_stream(r, routes, now);
    return;
  }
  const auto by_key = request.shards.part == selector_scope::key;
  auto body = request.from_node
                  ? request.body
                  : with_scope(by_key ? shard_scope{request.key} : shard_scope{}, request.body.view());
  if (!suffix.empty())
    body = payload{std::string{body.view()}.append(suffix)};
  if (!fits_in_batch(request.key, body, request.idempotency)) {
    context_.fail(r, errc::too_large, routed_request_too_large());
    return;
  }
  // The request may have to be routed again, but need not keep a second copy of its body for that.
  request.body =
      body.slice(body.view().substr(body.size() - suffix.size() - request.body.size(), request.body.size()));
  if (request.shards.part == selector_scope::every) {
    read_every_shard(std::move(r), routes, body, now);
    return;
  }
  auto& c = channel_of(routes, destination(r, routes, request.shards.shard), now);
  if (request.kind == request_kind::write)
    c.writes.add(std::move(r), std::move(body));
  else
    c.reads.add(std::move(r), std::move(body), now);
}

void shard_router::read_every_shard(routed_request&& r, const keyspace_routes& routes, const payload& body,
                                    time_point now) {
  if (context_.reads > context_.setup.reads_max) {
    context_.fail(r, errc::overloaded, why_refused(errc::overloaded, r.request.shards), false);
    return;
  }
  // The shards of one parent are adjacent.
  std::vector<std::pair<std::uint32_t, const shard_route*>> groups;
  for (std::uint32_t shard = 0; shard < routes.shards.size(); ++shard)
    if (const auto* to = &destination(r, routes, shard); groups.empty() || groups.back().second != to)
      groups.emplace_back(shard, to);
  auto part = r;
  part.request.body = {};
  part.of = std::make_shared<merged_read>();
  part.of->responses.resize(groups.size());
  part.of->missing = groups.size();
  part.of->whole = std::move(r);
  for (; part.part < groups.size() && part.of->whole; ++part.part) {
    part.request.shards.shard = groups[part.part].first;
    context_.count(part);
    channel_of(routes, *groups[part.part].second, now).reads.add(routed_request{part}, body, now);
  }
}

void shard_router::reject(routed_request& r, errc code, payload why) {
  if (!r.is_stream) {
    const auto* routes = find(r.request.shards.keyspace);
    const auto& where = r.request.shards;
    // Only these verdicts come after the shard was chosen.
    const auto routed =
        routes != nullptr && where.part != selector_scope::every && where.shard < routes->shards.size() &&
        (code == errc::cross_shard || code == errc::forbidden || code == errc::invalid_command);
    context_.fail(r, code, std::move(why), routed);
  } else if (waiting_stream(r.request.id) != nullptr) {
    streams_.erase(r.request.id);
    context_.parts.push_back({r.request.id, {}, code, std::move(why)});
  }
}

// --- lookups -------------------------------------------------------------------------------------

void shard_router::hold(routed_request&& r) {
  held_due_ = std::min(held_due_, r.deadline);
  auto& held = held_[r.request.shards.keyspace];
  held.later.push_back(std::move(r));
}

void shard_router::release_turned_away(std::string_view keyspace) {
  const auto found = held_.find(keyspace);
  if (found == held_.end())
    return;
  std::vector<routed_request> released;
  for (auto* requests : {&found->second.covered, &found->second.later})
    for (auto r = requests->begin(); r != requests->end();) {
      if (r->ended == group_id{} || r->is_stream) {
        ++r;
        continue;
      }
      released.push_back(std::move(*r));
      r = requests->erase(r);
    }
  context_.rerouted.insert(context_.rerouted.begin(), std::make_move_iterator(released.begin()),
                           std::make_move_iterator(released.end()));
}

void shard_router::looked_up(std::string_view keyspace, lookup result, time_point now) {
  const auto found = held_.find(keyspace);
  if (found == held_.end() || !std::exchange(found->second.in_progress, false))
    return;
  auto& held = found->second;
  std::list<routed_request> again;
  for (auto& r : std::exchange(held.covered, {}))
    if (result == lookup::done)
      route(std::move(r), knowledge::current, now);
    else if (result == lookup::unavailable && !r.request.wait)
      route(std::move(r), knowledge::unavailable, now);
    else
      again.push_back(std::move(r));
  held.later.splice(held.later.begin(), again);
}

void shard_router::retry_held(time_point now) {
  for (auto& [name, held] : held_) {
    const auto* routes = find(name);
    if (routes == nullptr)
      continue;
    for (auto* requests : {&held.covered, &held.later})
      for (auto r = requests->begin(); r != requests->end();) {
        const auto stopped = r->is_stream && waiting_stream(r->request.id) == nullptr;
        const auto verdict = stopped ? routing_policy::verdict{} : admit(*r, routes, now);
        if (stopped || verdict.code != errc::ok) {
          ++r;
          continue;
        }
        dispatch(std::move(*r), *routes, verdict.suffix, now);
        r = requests->erase(r);
      }
  }
}

std::vector<std::string> shard_router::begin_lookups() {
  std::vector<std::string> names;
  for (auto one = held_.begin(); one != held_.end();) {
    auto& held = one->second;
    if (!held.in_progress && !held.later.empty()) {
      held.in_progress = true;
      held.covered.swap(held.later);
      names.push_back(one->first);
    }
    one = held.in_progress ? std::next(one) : held_.erase(one);
  }
  return names;
}

void shard_router::reject_held(time_point due_by, const std::optional<std::pair<errc, payload>>& refusal) {
  held_due_ = distant_future;
  const auto sweep = [&](std::list<routed_request>& requests) {
    for (auto r = requests.begin(); r != requests.end();) {
      if (r->deadline > due_by && (!r->is_stream || waiting_stream(r->request.id) != nullptr)) {
        held_due_ = std::min(held_due_, (r++)->deadline);
        continue;
      }
      if (refusal)
        reject(*r, refusal->first, refusal->second);
      else
        reject(*r, errc::no_quorum, payload{why_no_lookup(r->request.shards.keyspace)});
      r = requests.erase(r);
    }
  };
  for (auto& [name, held] : held_) {
    sweep(held.covered);
    sweep(held.later);
  }
}

}  // namespace quorate
