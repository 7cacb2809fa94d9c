// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/placement.hpp"

#include "actors/prng.hpp"
#include "runtime/shards/shard_limits.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

namespace quorate::testing::placement_test {

namespace {

using counts = std::map<node_id, std::size_t>;

struct layout {
  /// With 0 zones, each node is its own.
  layout(std::size_t count, std::uint32_t zone_count) : zones(zone_count) {
    while (nodes.size() < count)
      join();
  }
  node_id join() {
    ++last;
    nodes.push_back({node_id{last}, std::to_string(zones == 0 ? last : last % zones)});
    return node_id{last};
  }
  void create(std::size_t shards, std::size_t replicas) {
    keyspaces.push_back(
        {"k" + std::to_string(keyspaces.size()), replicas, std::vector<placement_shard>(shards)});
  }
  /// Places, lets the moves finish, and returns the number of copies.
  std::size_t settle() {
    place_replicas(nodes, keyspaces);
    std::size_t copies = 0;
    for (auto& keyspace : keyspaces)
      for (auto& shard : keyspace.shards) {
        for (const auto node : shard.target)
          copies += std::ranges::count(shard.members, node) == 0 ? 1 : 0;
        shard.members = shard.target;
      }
    return copies;
  }
  [[nodiscard]] counts replicas(std::span<const placement_keyspace> of, bool only_first = false) const {
    counts out;
    for (const auto& node : nodes)
      out[node.id] = 0;
    for (const auto& keyspace : of)
      for (const auto& shard : keyspace.shards)
        for (const auto node : std::span{shard.target}.first(only_first ? 1 : shard.target.size()))
          ++out[node];
    return out;
  }
  [[nodiscard]] std::size_t held_by(std::uint32_t id) const { return replicas(keyspaces)[node_id{id}]; }
  /// The greatest difference between two nodes of a zone, or between any two if there are no zones.
  [[nodiscard]] std::size_t imbalance(const counts& held) const {
    std::map<std::string, std::set<std::size_t>> by_zone;
    for (const auto& node : nodes)
      by_zone[zones == 0 ? "" : node.zone].insert(held.at(node.id));
    std::size_t worst = 0;
    for (const auto& [zone, loads] : by_zone)
      worst = std::max(worst, *loads.rbegin() - *loads.begin());
    return worst;
  }
  /// Whether the target has distinct nodes of the cluster, and no zone has two more than one with a spare
  /// node.
  [[nodiscard]] bool is_spread(const placement_keyspace& keyspace) const {
    std::map<node_id, std::string> zone_of;
    std::map<std::string, std::size_t> sizes;
    for (const auto& node : nodes)
      ++sizes[zone_of[node.id] = node.zone];
    return std::ranges::all_of(keyspace.shards, [&](const placement_shard& shard) {
      std::map<std::string, std::size_t> used;
      std::size_t crowd = 0;
      for (const auto node : shard.target)
        crowd = std::max(crowd, ++used[zone_of.at(node)]);
      return std::set(shard.target.begin(), shard.target.end()).size() == keyspace.replicas &&
             (crowd == 1 || std::ranges::none_of(sizes, [&](const auto& zone) {
                return used[zone.first] < zone.second && used[zone.first] + 2 <= crowd;
              }));
    });
  }
  void check() const {
    for (const auto& keyspace : keyspaces) {
      REQUIRE(is_spread(keyspace));
      REQUIRE(imbalance(replicas({&keyspace, 1})) <= 1);
    }
    REQUIRE(imbalance(replicas(keyspaces)) <= 1);
    auto again = keyspaces;
    place_replicas(nodes, again);
    REQUIRE((again == keyspaces));
  }

