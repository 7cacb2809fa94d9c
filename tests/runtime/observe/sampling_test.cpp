// SPDX-License-Identifier: BSD-3-Clause
// Rates, health checks and the log of slow requests.
#include "runtime/observe/figures_sampler.hpp"
#include "runtime/observe/health_checks.hpp"
#include "runtime/observe/request_tracer.hpp"

#include <doctest/doctest.h>

using namespace quorate;
using namespace std::chrono_literals;

namespace sampling_test {

TEST_CASE("the sampler reports rates for the last interval only") {
  figures_sampler sampler;
  const std::chrono::steady_clock::time_point start{};
  http_traffic http;
  http.commands[errc::ok] = 1'000;
  CHECK(!sampler.add({start, http}));
  http.commands[errc::ok] += 30;
  http.commands[errc::no_quorum] = 500;
  http.refused = 8;
  REQUIRE(sampler.add({start + 2s, http, {{errc::ok, 10}}, {}, {.cpu_seconds = 1}, 49h}));
  CHECK(sampler.latest().writes() == 20);
  CHECK(sampler.latest().refused() == 4);
  CHECK(sampler.latest().processors() == 0.5);
  CHECK(sampler.latest().certificate_days() == 2);
  REQUIRE(sampler.add({start + 3s, http, {{errc::ok, 10}}}));
  CHECK(sampler.latest().writes() == 0);
  CHECK(sampler.latest().certificate_days() == -1);
}

TEST_CASE("the sampler reports no expiring certificate before its first interval") {
  CHECK(figures_sampler{}.latest().certificate_days() == -1);
}

TEST_CASE("liveness fails only after the event loop has been silent for too long") {
  status_board::contents board;
  board.founded = true;
  board.peers_at += 1s;
  CHECK(liveness_checks(board, 100ms, board.peers_at + 5s).back().fault.empty());
  CHECK(liveness_checks(board, 100ms, board.peers_at + 6s).back().fault ==
        "The node's event loop has been stalled for 6 s.");
  CHECK(liveness_checks(board, 3s, board.peers_at + 6s).back().fault.empty());
}

TEST_CASE("readiness names a stopping node and a slow disk") {
  const auto checks = readiness_checks({}, {.self = node_id{1}, .stopping = true, .journal_syncing_for = 7s});
  CHECK(checks.front().why == errc::shutting_down);
  CHECK(checks.back().fault == "The journal has waited for the disk for 7 s.");
}

TEST_CASE("a node that reaches a majority is not ready before its replica has reported") {
  status_board::contents board;
  board.founded = board.peers.majority = board.peers.takes_writes = board.replica.member = true;
  const auto is_ready = [&] {
    return std::ranges::all_of(readiness_checks(board, {.self = node_id{1}}),
                               [](const health_check& check) { return check.fault.empty(); });
  };
  CHECK(!is_ready());
  board.replica.epoch = std::make_shared<const wire::Epoch>();
  CHECK(is_ready());
  SUBCASE("nor while it catches up") {
    board.replica.catching_up = true;
    CHECK(!is_ready());
  }
  SUBCASE("nor while it lags behind the others") {
    for (const auto pace : {member_pace::current, member_pace::slow, member_pace::lagging}) {
      board.replica.lag = {9s, pace, 9s};
      CHECK(is_ready() == (pace != member_pace::lagging));
    }
  }
}

TEST_CASE("the tracer logs at most ten slow requests a second and counts the rest") {
  time_point now = 1s;
  std::vector<std::string> lines;
  request_tracer tracer{{"c", "n1", "", [&] { return now; }, [](node_id) { return "n2"; },
                         [&](const std::string& line) { lines.push_back(line); }}};
  request_report request;
  request.page = "PUT /kv/{name}";
  request.ended = 300ms;
  request.slow = true;
  for (auto i = 0; i < 13; ++i)
    CHECK(!tracer.report(request));
  REQUIRE(lines.size() == 10);
  CHECK(lines[0].starts_with("slow: 300.0 ms PUT /kv/{name}: read 0.0"));
  now += 1s;
  CHECK(!tracer.report(request));
  REQUIRE(lines.size() == 12);
  CHECK(lines[10] == "slow: 3 more requests in that second");

  // A steady stream gets one line and one count a second, and its last count is not lost.
  lines.clear();
  for (auto i = 0; i < 52; ++i) {
    now += 200ms;
    CHECK(!tracer.report(request));
  }
  CHECK(lines.size() == 20);
  now += 1s;
  tracer.log_omitted();
  CHECK(lines.back() == "slow: 2 more requests in that second");
}

TEST_CASE("a trace gets the vote of a node whose disk is slower than the news of the trace") {
  time_point now = 1s;
  request_tracer tracer{{"c", "n2", "", [&] { return now; }, [](node_id) { return "n1"; }, {}}};
  const std::string trace(32, 'a');
  batch_id batch{};
  batch.node = node_id{1};
  tracer.stages().mark({batch, batch_stage::saving, {}}, now);
  tracer.add_votes({{trace, batch, node_id{1}}});
  CHECK(!tracer.find(trace));
  now += 1s;
  tracer.stages().mark({batch, batch_stage::saved, {}}, now);
  tracer.add_votes({});
  CHECK(tracer.find(trace).value_or("").find("vote") != std::string::npos);
}

}  // namespace sampling_test
