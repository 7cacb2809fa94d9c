// SPDX-License-Identifier: BSD-3-Clause
// samples/own_node: a program with a state machine of its own, as three processes.
#include "tests/built_files.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

using namespace quorate::testing;

namespace own_node_test {

namespace {

struct bank_cluster {
  process_cluster cluster{cluster_plan{.more_spec = "  machine = \"bank\"\n",
                                       .program = built_file("samples/own_node/own_node")}};

  std::string say(std::size_t node, const std::string& page, const std::string& body) {
    const auto reply = cluster.client(node).post(page, body);
    return reply ? std::to_string(reply->status) + " " + reply->body : "no answer";
  }
};

}  // namespace

TEST_CASE("three processes of a program of one's own run its machine, lose one, and outlive what it throws") {
  bank_cluster b;
  INFO(b.cluster.report());
  REQUIRE(b.cluster.start());
  CHECK(b.say(1, "/command?key=alice", "deposit 12") == "200 12");
  CHECK(b.say(2, "/command?key=alice", "move bob 5") == "200 7");
  CHECK(b.say(3, "/query", "bob") == "200 5");
  // One command whose `apply` throws is refused by all, and ends nobody.
  for (std::size_t n = 1; n <= 3; ++n) {
    const auto refused = b.say(n, "/command?key=alice", "abc");
    CHECK(refused.starts_with("400 "));
    CHECK(refused.find("say: deposit AMOUNT") != std::string::npos);
    CHECK(b.say(n, "/command?key=alice", "move bob 100").find("not enough") != std::string::npos);
  }
  b.cluster.kill9(2);
  CHECK(b.say(1, "/command?key=bob", "deposit 1") == "200 6");
  // It reads what was thrown at again, in its log.
  b.cluster.launch(2);
  REQUIRE(b.cluster.wait_all_healthy());
  CHECK(b.say(2, "/query", "bob") == "200 6");
  CHECK(b.say(2, "/query", "alice") == "200 7");
  CHECK(b.say(2, "/query?consistency=stale", "alice").starts_with("400 "));
  for (std::size_t n = 1; n <= 3; ++n)
    CHECK(b.cluster.stop(n));
  CHECK(b.cluster.trouble() == "");
}

}  // namespace own_node_test
