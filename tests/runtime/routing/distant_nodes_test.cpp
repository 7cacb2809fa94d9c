// SPDX-License-Identifier: BSD-3-Clause
// The timeouts and choices of routers and clients, over long links and after an outage.
#include "runtime/client/client_core.hpp"
#include "runtime/client/client_reads.hpp"
#include "runtime/routing/call_attempts.hpp"
#include "tests/harness/core/slow_account.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::distant_nodes_test {

namespace {

using namespace std::chrono_literals;

constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n3{3};

/// A router outside a shard of three members.
struct distant_shard {
  explicit distant_shard(std::map<node_id, duration> round_trips)
      : context(setup_with(std::move(round_trips))), holders(context, route()) {}

  static shard_router_setup setup_with(std::map<node_id, duration> round_trips) {
    auto account = std::make_shared<slow_account>();
    account->round_trips = std::move(round_trips);
    shard_router_setup setup;
    setup.account = std::move(account);
    return setup;
  }
  static shard_route route() {
    shard_route route;
    route.nodes = {n1, n2, n3};
    route.members = 3;
    return route;
  }

  routing_context context;
  shard_holders holders;
};

}  // namespace

TEST_CASE("the calls that an outage has held up do not lengthen a node's timeout to seconds") {
  node_observations node;
  for (duration took = 4s; took > 0s; took -= 20ms)
    node.add_response_time(took, 10s);
  CHECK(node.timeout() <= 400ms);
}

TEST_CASE("the timeout of a node that stays slow still rises above its response time") {
  node_observations node;
  for (time_point now = 1s; now < 3s; now += 10ms)
    node.add_response_time(300ms, now);
  CHECK(node.timeout() > 600ms);
}

TEST_CASE("a router prefers a much nearer member, and waits for the round trips") {
  distant_shard local{{{n1, 3ms}, {n2, 1ms}, {n3, 1ms}}};
  CHECK(local.holders.choose(call_kind::growing_write, 1s).node == n1);
  distant_shard far{{{n1, 200ms}, {n2, 100ms}, {n3, 50ms}}};
  CHECK(far.holders.choose(call_kind::growing_write, 1s).node == n3);
  call_attempts call;
  call.send(far.context, n3, 1s);
  CHECK(call.check(far.context, far.holders, 0, 1400ms) == 1500ms);
  CHECK(!call.waiting());
  call.check(far.context, far.holders, 0, 1500ms);
  CHECK(call.waiting());
}

TEST_CASE("a client sends its commands and reads to the nearest node, and does not repeat them early") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    client_core core{3, {}, seed};
    client_reads reads{3, 150ms};
    const std::vector<duration> round_trips{300ms, 100ms, 250ms};
    for (const std::size_t node : {1U, 2U, 0U}) {
      core.set_round_trip(node, round_trips[node]);
      core.connected(node, 0s);
      reads.set_round_trip(node, round_trips[node]);
      reads.connected(node, 0s);
    }
    const auto opening = core.take().commands.at(0).list.at(0);
    reads.submit(token{1}, true, payload{"query"}, 5s, 0s);
    CHECK(reads.take().asks.at(0).node == 1);
    core.tick(700ms);
    reads.tick(700ms);
    CHECK(core.take().commands.empty());
    CHECK(reads.take().asks.empty());
    core.tick(800ms);
    reads.tick(800ms);
    CHECK(core.take().commands.at(0).list.at(0).id == opening.id);
    CHECK(reads.take().asks.size() == 1);
  }
}

}  // namespace quorate::testing::distant_nodes_test
