// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/peer_clocks.hpp"

#include "actors/prng.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace quorate::testing::peer_clocks_test {

namespace {

using namespace std::chrono_literals;

constexpr duration today = 500'000h;

/// The voters have the disks 1 to `voters`.
peer_clocks seen_by(std::uint64_t self, std::uint64_t voters) {
  std::vector<disk_id> disks;
  for (std::uint64_t number = 1; number <= voters; ++number)
    disks.push_back(disk_id{number});
  peer_clocks clocks{disk_id{self}};
  clocks.set_voters(disks);
  return clocks;
}

}  // namespace

TEST_CASE("a minority of wrong clocks misleads no node, whichever voters it hears") {
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(5'000); ++seed) {
    CAPTURE(seed);
    prng random{seed};
    const auto voters = random.between(1, 9);
    const auto wrong = random.below((voters + 1) / 2);
    const duration error = random.chance(50) ? 13h : -13h;
    // Wrong clocks may agree with each other. The last node has no vote.
    const auto clock_of = [&](std::uint64_t disk) {
      return today + (disk <= wrong || disk > voters ? error * random.between(1, 2) : 0s);
    };
    const auto self = random.between(1, voters + 1);
    auto clocks = seen_by(self, voters);
    std::uint64_t right = self > wrong && self <= voters ? 1 : 0;
    for (std::uint64_t disk = 1; disk <= voters + 1; ++disk)
      if (disk != self && random.chance(70)) {
        clocks.heard(disk_id{disk}, clock_of(disk), 1s);
        right += disk > wrong && disk <= voters ? 1 : 0;
      }
    const auto own = clock_of(self) + 1s;
    const auto found = clocks.judge(own, 2s);
    REQUIRE(found.agreed.has_value() == (2 * right > voters));
    if (found.agreed) {
      CHECK(found.agreed == today + 1s);
      CHECK(found.is_wrong() == (own != today + 1s));
    }
    // A command cannot be committed before its node has heard a majority, and so a right clock.
    if (right > 0)
      CHECK(found.passed <= today + 1s);
  }
}

TEST_CASE("two clocks that differ decide nothing, and the earlier one has passed") {
  auto clocks = seen_by(1, 3);
  CHECK(clocks.judge(today + 13h, 0s).passed == 0s);
  clocks.heard(disk_id{2}, today, 0s);
  const auto found = clocks.judge(today + 13h, 0s);
  CHECK_FALSE(found.agreed);
  CHECK(found.offset == 13h);
  CHECK(found.passed == today);
}

TEST_CASE("a voter's clock counts for a while after it has gone, and not after it has lost its vote") {
  auto clocks = seen_by(1, 3);
  clocks.heard(disk_id{3}, today, 0s);
  for (const duration now : {duration{1min}, peer_clocks::report_lifetime + 1s}) {
    clocks.heard(disk_id{2}, today + now, now);
    CHECK(clocks.judge(today + 13h, now).agreed.has_value() == (now == 1min));
  }
  clocks.set_voters(std::vector{disk_id{1}});
  CHECK(clocks.judge(today + 13h, 1h).agreed == today + 13h);
}

TEST_CASE("among releases that report no time, a node has only its own clock") {
  auto clocks = seen_by(1, 3);
  clocks.heard(disk_id{2}, {}, 0s);
  const auto found = clocks.judge(today, 0s);
  CHECK_FALSE(found.is_wrong());
  CHECK(found.passed == today);
}

}  // namespace quorate::testing::peer_clocks_test
