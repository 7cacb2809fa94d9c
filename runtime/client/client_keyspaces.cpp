// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_keyspaces.hpp"

#include "actors/wording.hpp"
#include "runtime/messages/opening_nonce.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration lookup_again_after = std::chrono::milliseconds{250};
constexpr duration lookup_pause = std::chrono::milliseconds{20};
constexpr duration refetch_every = std::chrono::milliseconds{100};
constexpr std::size_t keyspace_stream_credits = 256 * 1024;

shard_router_setup router_setup_of(const client_keyspaces::setup& client,
                                   std::shared_ptr<routing_policy> policy,
                                   std::shared_ptr<const link_account> links) {
  shard_router_setup setup;
  setup.caller = client.client;
  setup.next_nonce = [random = prng{client.seed ^ client.client}]() mutable {
    return client_nonce(random.next());
  };
  setup.at_most_once = true;
  setup.writes_max = client.limits.window + client.limits.waiting_max;
  // The session limits the number of requests, and their memory is the caller's.
  setup.reads_max = setup.bytes_max = SIZE_MAX / 2;
  setup.window = std::max<std::size_t>(client.limits.window, 1);
  setup.session_window = limits::session_window / 2;
  setup.stream_timeout.reset();
  setup.policy = std::move(policy);
  setup.account = std::move(links);
  return setup;
}

}  // namespace

/// Explains an unknown keyspace as the last lookup did.
class client_keyspaces::client_policy final : public routing_policy {
public:
  [[nodiscard]] std::string why_unknown(std::string_view keyspace) const override {
    return reason.empty() ? routing_policy::why_unknown(keyspace) : reason;
  }
  std::string reason;
};

/// Tells the router the round trips of the handshakes. Only the client's actor uses it.
class client_keyspaces::client_links final : public link_account {
public:
  [[nodiscard]] mark handed(node_id) const override { return {}; }
  [[nodiscard]] bool taken(node_id, const mark&) const override { return true; }
  [[nodiscard]] bool arriving(node_id) const override { return false; }
  [[nodiscard]] bool arriving_in_background(node_id) const override { return false; }
  [[nodiscard]] duration round_trip(node_id node) const override {
    const auto found = round_trips.find(node);
    return found == round_trips.end() ? duration{} : found->second;
  }
  std::map<node_id, duration> round_trips;
};

client_keyspaces::client_keyspaces(setup settings)
    : setup_(std::move(settings)), policy_(std::make_shared<client_policy>()),
      links_(std::make_shared<client_links>()), router_(router_setup_of(setup_, policy_, links_)) {}

// --- connections ---------------------------------------------------------------------------------

std::optional<std::size_t> client_keyspaces::connection_to(node_id node) const {
  for (const auto& [number, to] : connections_)
    if (to == node || setup_.relayed)
      return number;
  return std::nullopt;
}

void client_keyspaces::set_round_trip(node_id node, duration round_trip) {
  links_->round_trips[node] = round_trip;
}

void client_keyspaces::connected(std::size_t connection, node_id node, time_point now) {
  const auto first = connections_.empty();
  connections_[connection] = node;
  router_.set_hint(node, {true}, now);
  if (first)
    for (auto& [keyspace, state] : lookups_)
      state.ask_at = now;
}

void client_keyspaces::lost(std::size_t connection, time_point now) {
  if (const auto gone = connections_.extract(connection); gone && !connection_to(gone.mapped()))
    router_.set_hint(gone.mapped(), {false}, now);
}

std::set<std::string> client_keyspaces::addresses() const {
  std::set<std::string> all;
  for (const auto& [keyspace, state] : lookups_)
    for (const auto& node : state.nodes)
      if (!node.address.empty())
        all.insert(node.address);
  return all;
}

// --- requests ------------------------------------------------------------------------------------

void client_keyspaces::submit(token id, backend::request& request, time_point now) {
  const auto read = request.linearizable ? request_kind::read : request_kind::read_local;
  client_request routed{id, request.is_query ? read : request_kind::write, std::move(request.routing_key),
                        std::move(request.body), setup_.limits.deadline};
  // As in group 0, a client tries until its deadline.
  routed.wait = true;
  routed.idempotency = std::move(request.idempotency);
  routed.shards = std::move(request.shards);
  if (!request.is_query)
    unfinished_[id] = &writes_.emplace_back();
  router_.submit(std::move(routed), now);
}

