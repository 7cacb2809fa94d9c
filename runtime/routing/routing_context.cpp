// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/routing_context.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration node_timeout_min = std::chrono::milliseconds{50};
constexpr duration node_timeout_max = std::chrono::seconds{2};
constexpr std::size_t merged_bytes_max = std::size_t{64} << 20;
/// Smaller responses are bounded well enough by the number of requests.
constexpr std::size_t charged_bytes_min = 4 * 1024;

}  // namespace

std::string routing_policy::why_unknown(std::string_view keyspace) const {
  return "there is no keyspace " + quoted(keyspace) + "; create it with `quorate keyspace create`";
}

duration node_observations::timeout() const {
  return std::clamp(4 * usual, node_timeout_min, node_timeout_max);
}

void node_observations::add_response_time(duration took, time_point now) {
  // All calls that an outage has held up are answered together. They are one observation, not many.
  if (took > timeout()) {
    if (now - took < last_late)
      return;
    last_late = now;
  }
  // The estimate rises faster than it falls, so that quick reads do not make slow writes look lost. One long
  // stall counts only a little.
  took = std::min(took, 2 * timeout());
  usual = std::min(usual + (took - usual) / (took > usual ? 4 : 16), node_timeout_max / 4);
}

routed_stream::routed_stream(feed_subscribe asked) : request(std::move(asked)) {
  add_credits(std::max<std::size_t>(request.credits, 1));
}

void routed_stream::add_credits(std::size_t bytes) {
  constexpr std::int64_t most = std::int64_t{1} << 40;
  credits = std::min(credits + static_cast<std::int64_t>(std::min<std::size_t>(bytes, most)), most);
}

payload why_refused(errc code, const shard_selector& shard) {
  const auto name = "shard " + std::to_string(shard.shard) + " of keyspace " + quoted(shard.keyspace);
  switch (code) {
  case errc::no_quorum:
    return payload{
        name + " has no reachable majority of its members, or is held up by a slow command; the request was "
               "not and will not be "
               "executed (`quorate keyspace show` lists the members, and `quorate doctor` finds the cause)"};
  case errc::disk_full:
    return payload{"fewer than a majority of the members of " + name +
                   " have free disk space above the reserve; the command was not and will not be executed "
                   "(delete data and compact, or add disk space)"};
  case errc::overloaded:
    return payload{"too many requests are pending for " + name + "; the request was not executed, try again"};
  default:
    return payload{name + " refused the request (" + std::string{to_string(code)} + "); it was not executed"};
  }
}

bool routing_context::has_room_for(const client_request& request) const {
  // A cut has one small command for each group, and needs them all at once.
  if (request.about_cut)
    return true;
  ENSURE(node_writes <= writes && node_bytes <= bytes, "router: the node has more requests than there are");
  const auto own_writes = request.from_node ? node_writes : writes - node_writes;
  const auto own_bytes = request.from_node ? node_bytes : bytes - node_bytes;
  return (request.kind == request_kind::write ? own_writes < setup.writes_max : reads < setup.reads_max) &&
         own_bytes + request.body.size() <= setup.bytes_max;
}

void routing_context::count(const routed_request& r) {
  ++(r.request.kind == request_kind::write ? writes : reads);
  bytes += r.request.body.size();
  if (r.request.from_node) {
    node_writes += r.request.kind == request_kind::write ? 1 : 0;
    node_bytes += r.request.body.size();
  }
}

void routing_context::uncount(const routed_request& r) {
  --(r.request.kind == request_kind::write ? writes : reads);
  bytes -= r.request.body.size();
  if (r.request.from_node) {
    node_writes -= r.request.kind == request_kind::write ? 1 : 0;
    node_bytes -= r.request.body.size();
  }
}

void routing_context::finish(routed_request& r, client_reply reply, bool routed) {
  uncount(r);
  reply.id = r.request.id;
  if (routed)
    reply.shard = r.request.shards.shard;
  if (r.of) {
    finish_part(r, std::move(reply));
    return;
  }
  replies.push_back(std::move(reply));
}

void routing_context::finish_part(const routed_request& part, client_reply reply) {
  auto& merged = *part.of;
  if (!merged.whole)
    return;
  merged.bytes += reply.body.size();
  if (reply.code == errc::ok && merged.bytes > merged_bytes_max) {
    reply = {
        {}, errc::too_large, payload{"the shards' responses exceed 64 MiB; ask for fewer keys at a time"}};
  } else if (reply.code == errc::ok) {
    merged.responses[part.part] = std::move(reply.body);
    if (--merged.missing > 0)
      return;
    reply = {{}, errc::ok, join_responses(merged.responses)};
    merged.responses.clear();
    if (!charge(reply.body))
      reply = {{}, errc::overloaded, why_refused(errc::overloaded, part.request.shards)};
  }
  uncount(*merged.whole);
  reply.id = merged.whole->request.id;
  replies.push_back(std::move(reply));
  merged = {};
}

void routing_context::reroute(routed_request&& r, group_id group) {
  if (!r.of) {
    rerouted.push_back(std::move(r));
  } else {
    uncount(r);
    if (!r.of->whole)
      return;
    rerouted.push_back(std::move(*r.of->whole));
    *r.of = {};
  }
  rerouted.back().ended = group;
}

bool routing_context::charge(payload& response) const {
  if (!setup.answers || response.size() < charged_bytes_min)
    return true;
  auto lease = answer_lease::take(setup.answers, response.size());
  if (lease)
    response = leased_payload(std::string{response.view()}, std::move(*lease));
  return lease.has_value();
}

}  // namespace quorate
