// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/split_rule.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::split_rule_test {

namespace {

constexpr std::uint64_t gib = std::uint64_t{1} << 30;

using figures = std::vector<std::uint64_t>;

}  // namespace

TEST_CASE("a keyspace doubles until its replicas spread evenly, or a node would have too many") {
  struct row {
    std::uint32_t shards;
    std::uint32_t replicas;
    std::uint64_t nodes;
    std::uint64_t other_replicas;
    std::uint32_t wanted;
  };
  for (const auto one : {row{3, 3, 3, 0, 3}, row{1, 3, 3, 0, 1}, row{1, 3, 2, 0, 1}, row{3, 3, 4, 0, 6},
                         row{3, 3, 5, 0, 3}, row{3, 3, 12, 0, 12}, row{12, 3, 7, 0, 12}, row{1, 1, 3, 0, 8},
                         row{3, 3, 12, 125, 12}, row{3, 3, 12, 126, 6}, row{3, 3, 12, 127, 3},
                         row{768, 1, 1'000, 0, 768}, row{3, 3, 0, 0, 3}, row{0, 3, 3, 0, 0}}) {
    CAPTURE(one.shards);
    CAPTURE(one.nodes);
    const auto advice = advise_split({one.replicas, one.nodes, figures(one.shards), one.other_replicas});
    CHECK(advice.shards == one.wanted);
    CHECK(advice.why.empty() == (one.wanted == one.shards));
  }
}

TEST_CASE("the size of the median shard decides a split, not that of the largest") {
  const auto wanted = [](figures bytes) { return advise_split({3, 3, std::move(bytes)}).shards; };
  CHECK(wanted({8 * gib, 8 * gib, 8 * gib}) == 3);
  CHECK(wanted({gib, 900 * gib, gib}) == 3);
  CHECK(wanted({gib, 900 * gib}) == 2);
  CHECK(wanted({9 * gib, 0, 8 * gib + 1}) == 6);
  CHECK(wanted({40 * gib, 40 * gib, 40 * gib}) == 24);
  CHECK(wanted({9'000 * gib}) == 128);
}

TEST_CASE("the facts omit the figures of pruning shards, and count other replicas on the fullest node") {
  split_facts facts;
  facts.add_shard(9 * gib, 90, true);
  facts.add_shard(gib, 10, false);
  CHECK(facts.bytes == figures{0, gib});
  CHECK(facts.busy_percent == figures{0, 10});
  for (const auto* node : {"n1", "n2", "n2", "n3"})
    facts.add_other(node);
  CHECK(facts.other_replicas == 2);
}

TEST_CASE("busy shards split only on nodes with spare cores, and a single hot one does not") {
  const auto wanted = [](figures busy_percent, std::uint32_t cores, std::uint64_t other_replicas = 0) {
    return advise_split({3, 3, figures(3), other_replicas, std::move(busy_percent), cores}).shards;
  };
  CHECK(wanted({60, 100, 0}, 4) == 6);
  CHECK(wanted({100, 100, 100}, 64) == 6);
  CHECK(wanted({50, 50, 50}, 4) == 3);
  CHECK(wanted({10, 100, 10}, 4) == 3);
  CHECK(wanted({90, 90, 90}, 3) == 3);
  CHECK(wanted({90, 90, 90}, 4, 1) == 3);
  CHECK(wanted({90, 90, 90}, 0) == 3);
}

}  // namespace quorate::testing::split_rule_test
