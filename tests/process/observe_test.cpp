// SPDX-License-Identifier: BSD-3-Clause
// What real nodes say about themselves is true.
#include "tests/harness/process/append_clients.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/process/waiting.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <fstream>
#include <sstream>
#include <thread>

namespace observe_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;

constexpr std::string_view entry = R"({"key":"k","value":1})";

/// Samples of a node's metrics, by what stands in front of the value.
std::map<std::string, double> metrics_of(const process_cluster& cluster, std::size_t n) {
  const auto page = cluster.client(n).get("/metrics");
  REQUIRE(page);
  REQUIRE(page->status == 200);
  std::map<std::string, double> out;
  std::istringstream lines{page->body};
  for (std::string line; std::getline(lines, line);)
    if (!line.starts_with('#'))
      out[line.substr(0, line.rfind(' '))] = std::stod(line.substr(line.rfind(' ') + 1));
  return out;
}

}  // namespace

TEST_CASE("metrics count what clients count, and who dies is missed by the others" *
          doctest::test_suite("timed")) {
  process_cluster cluster{{.product_timeouts = true}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  constexpr int appends = 300;
  for (int i = 0; i < appends; ++i)
    REQUIRE(cluster.client(1 + static_cast<std::size_t>(i % 3)).post("/append_log", entry)->status == 200);
  double commands = 0;
  double answers = 0;
  double took = 0;
  for (std::size_t n = 1; n <= 3; ++n) {
    // A node that has stalled suspects its peers until their next heartbeats.
    std::map<std::string, double> m;
    CHECK(soon([&] {
      m = metrics_of(cluster, n);
      return m.at("quorate_ready") == 1;
    }));
    commands += m.at(R"(quorate_commands_total{edge="http",outcome="ok"})");
    answers += m.at(R"(quorate_http_requests_total{page="POST /append_log",code="200"})");
    took += m.at(R"(quorate_http_request_seconds_count{page="POST /append_log"})");
    CHECK(m.at("quorate_has_majority") == 1);
    CHECK(m.at("quorate_members") == 3);
    CHECK(m.at("quorate_journal_sync_seconds_count") > appends / 3);
    CHECK(m.at("process_resident_memory_bytes") > 1e6);
    CHECK(m.at("quorate_write_gap_seconds_count") > 0);
    CHECK(m.at("quorate_write_gap_open_seconds") == 0);
    const auto* other = n == 2 ? "n1" : "n2";
    CHECK(m.at("quorate_peer_sent_bytes_total{peer=\"" + std::string{other} + "\"}") > 1'000);
    CHECK(m.at("quorate_peer_received_bytes_total{peer=\"" + std::string{other} + "\"}") > 1'000);
  }
  CHECK(commands == appends);
  CHECK(answers == appends);
  CHECK(took == appends);

  cluster.kill9(3);
  CHECK(soon([&] { return metrics_of(cluster, 1).at(R"(quorate_peer_reachable{peer="n3"})") == 0; }));
  auto m = metrics_of(cluster, 1);
  CHECK(m.at(R"(quorate_peer_losses_total{peer="n3"})") == 1);
  CHECK(m.at(R"(quorate_peer_losses_total{peer="n2"})") == 0);
  CHECK(m.at(R"(quorate_peer_rtt_seconds_count{peer="n2"})") > 0);
  cluster.launch(3);
  CHECK(soon([&] { return metrics_of(cluster, 1).at(R"(quorate_peer_restarts_total{peer="n3"})") == 1; }));
  CHECK(soon([&] { return metrics_of(cluster, 1).at(R"(quorate_peer_reachable{peer="n3"})") == 1; }));
}

TEST_CASE("the longest write gap is what clients have seen" * doctest::test_suite("timed")) {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  append_clients clients{"gap", {cluster.http_port(1)}, {.per_node = 4, .read_every = 0}};
  REQUIRE(soon([&] { return clients.acknowledged() > 100; }));
  cluster.freeze(2);
  cluster.freeze(3);
  std::this_thread::sleep_for(400ms);
  cluster.thaw(2);
  cluster.thaw(3);
  const auto before = clients.acknowledged();
  REQUIRE(soon([&] { return clients.acknowledged() > before + 100; }));
  const std::chrono::duration<double> seen = clients.stop().longest_gap();
  CHECK(seen.count() > 0.3);
  // Five times what they may differ by.
  constexpr double allowed_seconds = 0.025;
  CHECK(std::abs(metrics_of(cluster, 1).at("quorate_write_gap_recent_seconds") - seen.count()) <
        allowed_seconds);
}

TEST_CASE("a node without a majority is alive and not ready, and says for how long writes have waited") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  CHECK(cluster.client(1).get("/readyz?verbose")->body.find(R"({"name":"disk","ok":true})") !=
        std::string::npos);
  cluster.freeze(2);
  cluster.freeze(3);
  CHECK(soon([&] { return cluster.client(1).get("/readyz")->status == 503; }));
  CHECK(cluster.client(1).get("/livez")->status == 200);
  CHECK(cluster.client(1).post("/append_log?timeout_ms=300", entry)->status >= 500);
  std::this_thread::sleep_for(500ms);
  const auto m = metrics_of(cluster, 1);
  CHECK(m.at("quorate_ready") == 0);
  CHECK(m.at("quorate_write_gap_open_seconds") > 0.5);
  cluster.thaw(2);
  cluster.thaw(3);
  REQUIRE(cluster.wait_all_healthy());
  CHECK(cluster.client(1).post("/append_log", entry)->status == 200);
  CHECK(metrics_of(cluster, 1).at("quorate_write_gap_open_seconds") == 0);
}

TEST_CASE("any node's console shows all nodes, and what happened to which") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  const auto page = cluster.client(1).get("/console/");
  REQUIRE(page);
  CHECK(page->status == 200);
  CHECK(page->header.find("Content-Type: text/html") != std::string::npos);
  CHECK(page->header.find("default-src 'none'") != std::string::npos);
  CHECK(cluster.client(1).get("/console/console.js")->header.find("text/javascript") != std::string::npos);
  CHECK(cluster.client(1).get("/console/nothing")->status == 404);
  const auto state = [&](std::string_view query = "") {
    return nlohmann::json::parse(cluster.client(1).get("/console/state" + std::string{query})->body);
  };
  CHECK(soon([&] { return state()["nodes"].size() == 3 && state()["samples"].size() > 1; }));
  const auto seq = state()["seq"].get<std::uint64_t>();
  cluster.kill9(2);
  const auto has_lost = [&] {
    const auto now = state("?since=" + std::to_string(seq));
    for (const auto& e : now["events"])
      if (e["what"] == "lost" && e["node"] == "n2")
        return true;
    return false;
  };
  CHECK(soon(has_lost));
  CHECK(cluster.client(1).request("PUT", "/balancer", R"({"policy":"adaptive"})")->status == 200);
  CHECK(state().dump().find("PUT /balancer") != std::string::npos);
  // What another site's page makes a browser send is not done.
  const auto forged =
      cluster.client(1).raw("POST /append_log HTTP/1.1\r\nHost: localhost\r\nSec-Fetch-Site: cross-site\r\n"
                            "Content-Length: 0\r\n\r\n");
  REQUIRE(forged);
  CHECK(forged->status == 403);
}

TEST_CASE(
    "a node's log can be a file of objects, which is moved away while it runs, and says more for a while") {
  process_cluster cluster{{.nodes = 1}};
  INFO(cluster.report());
  const auto file = cluster.directory() / "own.log";
  cluster.launch(1, {"--log-format=json", "--log-file=" + file.string()});
  REQUIRE(cluster.wait_healthy(1));
  const auto text = [&](const std::filesystem::path& from) {
    std::ifstream in{from};
    std::ostringstream out;
    out << in.rdbuf();
    return out.str();
  };
  std::istringstream lines{text(file)};
  std::size_t count = 0;
  for (std::string line; std::getline(lines, line); ++count)
    CHECK(nlohmann::json::parse(line)["node"] == "n1");
  CHECK(count > 2);
  std::filesystem::rename(file, file.string() + ".moved");
  cluster.signal(1, SIGHUP);
  CHECK(soon([&] { return text(file).find("SIGHUP") != std::string::npos; }));

  const auto asked =
      cluster.client(1).request("PUT", "/log_level", R"({"level":"trace","area":"replica","for_s":600})");
  REQUIRE(asked);
  CHECK(asked->body == R"({"status":"success","level":"info","areas":{"replica":"trace"}})");
  CHECK(cluster.client(1).post("/append_log", entry)->status == 200);
  CHECK(soon([&] { return text(file).find(R"("level":"trace")") != std::string::npos; }));
  CHECK(cluster.client(1)
            .request("PUT", "/log_level", R"({"level":"trace","area":"replica","for_s":1})")
            ->status == 200);
  CHECK(soon([&] {
    return cluster.client(1).get("/log_level")->body == R"({"status":"success","level":"info","areas":{}})";
  }));
  CHECK(cluster.client(1).request("PUT", "/log_level", R"({"level":"loud"})")->status == 400);
  CHECK(cluster.client(1).request("PUT", "/log_level", R"({"level":"info","area":"x"})")->status == 400);
  CHECK(cluster.stop(1));
}

TEST_CASE("during its shutdown delay a node is alive and not ready" * doctest::test_suite("timed")) {
  process_cluster cluster{{.nodes = 1, .more_spec = "observe { shutdown-delay = 1s }"}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  cluster.signal(1, SIGTERM);
  CHECK(
      soon([&] { return cluster.client(1).get("/readyz")->body.find("stopping") != std::string::npos; }, 1s));
  CHECK(cluster.client(1).get("/livez")->status == 200);
  CHECK(cluster.await_end(1, 10s));
}

TEST_CASE("a slow request says where its time went, and a traced one has spans at every node") {
  process_cluster cluster{{.more_spec = "observe { slow-request = 50ms }"}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  // Other nodes hear of a trace in one heartbeat, which a node that is still starting would miss.
  REQUIRE(cluster.wait_log(1, "n2 is reachable"));
  REQUIRE(cluster.wait_log(1, "n3 is reachable"));
  const std::string trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  const std::string body{entry};
  const auto answer = cluster.client(1).raw(
      "POST /append_log HTTP/1.1\r\nHost: localhost\r\ntraceparent: 00-" + trace +
      "-00f067aa0ba902b7-01\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  REQUIRE(answer);
  CHECK(answer->status == 200);
  CHECK(answer->header.find(trace) != std::string::npos);
  const auto spans_at = [&](std::size_t n) {
    const auto found = cluster.client(n).get("/trace/" + trace);
    return found && found->status == 200 ? found->body : std::string{};
  };
  CHECK(spans_at(1).find("majority") != std::string::npos);
  CHECK(soon([&] { return spans_at(2).find("vote") != std::string::npos; }));
  CHECK(soon([&] { return spans_at(3).find("vote") != std::string::npos; }));
  CHECK(cluster.client(1).get("/trace/00000000000000000000000000000001")->status == 404);

  // Nobody else votes for a while.
  const auto write_without_majority = [&] {
    cluster.freeze(2);
    cluster.freeze(3);
    const std::jthread wakes{[&] {
      std::this_thread::sleep_for(400ms);
      cluster.thaw(2);
      cluster.thaw(3);
    }};
    return cluster.client(1).post("/append_log?wait=true", entry)->status == 200;
  };
  // Most of it was waiting for a majority. On a busy machine others are slow, too, and the request may arrive late.
  const auto logged = [&] {
    return std::ranges::any_of(cluster.log_lines(1, "slow: "), [](const std::string& line) {
      const auto at = line.find("majority ");
      return line.find("POST /append_log") != std::string::npos && at != std::string::npos &&
             std::stod(line.substr(at + 9)) > 100;
    });
  };
  CHECK(soon([&] { return write_without_majority() && soon(logged, 1s); }));
}

TEST_CASE("a node traces requests by itself where it is told to, but none that its caller leaves out") {
  process_cluster cluster{{.more_spec = "observe { trace-ratio = 1 }"}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  const auto traced = [&](const std::string& more) -> std::string {
    const auto answer = cluster.client(1).raw("POST /append_log HTTP/1.1\r\nHost: localhost\r\n" + more +
                                              "Content-Length: " + std::to_string(entry.size()) + "\r\n\r\n" +
                                              std::string{entry});
    REQUIRE(answer);
    const auto at = answer->header.find("traceparent: 00-");
    return at == std::string::npos ? "" : answer->header.substr(at + 16, 32);
  };
  const auto first = traced("");
  const auto second = traced("");
  CHECK(first.size() == 32);
  CHECK(first != second);
  CHECK(cluster.client(1).get("/trace/" + first)->body.find("majority") != std::string::npos);
  // Other nodes hear of a trace in one heartbeat, which a node that is still starting may miss.
  std::vector<std::string> traces{first, second};
  CHECK(soon([&] {
    traces.push_back(traced(""));
    return std::ranges::any_of(
        traces, [&](const auto& trace) { return cluster.client(2).get("/trace/" + trace)->status == 200; });
  }));
  CHECK(traced("traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00\r\n").empty());
}

}  // namespace observe_test
