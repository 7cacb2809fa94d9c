// SPDX-License-Identifier: BSD-3-Clause
// The linearizability of etcd's Lock and Campaign calls, on real nodes.
#include "tests/harness/process/lock_clients.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::etcd_lock_test {

TEST_CASE("the lock checker rejects a second holder and a holder without its key") {
  using enum lock_model::kind;
  const lock_history good{{{acquire, 1}, 1, 2},
                          {{acquire, 2}, 3, 9},
                          {{acquire, 1}, 4, 5},
                          {{find_key, 1}, 6, 7},
                          {{release, 1}, 8, std::nullopt},
                          {{miss_key, 1}, 10, 11}};
  CHECK(lock_violations(good) == "");
  auto early_grant = good;
  early_grant[1].returned = 7;
  CHECK(lock_violations(early_grant).starts_with("the lock had two holders"));
  auto lost_key = good;
  lost_key[3].what.what = miss_key;
  CHECK(lock_violations(lost_key).starts_with("the lock had two holders"));
}

TEST_CASE(
    "an etcd lock has one holder despite repeated, cancelled and disconnected calls and a killed node") {
  process_cluster cluster{{.etcd = true}};
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  lock_clients clients{"job", cluster.etcd_endpoints(), 1};
  const auto wait_for_grants = [&](std::uint64_t count) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{90};
    while (clients.granted() < count && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    CHECK(clients.granted() >= count);
  };
  wait_for_grants(50);
  cluster.kill9(2);
  wait_for_grants(clients.granted() + 10);
  CHECK(clients.stop() == "");
  CHECK(cluster.trouble() == "");
}

}  // namespace quorate::testing::etcd_lock_test
