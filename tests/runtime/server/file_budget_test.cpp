// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/file_budget.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace file_budget_test {

namespace {

cluster_spec spec_of(std::size_t nodes, std::uint64_t connections = 4096) {
  cluster_spec spec;
  spec.nodes.resize(nodes);
  spec.limits.connections = connections;
  return spec;
}

constexpr std::uint64_t segment_bytes = 16ULL << 20;

}  // namespace

TEST_CASE("clients get what is left of the files that were granted, and never more than the spec says") {
  for (const std::uint64_t granted : {512, 600, 1024, 4096, 8192, 1'048'576})
    for (std::size_t nodes = 1; nodes <= 9; ++nodes)
      for (const std::uint64_t connections : {1, 100, 4096, 65'536}) {
        const auto found = file_budget::of(granted, spec_of(nodes, connections), segment_bytes);
        REQUIRE(std::holds_alternative<file_budget>(found));
        const auto& b = std::get<file_budget>(found);
        CHECK(b.connections >= 1);
        CHECK(b.connections <= connections);
        CHECK(b.connections + b.turned_away + b.storage + b.nodes + b.own <= granted);
        if (b.connections < connections)
          CHECK(b.connections + b.turned_away + b.storage + b.nodes + b.own == granted);
      }
  const auto usual = std::get<file_budget>(file_budget::of(1024, spec_of(3), segment_bytes));
  CHECK(usual.connections > 400);
}

TEST_CASE("the HTTP port and the etcd port share the files that are left") {
  const auto few = std::get<file_budget>(file_budget::of(1024, spec_of(3), segment_bytes, true));
  CHECK(few.etcd_connections > 200);
  CHECK(few.connections + few.etcd_connections + few.shards + few.turned_away + few.storage + few.nodes +
            few.own ==
        1024);
  CHECK(std::get<file_budget>(file_budget::of(65'536, spec_of(3), segment_bytes, true)).etcd_connections ==
        4096);
}

TEST_CASE("shards and clients share a low limit, and a high one suffices for both") {
  const auto shared = [](std::uint64_t granted, std::uint64_t stores, bool etcd) {
    auto b = std::get<file_budget>(file_budget::of(granted, spec_of(3), segment_bytes, etcd));
    const auto before = b.shards + b.connections + b.etcd_connections;
    b.make_room_for_shards(stores);
    CHECK(b.shards + b.connections + b.etcd_connections == before);
    CHECK(b.replicas_max() * limits::files_per_replica <= b.shards);
    CHECK(b.connections >= 8);
    return b;
  };
  for (const auto etcd : {false, true}) {
    CHECK(shared(512, 256, etcd).replicas_max() < 5);
    CHECK(shared(1024, 0, etcd).replicas_max() >= keyspace_defaults::shards);
    CHECK(shared(1024, 0, etcd).connections > 128);
    CHECK(shared(1024, 24, etcd).replicas_max() == 24);
    CHECK(shared(65'536, 0, etcd).replicas_max() == limits::replicas_of_node_max);
    CHECK(shared(~std::uint64_t{0}, 0, etcd).connections == 4096);
  }
}

TEST_CASE("the state keeps more files open under a high limit, at no cost in replicas") {
  const auto state_files = [](std::uint64_t granted) {
    auto budget = std::get<file_budget>(file_budget::of(granted, spec_of(3), segment_bytes));
    budget.make_room_for_shards(0);
    const auto before = budget;
    const auto files = budget.give_spare_to_state();
    CHECK(budget.replicas_max() == before.replicas_max());
    CHECK(budget.storage + budget.shards == before.storage + before.shards);
    return files;
  };
  CHECK(state_files(1'024) == 128);
  CHECK(state_files(16'384) > 2'000);
  CHECK(state_files(~std::uint64_t{0}) == 8'192);
}

TEST_CASE("a node that could serve nobody says how many files it needs") {
  const auto found = file_budget::of(128, spec_of(3), segment_bytes);
  REQUIRE(std::holds_alternative<failure>(found));
  const auto& failed = std::get<failure>(found);
  CHECK(failed.message.find("only 128 open files are allowed") != std::string::npos);
}

TEST_CASE("no limit at all is enough for everybody") {
  const auto found = file_budget::of(~std::uint64_t{0}, spec_of(3), segment_bytes);
  REQUIRE(std::holds_alternative<file_budget>(found));
  CHECK(std::get<file_budget>(found).connections == 4096);
}

}  // namespace file_budget_test
