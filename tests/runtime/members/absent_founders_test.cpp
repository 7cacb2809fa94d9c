// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/founding.hpp"
#include "runtime/members/reserved_disks.hpp"

#include "tests/harness/core/lone_role.hpp"

#include <doctest/doctest.h>

#include <deque>

namespace quorate::testing::absent_founders_test {

namespace {

/// Founders whose hellos are lost, repeated and reordered.
struct founders {
  explicit founders(const std::vector<std::string>& snapshots, std::uint32_t level = 7) {
    founding_setup setup;
    setup.spec.set_level(level);
    for (std::uint32_t id = 1; id <= snapshots.size(); ++id) {
      auto& added = *setup.spec.add_members();
      added.set_id(id);
      added.set_name(text(node_id{id}));
    }
    for (std::uint32_t id = 1; id <= snapshots.size(); ++id) {
      setup.spec.set_snapshot(snapshots[id - 1]);
      setup.self = node_id{id};
      setup.disk = disk_id{id};
      nodes.emplace_back(setup).start();
      collect(id - 1);
    }
  }

  void collect(std::size_t node) {
    for (const auto& hello : nodes[node].sent<wire::Hello>())
      hellos[node].push_back(hello);
    for (const auto& cluster : nodes[node].sent<founded>()) {
      clusters.insert(cluster.cluster);
      ++serving;
    }
    nodes[node].role.verify();
  }

  void deliver(std::size_t from, std::size_t to, std::size_t hello) {
    if (from == to)
      return;
    nodes[to].pass(std::chrono::seconds{1});
    nodes[to].on(node_id{static_cast<std::uint32_t>(from + 1)}, hellos[from][hello]);
    collect(to);
  }

  /// Connects the first `count` nodes, and returns how many nodes have a cluster then.
  std::size_t connect(std::size_t count) {
    for (auto round = 0; round < 6; ++round)
      for (std::size_t from = 0; from < count; ++from)
        for (std::size_t to = 0; to < count; ++to)
          deliver(from, to, hellos[from].size() - 1);
    return serving;
  }

  std::deque<lone_role<founding>> nodes;
  std::map<std::size_t, std::vector<wire::Hello>> hellos;
  std::set<std::uint64_t> clusters;
  std::size_t serving = 0;
};

}  // namespace

TEST_CASE("a majority with one snapshot bootstraps, and only members with that snapshot follow") {
  founders all{{"a", "a", "a", "a", "b"}};
  CHECK(all.connect(2) == 0);
  CHECK(all.connect(3) == 3);
  CHECK(all.connect(5) == 4);
  CHECK(all.clusters.size() == 1);
}

TEST_CASE("a majority does not bootstrap with empty directories, different snapshots or an older program") {
  CHECK(founders{{"", "", ""}}.connect(2) == 0);
  CHECK(founders{{"a", "b", "c"}}.connect(3) == 0);
  CHECK(founders{{"a", "a", "a"}, 6}.connect(2) == 0);
}

TEST_CASE("competing majorities of restored members end in one cluster") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    const auto size = random.between(3, 5);
    founders all{std::vector<std::string>(size, "a")};
    // At first only the oldest hellos arrive, so that the nodes confirm different lists.
    for (auto steps = random.below(size * size * 2); steps > 0; --steps) {
      const auto from = random.below(size);
      all.deliver(from, random.below(size), 0);
    }
    for (auto steps = random.below(100); steps > 0; --steps) {
      const auto from = random.below(size);
      const auto to = random.below(size);
      all.deliver(from, to, random.below(all.hellos[from].size()));
    }
    REQUIRE(all.connect(size) == size);
    REQUIRE(all.clusters.size() == 1);
  }
}

}  // namespace quorate::testing::absent_founders_test
