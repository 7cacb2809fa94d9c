// SPDX-License-Identifier: BSD-3-Clause
// Tests the word count under faults, in simulated time.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "word_count.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

using namespace std::chrono_literals;

namespace {

quorate::cluster_program program() {
  return quorate::make_program(quorate::make_pool<counter>("counter", count, {.instances = 2}),
                               quorate::make_singleton<coordinator>("coordinator", coordinate),
                               quorate::replicate<results, Store, Lookup>("results"));
}

std::int64_t stored_count(quorate::test_cluster& cluster, const std::string& word) {
  auto counts = cluster.call(cluster.actor<results>("results"), Lookup{"hamlet"});
  REQUIRE(counts);
  return counts->words[word];
}

}  // namespace

TEST_CASE("the pool counts a line") {
  quorate::test_cluster cluster{{.seed = 7}, quorate::make_pool<counter>("counter", count, {.instances = 2})};
  const auto counts = cluster.call(cluster.pool<counter>("counter"), Count{"to be or not to be"});
  REQUIRE(counts);
  CHECK(counts->words.at("be") == 2);
}

TEST_CASE("another node coordinates after a partition") {
  quorate::test_cluster cluster{{.seed = 7}, program()};
  const auto jobs = cluster.pool<coordinator>("coordinator");
  REQUIRE(cluster.call(jobs, Job{"hamlet", {"to be"}}));
  const auto first = cluster.node_of("coordinator");
  cluster.partition({first});
  cluster.run_for(7s);
  CHECK(cluster.call(jobs, Job{"hamlet", std::vector<std::string>(20, "to be")}));
  CHECK(cluster.node_of("coordinator") != first);
  CHECK(stored_count(cluster, "be") == 20);
}

TEST_CASE("a stale coordinator cannot overwrite its successor's result") {
  quorate::test_cluster cluster{{.seed = 7}, program()};
  const auto jobs = cluster.pool<coordinator>("coordinator");
  REQUIRE(cluster.call(jobs, Job{"hamlet", {"to be"}}));
  const auto stale = cluster.duplicate_singleton<coordinator>("coordinator");
  REQUIRE(cluster.call(jobs, Job{"hamlet", {"to be", "or not to be"}}));
  const auto late = cluster.call(stale, Job{"hamlet", {"to be"}});
  REQUIRE(!late);
  CHECK(late.error() == quorate::request_error::rejected);
  CHECK(stored_count(cluster, "be") == 2);
}

TEST_CASE("a broadcast reaches every node") {
  quorate::test_cluster cluster{{.seed = 7}, program()};
  cluster.run_for(2s);
  const auto all = cluster.call(cluster.broadcast<counter>("counter"), Count{"ay"});
  REQUIRE(all);
  for (const auto& one : all->nodes)
    CHECK(one.get<Counts>());  // the response of one.node, or its error
  CHECK(all->nodes.size() == 3);
}
