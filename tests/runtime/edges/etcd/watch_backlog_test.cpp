// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_backlog.hpp"

#include "actors/prng.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

namespace quorate::testing::watch_backlog_test {

using namespace quorate::etcd;

TEST_CASE("a backlog moves and releases the same watchers as a pass over all of them") {
  prng random{7};
  watch_backlog backlog;
  std::array<watch_position, 24> watchers;
  for (std::size_t i = 0; i < watchers.size(); ++i)
    watchers.at(i).number = i;
  for (int step = 0; step < 3'000; ++step) {
    const auto revision = random.between(1, 40);
    auto& chosen = watchers.at(random.below(watchers.size()));
    const auto action = random.below(10);
    if (!chosen.behind) {
      chosen.next = revision;
      chosen.shared_from = random.between(1, 200);
      backlog.insert(chosen);
      continue;
    }
    if (action < 2) {
      backlog.erase(chosen);
      continue;
    }
    chosen.next += random.below(3);  // it has got events
    auto expected = watchers;
    const auto releases = action < 5;
    for (auto& one : expected)
      if (one.behind && (!releases || one.shared_from <= revision + 1)) {
        one.next = std::max(one.next, revision + 1);
        one.behind = !releases;
      }
    if (releases)
      backlog.release(revision);
    else
      backlog.pass(revision);
    REQUIRE(std::ranges::equal(watchers, expected, [&](const watch_position& a, const watch_position& b) {
      return a.next == b.next && a.behind == b.behind && (!a.behind || backlog.first_needed() <= a.next);
    }));
    const auto first = random.between(1, 45);
    const auto needing = [&](const watch_position& one) { return one.behind && one.next < first; };
    REQUIRE(std::ssize(backlog.needing_before(first)) == std::ranges::count_if(watchers, needing));
  }
}

}  // namespace quorate::testing::watch_backlog_test
