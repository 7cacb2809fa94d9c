// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/host_filter.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::host_filter_test {

TEST_CASE("a host filter allows addresses, localhost and its names, and nothing that only resembles them") {
  const host_filter filter{{"db.example.com", "*.apps.example.com"}};
  for (const auto* host : {"", "127.0.0.1:8101", "[::1]:80", "localhost", "app.LOCALHOST.:1",
                           "DB.example.com.:80", "a.b.apps.example.com"})
    CHECK_MESSAGE(filter.allows(host), host);
  for (const auto* host : {"evil.com", "127.0.0.1.evil.com", "localhost.evil.com", "xdb.example.com",
                           "evilapps.example.com", "db", "db.internal"})
    CHECK_MESSAGE(!filter.allows(host), host);

  const host_filter of_a_container{{}, true};
  CHECK((of_a_container.allows("db:8101") && of_a_container.allows("db.shop.svc")));
  CHECK(!of_a_container.allows("db.svc.evil.com"));
}

}  // namespace quorate::testing::host_filter_test
