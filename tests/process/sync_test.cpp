// SPDX-License-Identifier: BSD-3-Clause
// Real nodes without a vote, with each sync strategy; and the log as a stream.

#include "tests/harness/process/append_clients.hpp"
#include "tests/harness/process/healing.hpp"
#include "tests/process/paced_load.hpp"
#include "tests/process/waiting.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <map>

namespace sync_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;

constexpr std::size_t observer = 4;

nlohmann::json page_of(process_cluster& cluster, std::size_t n, const std::string& target) {
  const auto reply = cluster.client(n).get(target);
  auto page = reply ? nlohmann::json::parse(reply->body, nullptr, false) : nlohmann::json{};
  return page.is_object() ? page : nlohmann::json::object();
}

/// Waits until the node has so many entries, as a local read tells.
bool comes_to(process_cluster& cluster, std::size_t n, std::uint64_t entries) {
  return soon([&] {
    return page_of(cluster, n, "/log?consistency=local&from=1000000").value("end", std::uint64_t{0}) >=
           entries;
  });
}

std::uint64_t append(process_cluster& cluster, std::size_t at, std::uint64_t value) {
  const auto reply =
      cluster.client(at).post("/append_log", R"({"key":"k","value":)" + std::to_string(value) + "}");
  const auto page = reply ? nlohmann::json::parse(reply->body, nullptr, false) : nlohmann::json{};
  return page.is_object() ? page.value("index", UINT64_MAX) : UINT64_MAX;
}

}  // namespace

TEST_CASE("with each sync strategy a node without a vote follows, reads what was acknowledged, hands writes "
          "on, and comes back") {
  for (const auto* strategy : {"push-pull", "pull", "push"}) {
    CAPTURE(strategy);
    std::string more = std::string{"sync = \""} + strategy + "\"\n limits { log-bytes = 2097152 }";
    if (std::string_view{strategy} == "pull")
      more += "\n pull { interval = 300ms, jitter_percent = 20, sources = \"n2, n3\" }";
    process_cluster cluster{
        {.nodes = observer, .more_spec = more, .more_of = {{observer, ", votes = false"}}}};
    INFO(cluster.report());
    REQUIRE(cluster.start());
    for (std::uint64_t i = 0; i < 20; ++i)
      REQUIRE(append(cluster, 1 + i % 3, i) == i);
    REQUIRE(comes_to(cluster, observer, 20));
    // A read there sees what was acknowledged elsewhere just before, and the other way round.
    for (std::uint64_t i = 20; i < 40; ++i) {
      const auto at = i % 2 == 0 ? observer : 2;
      REQUIRE(append(cluster, at, i) == i);
      REQUIRE(page_of(cluster, at == 2 ? observer : 2, "/log?from=" + std::to_string(i)).value("end", 0U) >
              i);
    }
    // It counts in no quorum.
    cluster.kill9(2);
    REQUIRE(append(cluster, observer, 40) == 40);
    cluster.kill9(3);
    const auto refused = cluster.client(1).post("/append_log?timeout_ms=300", R"({"key":"k","value":1})");
    REQUIRE(refused);
    CHECK(refused->status != 200);
    REQUIRE(cluster.start());
    // Away for longer than the others' logs reach back.
    cluster.kill9(observer);
    append_history all;
    {
      append_clients clients{"away",
                             {cluster.http_port(1), cluster.http_port(2)},
                             {.per_node = 4, .timeout = 10s, .read_every = 0, .value_bytes = 50'000}};
      CHECK(wait_for_appends(clients, 100));
      all.add(clients.stop());
    }
    cluster.launch(observer);
    REQUIRE(comes_to(cluster, observer, 41 + all.count(append_fate::acknowledged)));
    CHECK(cluster.trouble() == "");
  }
}

TEST_CASE("a stream of the log loses nothing and repeats nothing while its node is killed and it goes on at "
          "another") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_clients clients{
      "streamed", {cluster.http_port(1), cluster.http_port(2)}, paced({.per_node = full_run() ? 8U : 3U})};
  // curl takes the stream as it comes; each time it is cut off we go on behind the last id, at the next node.
  std::uint64_t next = 0;
  std::uint64_t wrong = 0;
  std::uint64_t taken = 0;
  const std::size_t turns = full_run() ? 5 : 4;
  const std::string curl = full_run() ? "curl -sN --max-time 2" : "curl -sN --max-time 1";
  // A busy machine needs more turns for the events that are counted below.
  for (std::size_t turn = 0; turn < turns || (taken <= 1'000 && turn < 60); ++turn) {
    const auto at = turn % 3 + 1;
    const auto url = "http://127.0.0.1:" + std::to_string(cluster.http_port(at)) + "/log/watch";
    const auto header = next == 0 ? std::string{} : " -H 'Last-Event-ID: " + std::to_string(next - 1) + "'";
    std::FILE* out = ::popen((curl + header + " " + url).c_str(), "r");
    REQUIRE(out != nullptr);
    const auto begin = std::chrono::steady_clock::now();
    auto killed = false;
    char line[4096];
    while (std::fgets(line, sizeof line, out) != nullptr) {
      unsigned long long id = 0;
      if (std::sscanf(line, "id: %llu", &id) == 1) {
        wrong += id == next ? 0 : 1;
        next = id + 1;
        ++taken;
      }
      if (!killed && at == 3 && std::chrono::steady_clock::now() - begin > 500ms) {
        killed = true;
        cluster.kill9(3);
      }
    }
    ::pclose(out);
    if (killed)
      REQUIRE(cluster.start());
  }
  const auto seen = clients.stop();
  CHECK(wrong == 0);
  CHECK(taken > 1'000);
  std::printf("a stream over three nodes: %llu events\n", static_cast<unsigned long long>(taken));
  CHECK(cluster.trouble() == "");
}

}  // namespace sync_test