void client_keyspaces::follow(token owner, const client_streams::wish& wanted, shard_selector shard,
                              time_point now) {
  const auto follows_key = shard.part == shard_selector::scope::key && shard.shards != 0;
  if (shard.part != shard_selector::scope::shard && !follows_key) {
    effects_.parts.push_back(
        {owner,
         {},
         errc::cross_shard,
         payload{"each shard has its own stream of events; select one with shard(n, count)"}});
    return;
  }
  feed_subscribe request{owner, wanted.from, keyspace_stream_credits, wanted.service, wanted.only_new};
  request.shards = std::move(shard);
  request.key = wanted.only_key.key;
  if (wanted.paced)
    paced_.insert(owner);
  router_.subscribe(std::move(request), now);
}

void client_keyspaces::acknowledge(token owner, std::size_t bytes) {
  if (paced_.contains(owner))
    router_.credit({owner, bytes});
}

void client_keyspaces::stop(token owner) {
  paced_.erase(owner);
  router_.credit({owner, 0, true});
}

void client_keyspaces::on(std::size_t connection, const shard_replies& replies, time_point now) {
  const auto from = connections_.find(connection);
  if (from == connections_.end())
    return;
  const auto node = replies.relayed != node_id{} ? replies.relayed : from->second;
  router_.on(node, replies, now);
  collect(node.value, now);
}

void client_keyspaces::fail_all(errc code, const std::string& why) {
  router_.close(code, payload{why});
  for (auto& [keyspace, state] : lookups_)
    for (auto& waiting : std::exchange(state.describers, {}))
      effects_.descriptions.emplace_back(std::move(waiting.done), keyspace_description{code, why});
}

// --- routes --------------------------------------------------------------------------------------

void client_keyspaces::describe(const std::string& keyspace, description_callback done, time_point now) {
  auto& state = lookups_[keyspace];
  state.describers.push_back({std::move(done), now + setup_.limits.deadline});
  if (state.describers.size() == 1)
    begin_lookup(state, now);
}

void client_keyspaces::begin_lookup(lookup& state, time_point now) {
  // The reply to an earlier one may be from before the request that waits now.
  state.id = token{++lookups_begun_};
  state.ask_at = now;
}

void client_keyspaces::continue_lookup(const std::string& keyspace, lookup& state, time_point now) {
  std::erase_if(state.describers, [&](const describer& waiting) {
    if (waiting.deadline > now)
      return false;
    effects_.descriptions.emplace_back(
        waiting.done,
        keyspace_description{errc::no_quorum, "no node could look up the keyspace " + quoted(keyspace) +
                                                  "; check that a majority of the members is up"});
    return true;
  });
  if (state.ask_at > now)
    return;
  if (state.router_waits && router_.unanswered() == 0 && router_.streams() == 0) {
    state.router_waits = false;
    router_.looked_up(keyspace, shard_router::lookup::failed, now);
  }
  const auto awaited = state.router_waits || !state.describers.empty();
  if (!awaited && state.refetch_from <= now) {
    state.id = {};
    return;
  }
  state.ask_at = now + lookup_again_after;
  if (connections_.empty())
    return;
  auto next = connections_.upper_bound(asked_last_);
  next = next == connections_.end() ? connections_.begin() : next;
  asked_last_ = next->first;
  state.ask_at = now + links_->suspect_after(lookup_again_after, {next->second});
  effects_.lookups.emplace_back(asked_last_,
                                routes_request{setup_.client, state.id, keyspace, state.router_waits});
}

