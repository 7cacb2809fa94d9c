// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/kv.hpp"
#include "runtime/client/kv_txn.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

namespace quorate::read_only_txn_test {

TEST_CASE("the C++ client sends a transaction that only reads as a query") {
  testing::process_cluster cluster{{.nodes = 1}};
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  client_options options{
      .cluster = "processes", .nodes = {{"127.0.0.1", cluster.peer_port(1)}}, .limits = {}};
  client writer{options};
  const auto revision = kv{writer}.put("a", "1").value().revision();
  const auto failed = kv{writer}.txn(kv_txn{}.absent("a").get("a"));
  CHECK((failed.ok() && !failed.value().txn().succeeded()));
  CHECK(failed.value().revision() == revision);

  // This client has no room for a command.
  options.limits.waiting_max = 0;
  client reader{options};
  REQUIRE(kv{reader}.put("a", "2").code == errc::overloaded);
  const auto found = kv{reader}.txn(kv_txn{}.equals("a", "1").get("a"));
  REQUIRE(found.ok());
  CHECK(found.value().revision() == revision);
  CHECK(found.value().txn().responses(0).range().entries(0).value() == "1");
}

}  // namespace quorate::read_only_txn_test
