// SPDX-License-Identifier: BSD-3-Clause
// A cluster that grows as with `etcdctl member add` survives a failure as soon as it claims to.
#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/members/listings.hpp"
#include "runtime/observe/health_checks.hpp"
#include "tests/shards/recoverable_node.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <deque>

namespace quorate::testing::invited_members_test {

namespace {

using namespace std::chrono_literals;

/// Tells the operator that `added` has joined the cluster of `first`.
using join_sign = bool (*)(const recoverable_node& first, const recoverable_node& added);

bool is_ready(const recoverable_node& /*first*/, const recoverable_node& added) {
  return completes_start(readiness_checks(added.board(), {.self = added.id()}));
}

bool is_listed_as_started(const recoverable_node& first, const recoverable_node& added) {
  const auto record = first.record();
  return !find_disk(record, added.seat().disk)->etcd_member().empty();
}

bool has_only_caught_up(const recoverable_node& /*first*/, const recoverable_node& added) {
  return added.board().replica.epoch && !added.board().replica.catching_up;
}

class growth {
public:
  growth(std::uint64_t seed, std::uint64_t loss_percent) : random_(seed), loss_percent_(loss_percent) {
    node_setup setup;
    setup.cluster = "simulated";
    setup.nodes = {{node_id{1}, "n1", disk_id{}}};
    setup.ordering = &all_protocols()[seed % all_protocols().size()];
    setup.find_protocol = [](std::string_view name) { return find_protocol(name); };
    setup.protocols = {std::string{setup.ordering->name}};
    setup.machine = "key_value";
    setup.make_machine = [] { return std::make_unique<key_value>(); };
    setup.catching_up = sync::find_strategy("push-pull");
    setup.balancing = std::get<balancers::chosen_policy>(choose_balancer("local", {}));
    setup.etcd_member = "flags";
    for (const auto* name : {"n1", "n2", "n3"}) {
      setup.self = node_id{nodes_.empty() ? 1U : 0U};
      setup.name = name;
      setup.addresses[name] = setup.name + ":2380";
      nodes_.emplace_back(setup, around_);
    }
    nodes_[0].start();
    REQUIRE(await([&] { return is_ready(nodes_[0], nodes_[0]); }));
  }

  /// Returns how long the node took from its start.
  duration add(std::size_t place, join_sign has_joined) {
    auto& first = nodes_[0];
    auto& added = nodes_[place];
    REQUIRE(change(first, wire::Change::INVITE, added));
    REQUIRE(change(first, wire::Change::ACCEPT, added));
    auto welcome = first.bootstrap();
    *welcome.mutable_epoch() = first.record();
    welcome.set_admitted(find_disk(welcome.epoch(), added.seat().disk)->id());
    added.join(welcome);
    added.start();
    const auto began = events_.now();
    REQUIRE(await([&] { return has_joined(first, added); }));
    return events_.now() - began;
  }

  bool survives_loss_of_first() {
    nodes_[0].crash();
    return change(nodes_[1], wire::Change::RELIST, nodes_[1]);
  }

private:
  bool await(const std::function<bool()>& reached, duration limit = 30s) {
    for (const auto deadline = events_.now() + limit; events_.now() < deadline; events_.step())
      if (reached())
        return true;
    return false;
  }

  bool change(recoverable_node& at, wire::Change::Kind kind, const recoverable_node& subject) {
    wire::Change wanted;
    wanted.set_kind(kind);
    wanted.mutable_listing()->set_id(subject.seat().disk.value + 1);
    wanted.mutable_listing()->set_address(subject.seat().name + ":2380");
    *wanted.mutable_node()->mutable_node() = to_wire(subject.seat());
    const cluster_wish wish{.what = cluster_wish::kind::listing,
                            .listing_change = wanted.SerializeAsString()};
    for (auto attempt = 0; attempt < 5; ++attempt) {
      const token id{++tokens_};
      at.from_client(box::of(change_requests{{{id, wish, 2s}}}));
      if (await([&] { return reply_.id == id && reply_.code == errc::ok; }, 3s))
        return true;
    }
    return false;
  }

  void transmit(const origin& from, node_id to, const role_address& role, const box& message) {
    if (random_.below(100) >= loss_percent_)
      events_.after(std::chrono::microseconds(random_.between(50, 5'000)), [=, this] {
        for (auto& one : nodes_)
          if (one.id() == to)
            one.receive(from, role, message);
      });
  }

  event_queue events_;
  prng random_;
  std::uint64_t loss_percent_;
  std::uint64_t tokens_ = 0;
  client_reply reply_;
  recoverable_node::surroundings around_{
      events_,
      random_,
      std::bind_front(&growth::transmit, this),
      [this](const client_reply& reply) { reply_ = reply; },
      [](std::string_view /*check*/, const std::string& why) { FAIL_CHECK(why); },
      {}};
  std::deque<recoverable_node> nodes_;
};

bool survives(std::uint64_t seed, join_sign has_joined) {
  growth cluster{seed, 10};
  cluster.add(1, has_joined);
  cluster.add(2, has_joined);
  return cluster.survives_loss_of_first();
}

}  // namespace

TEST_CASE("invited members that are ready, or listed as started, survive the loss of the first member") {
  for (std::uint64_t seed = 0; seed < seeds_for_tier(240); ++seed) {
    CAPTURE(seed);
    CHECK(survives(seed, is_ready));
    CHECK(survives(seed, is_listed_as_started));
  }
}

TEST_CASE("mutant: invited members that have only caught up do not survive it") {
  CHECK(!survives(0, has_only_caught_up));
}

TEST_CASE("invited members get their votes without waiting for a timeout") {
  growth cluster{0, 0};
  CHECK(cluster.add(1, is_ready) < 2s);
  CHECK(cluster.add(2, is_ready) < 2s);
}

}  // namespace quorate::testing::invited_members_test
