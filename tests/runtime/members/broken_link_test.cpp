// SPDX-License-Identifier: BSD-3-Clause
// The log blames a link only if another node has heard the silent one since.
#include "runtime/members/membership.hpp"
#include "tests/harness/core/lone_role.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::broken_link_test {

namespace {

wire::Heartbeat hearing(std::uint32_t other, std::uint32_t ago_ms) {
  wire::Heartbeat heartbeat;
  heartbeat.set_boot(1);
  heartbeat.add_hears(1);
  heartbeat.add_heard_ms(0);
  heartbeat.add_hears(other);
  heartbeat.add_heard_ms(ago_ms);
  return heartbeat;
}

/// Returns what n1 logs when it last hears n2 at 1,000 ms, and n3 at `n3_until_ms`.
std::string notes_at_n1(std::uint32_t n3_until_ms, bool n2_lives) {
  constexpr std::uint32_t n2_until_ms = 1'000;
  membership_setup setup{{}, node_id{1}, 100ms, 1s};
  for (std::uint32_t i = 1; i <= 3; ++i)
    setup.members.push_back({node_id{i}, "n" + std::to_string(i), disk_id{i}});
  lone_role<membership> n1{setup};
  n1.start();
  std::string notes;
  for (std::uint32_t now_ms = 0; now_ms < 3'000; now_ms += 100) {
    if (now_ms <= n2_until_ms) {
      n1.on(node_id{2}, hearing(3, 0));
      notes += n1.notes();
    }
    if (now_ms <= n3_until_ms) {
      n1.on(node_id{3}, hearing(2, n2_lives ? 0 : now_ms - std::min(now_ms, n2_until_ms)));
      notes += n1.notes();
    }
    n1.pass(100ms);
    n1.tick();
    notes += n1.notes();
  }
  return notes;
}

}  // namespace

TEST_CASE("nodes that die together are not reported as a broken link") {
  for (const auto n3_until_ms : {1'000U, 1'100U, 1'200U, 1'500U}) {
    CAPTURE(n3_until_ms);
    const auto notes = notes_at_n1(n3_until_ms, false);
    CHECK(notes.find("n2 is unreachable") != std::string::npos);
    CHECK(notes.find("is broken") == std::string::npos);
  }
}

TEST_CASE("a silent node that another keeps hearing is reported as a broken link") {
  CHECK(notes_at_n1(3'000, true).find("n2 is unreachable, but n3 receives") != std::string::npos);
}

}  // namespace quorate::testing::broken_link_test
