// SPDX-License-Identifier: BSD-3-Clause
// Three detectors that exchange progress reports.
#include "runtime/replica/divergence_detector.hpp"

#include "actors/members.hpp"
#include "tests/runtime/replica/journal_effects.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::divergence_detector_test {

namespace {

using namespace std::chrono_literals;

constexpr log_index checkpoint{state_agreement::every};

struct fixture {
  /// Node `id` has these hashes at the checkpoint, has advanced a little since, and reports to node 1.
  void report_from(std::uint32_t id, std::uint64_t chain, std::uint64_t sum) {
    divergence_detector peer{node_id{id}, ids_of(members)};
    peer.applied(checkpoint, chain);
    peer.summed(checkpoint, sum);
    wire::Applied msg;
    msg.set_next(checkpoint.value + id);
    peer.report(log_index{msg.next()}, msg);
    local.heard(node_id{id}, msg);
  }

  fixture() {
    local.applied(checkpoint, 10);
    local.summed(checkpoint, 20);
  }

  std::vector<member> members{{node_id{1}, "n1", {}}, {node_id{2}, "n2", {}}, {node_id{3}, "n3", {}}};
  divergence_detector local{node_id{1}, ids_of(members)};
  journal_effects o;
};

}  // namespace

TEST_CASE("divergence detector: either kind of hash reveals a divergence, until the state is replaced") {
  for (const auto by_chain : {true, false}) {
    fixture f;
    for (const auto id : {2U, 3U})
      f.report_from(id, by_chain ? 11 : 10, by_chain ? 20 : 21);
    CHECK(f.local.judge(f.members, f.o).diverged == checkpoint);
    CHECK(f.local.differing().size() == 2);
    f.local.state_replaced(checkpoint, by_chain ? 11 : 10);
    CHECK_FALSE(f.local.judge(f.members, f.o).diverged);
    CHECK(f.local.differing().empty());
  }
}

TEST_CASE("divergence detector: a diverged peer is logged once") {
  fixture f;
  f.report_from(2, 10, 20);
  f.report_from(3, 11, 21);
  CHECK_FALSE(f.local.judge(f.members, f.o).diverged);
  CHECK(f.o.commit() == "n3's state diverged from the majority at index 64: it must stop serving clients");
  CHECK_FALSE(f.local.judge(f.members, f.o).diverged);
  CHECK(f.o.commit().empty());
  CHECK(f.local.agreed() == checkpoint);
}

TEST_CASE("divergence detector: a dispute is logged once, after two seconds") {
  fixture f;
  f.report_from(2, 11, 20);
  const auto notes_at = [&](time_point now) {
    f.o.set_now(now);
    CHECK(f.local.track_dispute(f.local.judge(f.members, f.o).disputed, f.members, f.o) == (now >= 3s));
    return f.o.commit();
  };
  CHECK(notes_at(1s).empty());
  CHECK(notes_at(2999ms).empty());
  CHECK(notes_at(3s).starts_with("the members' states differ at index 64"));
  CHECK(notes_at(9s).empty());
}

TEST_CASE(
    "divergence detector: a member that becomes the only one confirms its state without another batch") {
  fixture f;
  static_cast<void>(f.local.judge(f.members, f.o));
  REQUIRE(f.local.agreed() == log_index{});
  f.members.resize(1);
  f.local.set_members(ids_of(f.members));
  static_cast<void>(f.local.judge(f.members, f.o));
  CHECK(f.local.agreed() == checkpoint);
}

}  // namespace quorate::testing::divergence_detector_test
