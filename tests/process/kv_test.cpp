// SPDX-License-Identifier: BSD-3-Clause
// The key-value store of real nodes, while they are killed one after the other.
#include "runtime/client/kv_lease.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/process/healing.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/process/paced_load.hpp"
#include "tests/process/waiting.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <array>
#include <atomic>
#include <cstdio>
#include <set>
#include <thread>

#include <signal.h>

namespace kv_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;
using nlohmann::json;

std::string endpoints_of(const process_cluster& cluster) {
  std::string out;
  for (std::size_t n = 1; n <= 3; ++n)
    out += (n > 1 ? "," : "") + std::string{"127.0.0.1:"} + std::to_string(cluster.http_port(n));
  return out;
}

}  // namespace

TEST_CASE("counters keep every increment and a watch every revision, while each node is killed in turn") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  std::atomic<bool> stop{false};
  std::atomic<std::uint64_t> increments{0};
  const auto wait_for_increments = [&] {
    return soon([&, goal = increments + 150] { return increments >= goal; });
  };
  struct counter {
    std::uint64_t good = 0;
    std::uint64_t open = 0;  ///< nobody knows
  };
  std::array<counter, 6> counters;
  std::vector<std::thread> threads;
  for (std::size_t i = 0; i < counters.size(); ++i)
    threads.emplace_back([&, i] {
      for (std::size_t at = i; !stop;) {
        auto client = cluster.client(1 + at % 3, 2'000ms);
        const auto reply = client.post("/kv/c" + std::to_string(i) + "/increment", "");
        if (reply && reply->status == 200) {
          ++counters[i].good;
          ++increments;
          std::this_thread::sleep_for(client_pause());
          continue;
        }
        counters[i].open += reply ? (reply->status == 504 ? 1 : 0) : (client.sent() ? 1 : 0);
        ++at;  // at another node
        std::this_thread::sleep_for(5ms);
      }
    });
  // It goes on at another node by itself.
  std::vector<std::uint64_t> revisions;
  std::thread watcher{[&] {
    const auto command = "echo $$; exec " + cli_program() + " --endpoints=" + endpoints_of(cluster) +
                         " --json watch --from=2 2>&1";
    auto* pipe = ::popen(command.c_str(), "r");
    std::array<char, 65'536> line{};
    REQUIRE(std::fgets(line.data(), line.size(), pipe) != nullptr);
    const auto program = std::stoi(line.data());
    while (std::fgets(line.data(), line.size(), pipe) != nullptr) {
      const auto event = json::parse(line.data(), nullptr, false);
      revisions.push_back(event.is_object() ? event.value("revision", std::uint64_t{0}) : 0);
      if (event.is_object() && event["events"][0].contains("entry") &&
          event["events"][0]["entry"]["key"] == "end")
        break;
    }
    ::kill(program, SIGTERM);
    ::pclose(pipe);
  }};
  for (std::size_t n = 1; n <= 3; ++n) {
    CHECK(wait_for_increments());
    cluster.kill9(n);
    CHECK(wait_for_increments());
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n));
  }
  stop = true;
  for (auto& t : threads)
    t.join();
  const auto last = cluster.client(1).request("PUT", "/kv/end", "x");
  REQUIRE(last);
  const auto end = json::parse(last->body)["revision"].get<std::uint64_t>();
  watcher.join();
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < counters.size(); ++i) {
    const auto value = std::stoull(cluster.client(1 + i % 3).get("/kv/c" + std::to_string(i))->body);
    CHECK(value >= counters[i].good);
    CHECK(value <= counters[i].good + counters[i].open);
    sum += value;
  }
  CHECK(end == sum + 2);
  // Each revision once, in order: the first one is 2.
  REQUIRE(revisions.size() == sum + 1);
  for (std::size_t i = 0; i < revisions.size(); ++i)
    REQUIRE(revisions[i] == i + 2);
  std::printf("the key-value store while each node is killed: %llu increments\n",
              static_cast<unsigned long long>(sum));
  CHECK(cluster.trouble() == "");
}

