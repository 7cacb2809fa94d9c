// SPDX-License-Identifier: BSD-3-Clause
// Real clusters that change while they serve.

#include "actors/sanitized.hpp"
#include "actors/service.hpp"
#include "runtime/client/client.hpp"
#include "runtime/members/epoch_record.hpp"
#include "tests/harness/process/append_clients.hpp"
#include "tests/harness/process/healing.hpp"
#include "tests/process/paced_load.hpp"
#include "tests/process/waiting.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>

namespace epochs_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;

/// Asks node `at` for a change until the cluster says that it has happened.
std::string change(process_cluster& cluster, std::size_t at, std::string_view method,
                   const std::string& target, const std::string& body = {}) {
  std::string last = "no answer";
  for (const auto end = std::chrono::steady_clock::now() + wait_limit;
       std::chrono::steady_clock::now() < end;) {
    const auto reply = cluster.client(at).request(method, target + "?timeout_ms=5000", body);
    if (reply && reply->status == 200)
      return {};
    last = reply ? reply->body : "no answer";
    std::this_thread::sleep_for(50ms);
  }
  return std::string{method} + " " + target + ": " + last;
}

std::string page(process_cluster& cluster, std::size_t n) {
  const auto reply = cluster.client(n).get("/cluster");
  return reply ? reply->body : "";
}

/// Waits until the page of node `n` has this text.
bool wait_page(process_cluster& cluster, std::size_t n, std::string_view part) {
  return soon([&] { return page(cluster, n).find(part) != std::string::npos; });
}

void print(const char* what, const append_history& seen) {
  std::printf("%s: %zu acknowledged, %zu refused, %zu unknown, longest gap %lld ms\n", what,
              seen.count(append_fate::acknowledged), seen.count(append_fate::refused),
              seen.count(append_fate::unknown),
              static_cast<long long>(seen.longest_gap() / std::chrono::milliseconds{1}));
}

TEST_CASE("a cluster grows from one to seven nodes and shrinks to one while it serves" *
          doctest::test_suite("timed")) {
  // Under a sanitizer, the usual heartbeats of seven nodes alone can saturate two cores.
  const auto* timeouts = quorate::sanitized ? "timeouts { heartbeat = 500ms, suspect = 5s }\n" : "";
#ifdef __SANITIZE_THREAD__
  // A write takes most of the usual deadline even between reconfigurations.
  const auto deadline = 10'000ms;
#else
  const auto deadline = client_habits{}.timeout;
#endif
  process_cluster cluster{{.nodes = 7, .more_spec = timeouts, .founders = 1, .product_timeouts = true}};
  INFO(cluster.report());
  cluster.launch(1);
  REQUIRE(cluster.wait_healthy(1));
  append_history all;
  append_clients clients{"all-", {cluster.http_port(1)}, paced({.timeout = deadline})};
  for (std::size_t n = 2; n <= 7; ++n) {
    cluster.join(n, n - 1);
    REQUIRE(wait_page(cluster, n, R"("member":true)"));
    REQUIRE(cluster.wait_healthy(n));
    const auto before = clients.acknowledged();
    append_clients own{
        "of" + std::to_string(n) + "-", {cluster.http_port(n)}, paced({.per_node = 1, .timeout = deadline})};
    CHECK(soon([&] { return own.acknowledged() >= 5 && clients.acknowledged() > before; }));
    auto seen = own.stop();
    CHECK(seen.count(append_fate::acknowledged) > 0);
    all.add(std::move(seen));
    CHECK(clients.acknowledged() > before);
  }
  for (std::size_t n = 7; n >= 2; --n) {
    REQUIRE(change(cluster, 1, "DELETE", "/cluster/nodes/n" + std::to_string(n)) == "");
    REQUIRE(wait_page(cluster, n, R"("safe_to_stop":true)"));
    // Its answer says where the others are.
    const auto refused = cluster.client(n).post("/append_log", append_text("k", "to one that has left"));
    REQUIRE(refused);
    CHECK(refused->status == 503);
    CHECK(refused->body.find("moved") != std::string::npos);
    CHECK(refused->body.find("127.0.0.1:" + std::to_string(cluster.http_port(1))) != std::string::npos);
    const auto health = cluster.client(n).get("/healthz");
    REQUIRE(health);
    CHECK_MESSAGE(health->body.find("no longer a member") != std::string::npos, health->body);
    REQUIRE(cluster.stop(n));
  }
  auto seen = clients.stop();
  std::printf(
      "1 to 7 nodes and back: %zu acknowledged, %zu refused, %zu unknown, longest gap %lld ms\n",
      seen.count(append_fate::acknowledged), seen.count(append_fate::refused),
      seen.count(append_fate::unknown),
      static_cast<long long>(std::chrono::ceil<std::chrono::milliseconds>(seen.longest_gap()).count()));
  CHECK(seen.count(append_fate::refused) + seen.count(append_fate::unknown) == 0);
  all.add(std::move(seen));
  REQUIRE(violations(all, settled_logs(cluster, {1})) == "");
  REQUIRE(cluster.trouble() == "");
}

