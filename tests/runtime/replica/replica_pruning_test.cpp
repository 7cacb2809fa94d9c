// SPDX-License-Identifier: BSD-3-Clause
// The replica of a shard that still stores keys of its sibling.
#include "runtime/members/epoch_record.hpp"
#include "tests/runtime/replica/replica_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::replica_pruning_test {

namespace {

/// A hash is due after each batch.
struct pruning_replica : replica_fixture {
  pruning_replica() {
    row.set_keyspace("users");
    row.set_group(1);
    row.set_shards(2);
    row.set_pruning(true);
    adjust = [this](replica_setup& setup) {
      *row.mutable_first() = founding_epoch(setup.members, setup.protocol, setup.options);
      row.mutable_first()->set_level(setup.level);
      *row.mutable_target() = row.first().members();
      *row.mutable_holders() = row.first().members();
      setup.shard = shard_replica_setup{std::make_shared<const shards::Shard>(row), {}, 1h};
      setup.memory.set("replica.hash_every", 1);
    };
    restart();
  }

  void end_pruning() {
    row.set_pruning(false);
    on(n1, shard_assignment{std::make_shared<const shards::Shard>(row), {}, 0});
  }
  /// The number of hashes that begin in a minute without batches.
  std::size_t hashes_at_rest() {
    std::size_t hashes = 0;
    for (int i = 0; i < 3; ++i) {
      pass_and_tick(20s);
      hashes += sent<hash_state>().size();
    }
    return hashes;
  }

  shards::Shard row;
};

}  // namespace

TEST_CASE("a shard's state is hashed only once it has pruned") {
  pruning_replica r;
  const auto session = r.open();
  CHECK(r.sent<hash_state>().empty());
  CHECK(r.hashes_at_rest() == 0);
  REQUIRE(r.next() == 1);

  r.end_pruning();
  SUBCASE("after a batch") {
    r.count(session, 0, 1);
    CHECK(r.sent<hash_state>().size() == 1);
  }
  SUBCASE("at rest") {
    CHECK(r.hashes_at_rest() == 1);
  }
}

}  // namespace quorate::testing::replica_pruning_test
