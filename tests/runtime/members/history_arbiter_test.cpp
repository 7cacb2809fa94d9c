// SPDX-License-Identifier: BSD-3-Clause
// What the startup model leaves out: older releases, the order of two starts, and the votes on a count.
#include "runtime/members/history_arbiter.hpp"

#include "runtime/members/epoch_record.hpp"
#include "runtime/members/fence_remedy.hpp"
#include "runtime/shards/surplus_nodes.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::history_arbiter_test {

namespace {

using namespace std::chrono_literals;

wire::History history_after(std::uint32_t recoveries) {
  wire::History history;
  history.mutable_lineage()->set_bootstrap(1);
  history.mutable_lineage()->set_recoveries(recoveries);
  history.mutable_lineage()->set_id(recoveries);
  return history;
}

/// n1 of three voters, which meets a recovered n3.
struct old_member {
  old_member() {
    arbiter.set_record(founding_epoch(
        {{node_id{1}, "n1", disk_id{1}}, {node_id{2}, "n2", disk_id{2}}, {node_id{3}, "n3", disk_id{3}}},
        "raft", {}));
  }
  void hear_n2(time_point now) { arbiter.heard("n2", disk_id{2}, history_after(0), now); }
  fence_kind meet(time_point now) {
    return kind_of_fence(arbiter.meet(history_after(0), "n3", recovered, now));
  }

  history_arbiter arbiter{disk_id{1}, {}};
  wire::History recovered = history_after(1);
};

}  // namespace

TEST_CASE("a majority that has just started yields only to a recovery that ran before it") {
  for (const auto recovery_ms : {500U, 1'500U}) {
    old_member node;
    node.recovered.mutable_standing()->set_running_ms(recovery_ms);
    node.hear_n2(1s);
    CHECK(node.meet(1s) == (recovery_ms < 1'000 ? fence_kind::none : fence_kind::superseded));
    CHECK(node.arbiter.standing(false, 1s).withstood_size() == (recovery_ms < 1'000 ? 1 : 0));
  }
}

TEST_CASE("a returning node yields to a running recovery until it has had a majority for enough rounds") {
  constexpr auto enough = history_arbiter::settling_rounds;
  for (const auto rounds : {0U, enough - 1, enough})
    for (const auto has_majority : {false, true}) {
      CAPTURE(rounds);
      old_member node;
      node.recovered.mutable_standing()->set_running_ms(86'400'000);
      // Its event loop stalls for an hour before the first round, and again after the last.
      for (unsigned round = 0; round < rounds; ++round) {
        if (has_majority)
          node.hear_n2(1h + round * 500ms);
        node.arbiter.count_round(1h + round * 500ms);
      }
      node.hear_n2(2h);
      CHECK(node.meet(2h) == (has_majority && rounds == enough ? fence_kind::none : fence_kind::superseded));
    }
}

TEST_CASE("a recovery by an older release counts as the first to run only if other nodes have joined it") {
  for (const auto has_peers : {false, true}) {
    old_member node;
    node.recovered.set_has_peers(has_peers);
    node.hear_n2(1s);
    CHECK(node.meet(1s) == (has_peers ? fence_kind::superseded : fence_kind::none));
  }
}

TEST_CASE("only voters that are heard after a recovery withstand it, also that of an older release") {
  for (const auto n2_lives : {true, false}) {
    old_member node;
    node.hear_n2(59s);
    CHECK(node.meet(60s) == fence_kind::none);
    if (n2_lives)
      node.hear_n2(61s);
    CHECK(node.meet(63s) == fence_kind::none);
    CHECK(node.meet(66s) == (n2_lives ? fence_kind::none : fence_kind::superseded));
  }
}

TEST_CASE("a drain is neither begun nor cancelled while a silent voter could decide") {
  using counts = std::vector<std::size_t>;
  CHECK(vote_on_node(4, counts{3, 4}, 3) == count_vote::leaves);
  CHECK(vote_on_node(3, counts{3, 4}, 3) == count_vote::undecided);
  CHECK(vote_on_node(3, counts{3, 4, 5}, 3) == count_vote::stays);
  CHECK(vote_on_node(3, counts{3, 3, 4, 4}, 4) == count_vote::stays);
}

TEST_CASE("a name has a number only if the pattern expands to exactly that name") {
  CHECK(number_in_name("q-{i}", "q-12") == 12U);
  CHECK(number_in_name("r{i}n{i}1", "r10n101") == 10U);
  for (const auto* name : {"", "q-", "q-01", "q-x", "p-1", "q--1", "q-99999999999999999999"})
    CHECK_FALSE(number_in_name("q-{i}", name));
}

}  // namespace quorate::testing::history_arbiter_test