TEST_CASE("a node that waits to join says so to its clients") {
  process_cluster cluster{{.nodes = 2, .founders = 1}};
  INFO(cluster.report());
  cluster.join(2, 1);
  REQUIRE(cluster.wait_log(2, "no response from"));
  // The node logs the reason before it shows it to clients.
  REQUIRE(wait_page(cluster, 2, "no response from"));
  for (const auto* target : {"/healthz", "/cluster", "/log"}) {
    const auto reply = cluster.client(2).get(target);
    REQUIRE(reply);
    CHECK_MESSAGE(reply->body.find("no response from") != std::string::npos, reply->body);
  }
  cluster.launch(1);
  REQUIRE(wait_page(cluster, 2, R"("member":true)"));
  REQUIRE(cluster.wait_healthy(2));
  REQUIRE(cluster.trouble() == "");
}

TEST_CASE("a wiped disk is replaced by one call, and its node serves again") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_clients clients{"all-", {cluster.http_port(1), cluster.http_port(2)}, paced()};
  REQUIRE(wait_for_appends(clients));
  cluster.kill9(3);
  cluster.wipe(3);
  cluster.launch(3);
  REQUIRE(cluster.wait_log(3, "cannot vote until it is replaced"));
  REQUIRE(change(cluster, 1, "POST", "/cluster/nodes/n3/replace") == "");
  REQUIRE(cluster.wait_healthy(3));
  // Now it has to count: two of three are a majority.
  cluster.kill9(2);
  append_clients third{"third-", {cluster.http_port(3)}, paced()};
  CHECK(wait_for_appends(third));
  auto own = third.stop();
  CHECK(own.count(append_fate::acknowledged) > 0);
  cluster.launch(2);
  REQUIRE(cluster.wait_healthy(2));
  auto all = clients.stop();
  all.add(std::move(own));
  REQUIRE(heal_and_check(cluster, all) == "");
}

TEST_CASE("the protocol changes under load, back and forth, also while a node is dead") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_clients clients{"all-", cluster.http_ports(), paced()};
  std::string gaps;
  for (const std::string name : {"paxos", "raft", "paxos", "mencius"}) {
    const auto without = name == "mencius" && gaps.size() > 20;
    if (without)
      cluster.kill9(3);
    REQUIRE(wait_for_appends(clients));
    REQUIRE(change(cluster, 1, "PUT", "/cluster/protocol", R"({"name":")" + name + R"("})") == "");
    REQUIRE(wait_for_appends(clients));
    gaps += " " + name;
    if (without) {
      cluster.launch(3);
      REQUIRE(cluster.wait_healthy(3));
      // It was away when the epoch began, and has to find out by itself.
      REQUIRE(wait_page(cluster, 3, R"("epoch":4)"));
    }
  }
  REQUIRE(heal_and_check(cluster, clients.stop()) == "");
}

