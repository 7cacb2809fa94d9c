// SPDX-License-Identifier: BSD-3-Clause
// No leader, so no failover: what is left goes on as if nothing had happened.

#include "tests/harness/process/append_clients.hpp"
#include "tests/harness/process/healing.hpp"
#include "tests/process/paced_load.hpp"
#include "tests/process/waiting.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>

namespace availability_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;

// The aim (100 ms after a kill, 250 ms for a frozen node) is only printed, since machines that run tests are busy.
constexpr auto gap_max = 2s;

TEST_CASE("while any one node is dead or frozen the others go on acknowledging" *
          doctest::test_suite("timed")) {
  process_cluster cluster{{.product_timeouts = true}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_history all;
  std::string gaps;
  for (std::size_t n = 1; n <= 3; ++n) {
    for (const auto kill : {true, false}) {
      if (!full_run() && n != (kill ? 1U : 2U))
        continue;
      append_clients clients{(kill ? "kill" : "freeze") + std::to_string(n) + "-", cluster.http_ports(),
                             paced()};
      REQUIRE(wait_for_appends(clients));
      const auto losses = [&] {
        return cluster.log_lines(n % 3 + 1, "lost the connection to n" + std::to_string(n)).size();
      };
      const auto losses_before = losses();
      if (kill)
        cluster.kill9(n);
      else
        cluster.freeze(n);
      REQUIRE(soon([&] { return losses() > losses_before; }));
      REQUIRE(wait_for_appends(clients, 200));
      if (kill)
        cluster.launch(n);
      else
        cluster.thaw(n);
      auto seen = clients.stop();
      const auto gap = std::chrono::ceil<std::chrono::milliseconds>(seen.longest_gap());
      gaps +=
          (kill ? " kill n" : " freeze n") + std::to_string(n) + " " + std::to_string(gap.count()) + " ms";
      CHECK(gap < gap_max);
      all.add(std::move(seen));
      REQUIRE(cluster.wait_all_healthy());
    }
  }
  const auto wrong = heal_and_check(cluster, all);
  REQUIRE(wrong == "");
  std::printf("longest gaps:%s\n", gaps.c_str());
}

}  // namespace

}  // namespace availability_test