TEST_CASE("a file goes in and comes out to the bit, and what a request may not be has its clear error") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  std::string bytes;
  for (std::size_t i = 0; i < 1'500'000; ++i)
    bytes.push_back(static_cast<char>(i * i >> 5));
  const auto put = cluster.client(1).request("PUT", "/kv/%00%2F..%ff", bytes);
  REQUIRE(put);
  REQUIRE_MESSAGE(put->status == 200, put->body);
  const auto got = cluster.client(2).get("/kv/%00%2F..%ff");
  REQUIRE(got);
  CHECK(got->body == bytes);
  struct row {
    std::string_view method;
    std::string target;
    std::string body;
    unsigned status;
    std::string_view error;
  };
  const row rows[] = {
      {"PUT", "/kv/" + std::string(4'097, 'k'), "v", 413, "too_large"},
      {"PUT", "/kv/k", std::string(1536 * 1024, 'v'), 413, "too_large"},
      {"PUT", "/kv/", "v", 400, "bad_path"},
      {"PUT", "/kv/k?ttl_ms=0", "v", 400, "bad_parameter"},
      {"PUT", "/kv/k?lease=77", "v", 404, "no_such_lease"},
      {"GET", "/kv/none", "", 404, "no_such_key"},
      {"GET", "/kv/k?revision=-1", "", 400, "bad_parameter"},
      {"GET", "/kv/k?revision=99", "", 416, "future_revision"},
      {"GET", "/kv?after=zz", "", 400, "bad_parameter"},
      {"POST", "/kv/%00%2F..%ff/increment", R"({"by":1})", 400, "invalid_command"},
      {"POST", "/kv/n/increment", R"({"by":1.5})", 400, "wrong_field"},
      {"POST", "/txn", "[]", 400, "wrong_field"},
      {"POST", "/txn", R"({"success":[{"put":{"key":"a"}},{"delete":{"all":true}}]})", 400,
       "invalid_command"},
      {"POST", "/txn", R"({"success":[{"boil":{}}]})", 400, "unknown_field"},
      {"POST", "/leases", R"({"ttl_ms":0})", 400, "wrong_field"},
      {"POST", "/leases", R"({"ttl_ms":-1})", 400, "wrong_field"},
      {"POST", "/leases", R"({"ttl_ms":9000000000001})", 400, "wrong_field"},
      {"PUT", "/leases/5", "", 404, "no_such_lease"},
      {"PUT", "/leases/x", "", 400, "bad_parameter"},
      {"POST", "/compact", R"({"revision":99})", 416, "future_revision"},
  };
  for (const auto& r : rows) {
    const auto reply = cluster.client(3).request(r.method, r.target, r.body);
    REQUIRE(reply);
    CAPTURE(r.target.substr(0, 40));
    CHECK_MESSAGE(reply->status == r.status, reply->body);
    CHECK(json::parse(reply->body).value("error", "") == r.error);
  }
  CHECK(cluster.client(1).request("POST", "/compact", R"({"revision":2})")->status == 200);
  CHECK(cluster.client(1).request("POST", "/compact", R"({"revision":1})")->status == 410);
  CHECK(cluster.trouble() == "");
}

TEST_CASE("a lock is held by one at a time while nodes are killed, and passes on when its holder is gone") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  quorate::client_options options{.cluster = "processes", .nodes = {}, .limits = {}};
  for (std::size_t n = 1; n <= 3; ++n)
    options.nodes.push_back({"127.0.0.1", cluster.peer_port(n)});
  std::atomic<int> inside{0};
  std::atomic<int> turns{0};
  std::atomic<int> together{0};
  std::vector<std::thread> threads;
  threads.reserve(3);
  for (int i = 0; i < 3; ++i)
    threads.emplace_back([&] {
      quorate::client own{options};
      for (int n = 0; n < 4; ++n) {
        const quorate::kv_lock lock{own, "only one", 20s};
        together += inside.fetch_add(1) == 0 ? 0 : 1;
        std::this_thread::sleep_for(60ms);
        --inside;
        ++turns;
      }
    });
  for (std::size_t n = 1; n <= 3; ++n) {
    CHECK(soon([&] { return turns >= static_cast<int>(3 * n); }));
    cluster.kill9(n);
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n));
  }
  for (auto& t : threads)
    t.join();
  CHECK(turns == 12);
  CHECK(together == 0);
  quorate::client c{options};
  quorate::kv store{c};
  CHECK(store.put("a", "1").value().put().version() == 1);
  quorate::kvs::msg::Txn txn;
  txn.add_success()->mutable_put()->set_key("a");
  txn.mutable_success(0)->mutable_put()->set_prev_kv(true);
  txn.add_success()->mutable_range()->set_key("a");
  const auto answer = store.txn(txn);
  REQUIRE(answer.ok());
  CHECK(answer.value().txn().responses(0).put().previous().value() == "1");
  CHECK(answer.value().txn().responses(1).range().entries_size() == 1);
  // One that only reads runs as a query, with the result that it has as a command.
  txn.mutable_success()->DeleteSubrange(0, 1);
  quorate::kvs::msg::Command logged;
  *logged.mutable_txn() = txn;
  const auto read = store.txn(txn);
  REQUIRE(read.ok());
  CHECK(read.value().txn().responses(0).range().entries_size() == 1);
  CHECK(read.value().SerializeAsString() == store.execute(logged).value().SerializeAsString());
  CHECK(store.list("").value().count() == 1);
  CHECK(store.del("a").value().delete_range().deleted() == 1);
  CHECK(store.get("a").value().entries_size() == 0);
  CHECK(store.revoke(7).code == quorate::errc::no_such_lease);
  // More watches of a large value than one connection has room for at a time.
  std::atomic<int> told = 0;
  std::vector<std::unique_ptr<quorate::kv_watch>> watches(12);
  for (auto& watch : watches)
    watch = store.watch(
        "large", [&](const auto& events) { told += static_cast<int>(events.list.size()); },
        [&](const auto&) { told = -1000; });
  for (const auto filling : {'a', 'b'})
    REQUIRE(store.put("large", std::string(600'000, filling)).ok());
  CHECK(soon([&] { return told >= 24; }));
  CHECK(told == 24);
  CHECK(cluster.trouble() == "");
}

}  // namespace kv_test
