// SPDX-License-Identifier: BSD-3-Clause
// A node that was away while the others went on.

#include "tests/harness/process/append_clients.hpp"
#include "tests/harness/process/healing.hpp"
#include "tests/process/waiting.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

namespace catch_up_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;

void restart_n1_and_n2(process_cluster& cluster) {
  for (std::size_t n = 1; n <= 2; ++n) {
    CHECK(cluster.stop(n, SIGTERM, 30s));
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n, wait_limit));
  }
}

/// Appends through the first two nodes until `count` are acknowledged.
void append_without_n3(process_cluster& cluster, std::uint64_t count, client_habits habits,
                       append_history& all) {
  append_clients clients{"away", {cluster.http_port(1), cluster.http_port(2)}, habits};
  CHECK(wait_for_appends(clients, count));
  all.add(clients.stop());
}

TEST_CASE("a node that was away for thousands of entries catches up") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  cluster.kill9(3);
  append_history all;
  append_without_n3(cluster, 5'000, {.per_node = 16}, all);
  REQUIRE(heal_and_check(cluster, all) == "");
}

TEST_CASE("a node for which the others' logs were cut gets a snapshot") {
  process_cluster cluster{{.more_spec = "limits { log-bytes = 2097152 }"}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  cluster.kill9(3);
  append_history all;
  append_without_n3(cluster, 200, {.per_node = 4, .timeout = 10s, .read_every = 0, .value_bytes = 50'000},
                    all);
  // A stop flushes the state, and the next start truncates the log.
  restart_n1_and_n2(cluster);
  const auto is_cut = [&](std::size_t n) {
    const auto view = cluster.client(n).get("/cluster");
    return view && nlohmann::json::parse(view->body).at("log").at("first") > 10;
  };
  REQUIRE(soon([&] { return is_cut(1) && is_cut(2); }));
  // The protocol could still serve n3 from the others' memory.
  restart_n1_and_n2(cluster);
  REQUIRE(heal_and_check(cluster, all) == "");
  // The node serves the new state before it reports the end of the transfer.
  CHECK(soon([&] { return !cluster.log_lines(3, "snapshot").empty(); }));
}

}  // namespace

}  // namespace catch_up_test