  std::uint32_t zones;
  std::uint32_t last = 0;
  std::vector<placement_node> nodes;
  std::vector<placement_keyspace> keyspaces;
};

struct copy_count {
  std::size_t made = 0;
  std::size_t needed = 0;
};

/// A node joins or leaves. At least the replicas that nodes gain have to be copied.
void change_one_node(layout& l, prng& random, std::size_t nodes_min, copy_count& copies) {
  auto before = l.replicas(l.keyspaces);
  if (l.nodes.size() <= nodes_min || random.chance(50))
    l.join();
  else
    l.nodes.erase(l.nodes.begin() + static_cast<std::ptrdiff_t>(random.below(l.nodes.size())));
  copies.made += l.settle();
  for (const auto& [node, held] : l.replicas(l.keyspaces))
    copies.needed += held - std::min(held, before[node]);
}

}  // namespace

TEST_CASE("placement stays even and spread over zones while nodes come and go, with few copies") {
  for (const auto zones : {0U, 2U, 3U, 5U}) {
    copy_count copies;
    for (std::uint64_t seed = 1; seed <= seeds_for_tier(200); ++seed) {
      CAPTURE(zones);
      CAPTURE(seed);
      prng random{seed};
      layout l{random.between(5, 20), zones};
      for (auto count = random.between(1, 4); count > 0; --count) {
        l.create(random.between(1, 32), random.between(1, 5));
        l.settle();
        l.check();
      }
      for (int change = 0; change < 10; ++change) {
        change_one_node(l, random, 5, copies);
        l.check();
      }
    }
    CHECK_MESSAGE(100 * copies.made <= 105 * copies.needed,
                  zones << " zones: " << copies.made << " of " << copies.needed);
  }
}

TEST_CASE("placement holds its goals in a large cluster") {
  const std::size_t size = full_run() ? 1'000 : 60;
  for (const auto zones : {0U, 3U}) {
    CAPTURE(zones);
    prng random{zones};
    layout l{size, zones};
    for (const auto shards : {size, size, size / 3, std::size_t{12}}) {
      l.create(shards, 3);
      l.settle();
    }
    copy_count copies;
    for (int change = 0; change < (full_run() ? 40 : 6); ++change)
      change_one_node(l, random, 5, copies);
    l.check();
    CHECK(100 * copies.made <= 105 * copies.needed);
  }
}

TEST_CASE("growing from 3 to 12 nodes copies only to the new nodes, and evens the first places") {
  for (const auto zones : {0U, 3U}) {
    layout l{3, zones};
    l.create(12, 3);
    l.settle();
    for (const auto size : {6U, 12U}) {
      while (l.nodes.size() < size)
        l.join();
      CHECK(l.settle() == 18);
      for (const auto& [node, firsts] : l.replicas(l.keyspaces, true))
        CHECK(firsts == 12 / size);
    }
  }
}

TEST_CASE("nodes that join during a move redirect it") {
  layout l{3, 0};
  l.create(12, 3);
  l.settle();
  for (int i = 0; i < 3; ++i) {
    l.join();
    place_replicas(l.nodes, l.keyspaces);
  }
  CHECK(l.settle() == 18);
}

TEST_CASE("small keyspaces are even together, also in their first places") {
  layout l{3, 0};
  for (int i = 0; i < 12; ++i)
    l.create(1, 3);
  l.settle();
  CHECK(l.imbalance(l.replicas(l.keyspaces, true)) == 0);
  CHECK(l.held_by(l.join().value) == 0);
  CHECK(l.settle() == 9);
  l.check();
}

TEST_CASE("full, absent and unable nodes get nothing new, and an absent node keeps its replicas") {
  layout l{3, 0};
  l.create(12, 3);
  l.settle();
  for (const auto standing : {node_standing::full, node_standing::absent, node_standing::leaving}) {
    l.join();
    l.nodes.back().standing = standing;
  }
  l.keyspaces[0].unable.insert(l.join());
  CHECK(l.settle() == 0);
  l.nodes[0].standing = node_standing::absent;
  l.nodes[1].standing = node_standing::full;
  l.join();
  l.settle();
  CHECK(l.held_by(1) == 12);
  CHECK(l.held_by(2) == 8);
  CHECK(l.held_by(8) == 8);
}

TEST_CASE("a node that joins beside a dead one takes its replicas, and not those of the others") {
  layout l{3, 0};
  l.create(12, 3);
  l.create(5, 3);
  l.settle();
  l.nodes[0].standing = node_standing::overdue;
  CHECK(l.settle() == 0);
  l.join();
  // It stops once it is within one replica of the others.
  CHECK(l.settle() == 16);
  CHECK(l.held_by(1) == 1);
  CHECK(l.settle() == 0);
}

TEST_CASE("a node gets only the replicas that it has file descriptors and disk space for") {
  layout l{3, 0};
  l.create(12, 3);
  l.settle();
  for (auto& shard : l.keyspaces[0].shards)
    shard.bytes = 100;
  l.join();
  l.nodes.back().replicas_max = 2;
  l.join();
  l.nodes.back().free_bytes = 350;
  l.join();
  l.nodes.back().free_bytes = 120;
  const auto barred = l.join();
  for (auto& shard : l.keyspaces[0].shards)
    shard.barred = {barred};
  l.join();
  l.settle();
  CHECK(l.held_by(4) == 2);
  CHECK(l.held_by(5) == 3);
  CHECK(l.held_by(6) == 0);
  CHECK(l.held_by(7) == 0);
  CHECK(l.held_by(8) >= 7);
  l.nodes[0].replicas_max = 1;
  l.nodes[4].free_bytes = 50;
  l.settle();
  CHECK(l.held_by(1) == 1);
}

TEST_CASE("a full node sheds its largest replicas, and no more than its excess") {
  layout l{4, 0};
  l.create(4, 3);
  l.settle();
  std::vector<placement_shard*> held;
  for (auto& shard : l.keyspaces[0].shards)
    if (std::ranges::count(shard.target, node_id{1}) > 0)
      held.emplace_back(&shard)->bytes = 100;
  held[1]->bytes = 500;
  l.nodes[0].standing = node_standing::full;
  l.nodes[0].excess_bytes = 400;
  for (int plan = 0; plan < 2; ++plan) {
    place_replicas(l.nodes, l.keyspaces);
    CHECK(l.held_by(1) == 2);
    CHECK(std::ranges::count(held[1]->target, node_id{1}) == 0);
    CHECK(l.is_spread(l.keyspaces[0]));
  }
}

TEST_CASE("a copy to a node that has become full is given up") {
  layout l{1, 0};
  l.create(2, 1);
  l.settle();
  l.join();
  place_replicas(l.nodes, l.keyspaces);
  REQUIRE(l.held_by(2) == 1);
  l.nodes[1].standing = node_standing::full;
  CHECK(l.settle() == 0);
  CHECK(l.held_by(1) == 2);
}

TEST_CASE("a replica leaves without a successor only if it is outdated and that ends the node's excess") {
  layout l{3, 0};
  l.create(2, 3);
  l.settle();
  l.nodes[0].standing = node_standing::full;
  l.nodes[0].excess_bytes = 400;
  auto& shard = l.keyspaces[0].shards[0];
  shard.bytes = 10;
  for (const std::uint64_t saving : {0U, 399U}) {
    shard.outdated = {{node_id{1}, saving}};
    place_replicas(l.nodes, l.keyspaces);
    CHECK(l.held_by(1) == 2);
  }
  shard.outdated = {{node_id{1}, 400}};
  for (int plan = 0; plan < 2; ++plan) {
    place_replicas(l.nodes, l.keyspaces);
    CHECK(shard.target.size() == 2);
    CHECK(l.held_by(1) == 1);
  }
  // The shard needs it again before the plan is finished.
  shard.outdated.clear();
  CHECK(l.settle() == 0);
  CHECK(l.held_by(1) == 2);
}

TEST_CASE("a leaving node keeps its replicas until another can take them, and gets them back if that fails") {
  layout l{3, 0};
  l.create(4, 3);
  l.settle();
  l.nodes[2].standing = node_standing::leaving;
  const auto before = l.keyspaces;
  l.settle();
  CHECK((l.keyspaces == before));
  l.join();
  place_replicas(l.nodes, l.keyspaces);
  CHECK(l.held_by(3) == 0);
  l.nodes[3].standing = node_standing::absent;
  place_replicas(l.nodes, l.keyspaces);
  CHECK(l.held_by(4) == 4);
  l.nodes[3].standing = node_standing::overdue;
  CHECK(l.settle() == 0);
  CHECK(l.held_by(3) == 4);
}

TEST_CASE("fewer replicas need no copies, and drop an absent node first") {
  layout l{3, 0};
  l.create(12, 3);
  l.settle();
  l.nodes[0].standing = node_standing::absent;
  l.keyspaces[0].replicas = 1;
  CHECK(l.settle() == 0);
  CHECK(l.held_by(2) == 6);
  CHECK(l.held_by(3) == 6);
}

TEST_CASE("fixed shards do not move, and no node exceeds its limit") {
  layout l{1, 0};
  l.create(limits::replicas_of_node_max + 1, 1);
  l.settle();
  CHECK(l.held_by(1) == limits::replicas_of_node_max);
  for (auto& shard : l.keyspaces[0].shards)
    shard.fixed = true;
  l.join();
  CHECK(l.settle() == 0);
}

}  // namespace quorate::testing::placement_test