void client_keyspaces::on(const routes_reply& reply, time_point now) {
  const auto found = lookups_.find(reply.routes.name);
  if (found == lookups_.end() || found->second.id != reply.id || reply.id == token{})
    return;
  auto& [keyspace, state] = *found;
  if (reply.code == errc::forbidden) {
    fail_all(reply.code, reply.why);
    return;
  }
  if (reply.code != errc::ok && (reply.code != errc::no_such_keyspace || keyspace == setup_.awaited ||
                                 setup_.more_awaited.contains(keyspace))) {
    state.ask_at = std::min(state.ask_at, now + lookup_pause);
    return;
  }
  effects_.addresses_changed = effects_.addresses_changed || state.nodes != reply.nodes;
  state.nodes = reply.nodes;
  for (const auto& node : reply.nodes)
    if (!connection_to(node.id))
      router_.set_hint(node.id, {false}, now);
  if (reply.code == errc::ok)
    router_.update(reply.routes);
  else
    router_.remove(keyspace);
  // The node may be behind the one that was asked before, and the number of shards must not go back.
  const auto* known = router_.find(keyspace);
  const auto& routes = known != nullptr ? *known : reply.routes;
  finish_lookup(
      keyspace, state,
      {reply.code, reply.why, routes.machine, static_cast<std::uint32_t>(routes.shards.size()), routes.id},
      now);
}

void client_keyspaces::finish_lookup(const std::string& keyspace, lookup& state,
                                     const keyspace_description& result, time_point now) {
  state.id = {};
  effects_.described.emplace_back(keyspace, result);
  for (auto& waiting : std::exchange(state.describers, {}))
    effects_.descriptions.emplace_back(std::move(waiting.done), result);
  policy_->reason = result.why;
  if (std::exchange(state.router_waits, false))
    router_.looked_up(keyspace, shard_router::lookup::done, now);
  policy_->reason.clear();
}

// --- output --------------------------------------------------------------------------------------

void client_keyspaces::respond(token id, backend::response response) {
  const auto write = unfinished_.extract(id);
  if (write)
    write.mapped()->finished = true;
  if (write && response.code == errc::unknown_outcome)
    write.mapped()->withheld.emplace(id, std::move(response));
  else
    effects_.responses.emplace_back(id, std::move(response));
  for (; !writes_.empty() && writes_.front().finished; writes_.pop_front())
    if (auto& withheld = writes_.front().withheld)
      effects_.responses.push_back(std::move(*withheld));
}

void client_keyspaces::collect(std::size_t responder, time_point now) {
  auto todo = router_.take(now);
  for (auto& [node, calls] : todo.calls)
    if (const auto to = connection_to(node)) {
      calls.relay_to = setup_.relayed ? node : node_id{};
      effects_.calls.emplace_back(*to, std::move(calls));
    }
  for (auto& reply : todo.replies)
    respond(reply.id,
            {reply.code, std::move(reply.body), std::move(reply.shown), reply.shown_before, responder});
  // The follower gets the rows in this turn, before the credit leaves.
  for (auto& part : todo.parts) {
    std::size_t taken = 0;
    for (const auto& row : part.rows)
      taken += credit_cost(row) - (paced_.contains(part.id) ? row.bytes.size() : 0);
    if (part.code != errc::ok)
      paced_.erase(part.id);
    if (taken > 0)
      router_.credit({part.id, taken});
    if (!part.rows.empty() || part.code != errc::ok)
      effects_.parts.push_back(std::move(part));
  }
  std::ranges::move(todo.stalls, std::back_inserter(effects_.stalls));
  for (const auto& keyspace : todo.lookups) {
    auto& state = lookups_[keyspace];
    state.router_waits = true;
    begin_lookup(state, now);
  }
  for (const auto& keyspace : todo.stale)
    if (auto& state = lookups_[keyspace]; state.id == token{} && state.refetch_from <= now) {
      state.refetch_from = now + refetch_every;
      begin_lookup(state, now);
    }
}

client_keyspaces::effects client_keyspaces::take(time_point now) {
  collect(0, now);
  for (auto one = lookups_.begin(); one != lookups_.end();) {
    auto& [keyspace, state] = *one;
    if (state.id != token{})
      continue_lookup(keyspace, state, now);
    one = state.id == token{} && router_.find(keyspace) == nullptr ? lookups_.erase(one) : std::next(one);
  }
  return std::exchange(effects_, {});
}

}  // namespace quorate