TEST_CASE("refusals of a change say what is wrong, and change nothing") {
  process_cluster cluster{{.protocol = "mencius"}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  struct {
    const char* method;
    const char* target;
    const char* body;
    unsigned status;
    std::string part;
  } const refused[] = {
      {"POST", "/cluster/nodes", R"({"name":"n9"})", 409,
       "n9 has not requested to join: start it with --join"},
      {"DELETE", "/cluster/nodes/n9", "", 404, "unknown node n9; members are n1"},
      {"POST", "/cluster/nodes/n2/replace", "", 409, "n2 has not connected with a new disk"},
      {"PUT", "/cluster/members", R"({"members":[]})", 400, "the member list must not be empty"},
      {"PUT", "/cluster/members", R"({"members":["n1","n2","n2"]})", 400, "n2 is listed more than once"},
      {"PUT", "/cluster/members", R"({"members":["n1"],"expect":6})", 409,
       "the cluster is in epoch 0, but this change expects epoch 6"},
      {"PUT", "/cluster/protocol", R"({"name":"x"})", 400, "; known: "},
      {"PUT", "/cluster/protocol", R"({"name":"paxos","options":{"nonsense":"1"}})", 400,
       "does not take these options of paxos"},
      {"PUT", "/cluster/protocol?force=true", R"({"name":"paxos","options":{"window":"0"}})", 400,
       "does not take these options of paxos"},
      {"POST", "/cluster/nodes", R"({"name":"a\nb"})", 400, "must be a name"},
      {"PUT", "/cluster/level", R"({"level":99})", 400,
       "supports feature levels up to " + std::to_string(quorate::level_newest) + "; upgrade it first"},
      {"POST", "/cluster/nodes", "{", 400, "must be JSON"},
  };
  for (const auto& one : refused) {
    CAPTURE(one.target);
    const auto reply = cluster.client(1).request(one.method, one.target, one.body);
    REQUIRE(reply);
    CHECK_MESSAGE(reply->status == one.status, reply->body);
    CHECK_MESSAGE(reply->body.find(one.part) != std::string::npos, reply->body);
  }
  CHECK(page(cluster, 1).find(R"("epoch":0)") != std::string::npos);
  // What is so already is no change.
  CHECK(change(cluster, 2, "PUT", "/cluster/protocol", R"({"name":"mencius"})") == "");
  CHECK(page(cluster, 2).find(R"("epoch":0)") != std::string::npos);
}

TEST_CASE("a node without a vote follows, answers reads, and has members take the writes") {
  // The pause after the restarts must outlast `suspect`, so requests wait for a majority instead.
  process_cluster cluster{{.nodes = 4,
                           .more_spec = "timeouts { request = 60s, suspect = 1s }",
                           .more_of = {{4, ", votes = false"}}}};
  INFO(cluster.report());
  for (std::size_t n = 1; n <= 4; ++n)
    cluster.launch(n);
  REQUIRE(cluster.wait_healthy(1));
  REQUIRE(wait_page(cluster, 1, R"("purpose":"permanent")"));
  REQUIRE(wait_page(cluster, 4, R"("purpose":"permanent")"));
  REQUIRE(cluster.wait_healthy(4));
  for (int i = 0; i < 100; ++i) {
    const auto number = std::to_string(i);
    const auto written = cluster.client(1).post("/append_log?wait=true", append_text("k", number));
    REQUIRE(written);
    REQUIRE(written->status == 200);
    // It sees what was acknowledged before, though it only follows.
    const auto seen = cluster.client(4).get("/log?wait=true&from=" + number);
    REQUIRE(seen);
    CHECK_MESSAGE(seen->status == 200, seen->body);
    CHECK_MESSAGE(seen->body.find(number) != std::string::npos, seen->body);
  }
  // Also after those that it hears have all started anew.
  for (std::size_t n = 1; n <= 3; ++n) {
    REQUIRE(cluster.stop(n));
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n));
  }
  std::this_thread::sleep_for(1500ms);
  CHECK(cluster.wait_healthy(4));
  const auto written = cluster.client(4).post("/append_log?wait=true", append_text("k", "x"));
  REQUIRE(written);
  CHECK_MESSAGE(written->status == 200, written->body);
  REQUIRE(cluster.trouble() == "");
}

TEST_CASE("a standby takes the place of a member that stays away" * doctest::test_suite("timed")) {
  process_cluster cluster{{.nodes = 4,
                           .more_spec = "replace_after = 1500ms",
                           .more_of = {{4, ", standby = true"}},
                           .product_timeouts = true}};
  INFO(cluster.report());
  for (std::size_t n = 1; n <= 4; ++n)
    cluster.launch(n);
  REQUIRE(cluster.wait_healthy(1));
  REQUIRE(wait_page(cluster, 1, R"("purpose":"standby")"));
  append_clients clients{"all-", {cluster.http_port(1), cluster.http_port(2)}, paced()};
  cluster.kill9(3);
  REQUIRE(wait_page(cluster, 4, R"("member":true)"));
  REQUIRE(cluster.wait_healthy(4));
  cluster.kill9(2);  // only the standby makes the majority now
  CHECK(wait_for_appends(clients));
  cluster.launch(2);
  REQUIRE(cluster.wait_healthy(2));
  const auto seen = clients.stop();
  REQUIRE(violations(seen, settled_logs(cluster, {1, 2, 4})) == "");
  REQUIRE(cluster.trouble() == "");
}

