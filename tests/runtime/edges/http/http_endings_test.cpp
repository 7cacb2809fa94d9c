// SPDX-License-Identifier: BSD-3-Clause
// How connections and the gateway end.
#include "actors/sanitized.hpp"
#include "tests/runtime/edges/http/idle_backend.hpp"
#include "tests/runtime/edges/http/served_gateway.hpp"
#include "tests/tier.hpp"

using namespace quorate;
using namespace std::chrono_literals;

namespace http_endings_test {

namespace {

/// Timeouts that a test can wait for.
http_options impatient() {
  http_options options;
  options.idle_timeout = 400ms;
  options.request_timeout = 150ms;
  options.write_timeout = 300ms;
  options.linger_timeout = 150ms;
  options.drain_timeout = 300ms;
  return options;
}

edge_backend no_backend() {
  static idle_backend node;
  return node.interfaces();
}

}  // namespace

TEST_CASE("an answer that its client does not read ends at the request's deadline, and its memory with it" *
          doctest::skip(sanitized) * doctest::test_suite("timed")) {
  http_options options;
  options.answers = std::make_shared<answer_budget>();
  options.unread_timeout = 200ms;
  // Only the request's deadline can close a connection within this test.
  options.write_timeout = options.idle_timeout = 10min;
  served_gateway node{options, false};
  // One that reads, slowly, is left alone. It comes first, so that there is room for its answer.
  auto slow = node.client();
  REQUIRE(slow.send("GET /log?timeout_ms=600 HTTP/1.1\r\nHost: n\r\n\r\n"));
  REQUIRE(node.await(1).size() == 1);
  std::vector<page_client> greedy;
  for (int i = 0; i < (testing::full_run() ? 6 : 2); ++i) {
    greedy.push_back(node.client());
    std::string text;
    for (int k = 0; k < 20; ++k)
      text += "GET /log?timeout_ms=600 HTTP/1.1\r\nHost: n\r\n\r\n";
    REQUIRE(greedy.back().send(text));
  }
  const auto requests = node.await(greedy.size() * options.pipelined_reads_max + 1);
  // All of it fits into the budget, and no connection's part into what the system buffers.
  const auto page = page_of(2'000'000);
  const auto long_page = page_of(16'000'000);
  for (const auto& request : requests)
    node.gateway().answer({{request.id, errc::ok, &request == &requests.front() ? long_page : page}});
  std::size_t got = 0;
  for (int i = 0; i < 15; ++i) {
    std::this_thread::sleep_for(100ms);
    got += slow.take(400'000);
  }
  CHECK(node.settles([](const http_stats& f) { return f.connections == 1; }));
  // Its answer goes on where it had stopped.
  for (std::size_t n = 1; n > 0 && got < 16'000'000; got += n)
    n = slow.take(1'000'000);
  CHECK(got >= 16'000'000);
  slow.disconnect();
  CHECK(node.settles([](const http_stats& f) { return f.connections == 0; }));
  CHECK(options.answers->used() == 0);
}

TEST_CASE("a request that comes in too slowly is answered 408 and closed" * doctest::test_suite("timed")) {
  served_gateway node{impatient()};
  const auto whole = page_client::post_text("/append_log", append_text);
  for (const auto cut : {std::size_t{1}, whole.size() / 2, whole.size() - 1}) {
    auto client = node.client();
    REQUIRE(client.send(std::string_view{whole}.substr(0, cut)));
    const auto reply = client.receive();
    REQUIRE(reply);
    CHECK(reply->status == 408);
    CHECK(says(*reply, "request_timeout (150 ms)"));
    CHECK(client.sees_end());
  }
  // A byte now and then does not help.
  auto dripping = node.client();
  const auto began = std::chrono::steady_clock::now();
  for (const auto c : whole) {
    if (!dripping.send({&c, 1}) || !dripping.stays_silent(10ms))
      break;
  }
  CHECK(dripping.receive()->status == 408);
  CHECK(std::chrono::steady_clock::now() - began < 2s);
  CHECK(node.batches().empty());
}

TEST_CASE("an idle connection is closed, one that waits for its answer is not") {
  served_gateway node{impatient(), false};
  auto silent = node.client();
  auto used = node.client();
  REQUIRE(used.get("/healthz")->status == 200);
  auto waiting = node.client();
  REQUIRE(waiting.send(page_client::post_text("/append_log", append_text)));
  const auto requests = node.await(1);
  CHECK(silent.sees_end());
  CHECK(used.sees_end());
  CHECK(waiting.stays_silent(900ms));
  node.gateway().answer({served_gateway::index_for(requests[0], 3)});
  CHECK(waiting.receive()->body == success(3));
  CHECK(waiting.sees_end());
}

TEST_CASE("a client that does not read its answers is closed") {
  auto options = impatient();
  options.pipelined_reads_max = 30;
  served_gateway node{options, false};
  auto client = node.client();
  for (int i = 0; i < 30; ++i)
    REQUIRE(client.send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
  const auto requests = node.await(30);
  const payload bytes = page_of(1'000'000);
  for (const auto& request : requests)
    node.gateway().answer({{request.id, errc::ok, bytes}});
  CHECK(node.settles([](const http_stats& f) { return f.connections == 0; }));
}

TEST_CASE("a client that goes away leaves nothing behind, and its answer is dropped") {
  served_gateway node{{}, false};
  for (int i = 0; i < 20; ++i) {
    auto half = node.client();
    REQUIRE(half.send(page_client::post_text("/append_log", append_text).substr(0, 70)));
    auto whole = node.client();
    REQUIRE(whole.send(page_client::post_text("/append_log", append_text)));
    node.await(static_cast<std::size_t>(i) + 1);
    if (i % 2 == 0) {
      half.abort();
      whole.abort();
    }
  }
  const auto requests = node.await(20);
  CHECK(node.gateway().figures().in_flight == 20);
  for (std::size_t i = 0; i < requests.size(); ++i)
    node.gateway().answer(
        {served_gateway::index_for(requests[i], i), served_gateway::index_for(requests[i], i)});
  node.gateway().answer({{token{0}, errc::ok, {}}, {token{999'999}, errc::no_quorum, {}}});
  CHECK(node.settles([](const http_stats& f) { return f.in_flight == 0 && f.connections == 0; }));
  CHECK(node.client().get("/healthz")->status == 200);
}

TEST_CASE("a port in use is told with its address, and a bad address too") {
  served_gateway node;
  const auto address = "127.0.0.1:" + std::to_string(node.gateway().port());
  http_gateway second{address, {}, no_backend()};
  const auto failed = second.start();
  REQUIRE(failed);
  CHECK(failed->code == errc::in_use);
  CHECK(failed->message == "cannot listen on " + address + " for clients: it is in use by another process");
  for (const std::string bad : {"", "127.0.0.1", "127.0.0.1:", ":80", "127.0.0.1:65536", "127.0.0.1:http",
                                "127.0.0.1:-1", "127.0.0.1:80 "}) {
    CAPTURE(bad);
    http_gateway gateway{bad, {}, no_backend()};
    const auto refused = gateway.start();
    REQUIRE(refused);
    CHECK(refused->code == errc::bad_config);
    CHECK(refused->message.find(bad) != std::string::npos);
  }
  // Of another machine, or of none.
  for (const std::string elsewhere : {"192.0.2.1:80", "no-such-host.invalid:80"}) {
    http_gateway gateway{elsewhere, {}, no_backend()};
    const auto refused = gateway.start();
    REQUIRE(refused);
    CHECK(refused->code == errc::io_failed);
    CHECK(refused->message.starts_with("cannot listen on " + elsewhere + " for clients: the "));
  }
}

TEST_CASE("a stopped gateway's port can be bound again at once") {
  std::string address;
  {
    served_gateway node;
    address = "127.0.0.1:" + std::to_string(node.gateway().port());
    REQUIRE(node.client().get("/healthz")->status == 200);
  }
  http_gateway again{address, {}, no_backend()};
  const auto failed = again.start();
  CHECK_MESSAGE(!failed, failed->message);
}

TEST_CASE("on stop, what is in flight is answered and nothing more is taken") {
  served_gateway node{{}, false};
  auto idle = node.client();
  REQUIRE(idle.get("/healthz")->status == 200);
  auto waiting = node.client();
  REQUIRE(waiting.send(page_client::post_text("/append_log", append_text)));
  auto half = node.client();
  // One piece: when the first request is answered, the beginning of the second one has been read too.
  REQUIRE(half.send("GET /healthz HTTP/1.1\r\nHost: n\r\n\r\nPOST /append_log HTTP/1.1\r\nHost: "
                    "n\r\nContent-Length: 50\r\n\r\n{"));
  REQUIRE(half.receive()->status == 200);
  const auto requests = node.await(1);
  REQUIRE(node.settles([](const http_stats& f) { return f.connections == 3; }));
  std::jthread stopper{[&] { node.gateway().stop(); }};
  CHECK(idle.sees_end());
  const auto refused = half.receive();
  REQUIRE(refused);
  CHECK(refused->status == 503);
  CHECK(says(*refused, "shutting_down"));
  node.gateway().answer({served_gateway::index_for(requests[0], 4)});
  const auto reply = waiting.receive();
  REQUIRE(reply);
  CHECK(reply->body == success(4));
  CHECK(reply->header.find("Connection: close\r\n") != std::string::npos);
  CHECK(waiting.sees_end());
  half.disconnect();
  waiting.disconnect();
  stopper.join();
  CHECK_FALSE(page_client{node.gateway().port()}.connected());
  node.gateway().answer({served_gateway::index_for(requests[0], 4)});
}

TEST_CASE("a stop ends in time, even where the backend never answers" * doctest::test_suite("timed")) {
  served_gateway node{impatient(), false};
  auto client = node.client();
  REQUIRE(client.send(page_client::post_text("/append_log", append_text)));
  node.await(1);
  const auto began = std::chrono::steady_clock::now();
  node.gateway().stop();
  CHECK(std::chrono::steady_clock::now() - began < 3s);
  CHECK(client.sees_end());
}

}  // namespace http_endings_test