TEST_CASE("a majority of the disks is lost: one goes on by force with the whole history") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_clients clients{"all-", cluster.http_ports(), paced()};
  REQUIRE(wait_for_appends(clients, 100));
  auto all = clients.stop();
  const auto logs = settled_logs(cluster, {1, 2, 3});
  REQUIRE(violations(all, logs) == "");
  // What is applied is durable a moment later; what a majority had, and one disk alone has not, goes with the majority.
  std::this_thread::sleep_for(1500ms);
  for (std::size_t n = 1; n <= 3; ++n)
    cluster.kill9(n);

  const auto force =
      "echo processes | " + node_runtime_path() + " --force-new-epoch --data-dir=" + cluster.data(1).string();
  CHECK(run_program({"/bin/sh", "-c", force}, cluster.directory()).end == process_end{0, 0});
  cluster.launch(1);
  REQUIRE(cluster.wait_healthy(1));
  CHECK(settled_logs(cluster, {1}).at(1).size() == logs.at(1).size());
  // Who was given up is told, and comes again with an empty disk.
  cluster.launch(3);
  REQUIRE(cluster.wait_log(3, "the cluster was forcibly reconfigured without this node at index"));
  cluster.kill9(3);
  cluster.wipe(3);
  cluster.join(3, 1);
  REQUIRE(wait_page(cluster, 3, R"("member":true)"));
  append_clients later{"later-", {cluster.http_port(1), cluster.http_port(3)}, paced()};
  CHECK(wait_for_appends(later));
  auto seen = later.stop();
  CHECK(seen.count(append_fate::acknowledged) > 0);
  all.add(std::move(seen));
  auto recovered = settled_logs(cluster, {1, 3});
  CHECK(close_jump(all, recovered) >= 1'000'000'000);
  REQUIRE(violations(all, recovered) == "");
  REQUIRE(cluster.stop(1));
  REQUIRE(cluster.stop(3));
  REQUIRE(cluster.trouble() == "");
}

TEST_CASE("all nodes are replaced, one after the other, under one running client") {
  process_cluster cluster{{.nodes = 6, .founders = 3}};
  INFO(cluster.report());
  for (std::size_t n = 1; n <= 3; ++n)
    cluster.launch(n);
  for (std::size_t n = 1; n <= 3; ++n)
    REQUIRE(cluster.wait_healthy(n));
  // It knows one node only, the first that goes.
  quorate::client client{
      {.cluster = "processes", .nodes = {{"127.0.0.1", cluster.peer_port(1)}}, .limits = {}}};
  std::atomic<bool> stopping{false};
  std::atomic<std::size_t> good{0};
  std::atomic<std::size_t> bad{0};
  std::atomic<std::size_t> open{0};
  std::thread load{[&] {
    while (!stopping) {
      if (open < 64) {
        ++open;
        client.submit("k", quorate::to_service(quorate::append_log_service, "1"),
                      [&](const quorate::client::answer& a) {
                        ++(a.code == quorate::errc::ok ? good : bad);
                        --open;
                      });
      } else {
        std::this_thread::sleep_for(1ms);
      }
    }
  }};
  for (std::size_t n = 1; n <= 3; ++n) {
    cluster.join(n + 3, n);
    CHECK(wait_page(cluster, n + 3, R"("member":true)"));
    CHECK(change(cluster, n + 3, "DELETE", "/cluster/nodes/n" + std::to_string(n)) == "");
    CHECK(wait_page(cluster, n, R"("safe_to_stop":true)"));
    CHECK(cluster.stop(n));
    const auto before = good.load();
    CHECK(soon([&] { return good > before + 200; }));
  }
  stopping = true;
  load.join();
  CHECK(soon([&] { return open == 0; }));
  client.close();
  CHECK(bad == 0);
  CHECK(settled_logs(cluster, {4, 5, 6}).at(4).size() == good);
  REQUIRE(cluster.trouble() == "");
}

TEST_CASE("all nodes are restarted one after the other, and clients that ask again lose nothing" *
          doctest::test_suite("timed")) {
  process_cluster cluster{{.product_timeouts = true}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_clients clients{"all-", cluster.http_ports(), paced()};
  for (std::size_t n = 1; n <= 3; ++n) {
    REQUIRE(wait_for_appends(clients));
    REQUIRE(cluster.stop(n));
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n));
  }
  const auto seen = clients.stop();
  print("rolling restart", seen);
  // What was under way at a node that stops is answered. What is sent in the very moment in which its connection closes is not:
  // at most one request of each client and stop, and the log says what became of it.
  CHECK(seen.count(append_fate::unknown) <= 6);
  REQUIRE(heal_and_check(cluster, seen) == "");
}

}  // namespace

}  // namespace epochs_test
