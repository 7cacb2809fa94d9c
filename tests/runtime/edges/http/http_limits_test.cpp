// SPDX-License-Identifier: BSD-3-Clause
#include "actors/sanitized.hpp"
#include "tests/runtime/edges/http/idle_backend.hpp"
#include "tests/runtime/edges/http/served_gateway.hpp"
#include "tests/tier.hpp"

#include <sys/resource.h>

#include <atomic>

using namespace quorate;
using namespace std::chrono_literals;

namespace http_limits_test {

TEST_CASE("beyond the connections that are allowed, a client is told so and closed") {
  http_options options;
  options.connections_max = 3;
  served_gateway node{options};
  std::vector<page_client> clients;
  for (int i = 0; i < 3; ++i) {
    clients.push_back(node.client());
    REQUIRE(clients.back().get("/healthz")->status == 200);
  }
  for (int i = 0; i < 5; ++i) {
    auto refused = node.client();
    const auto reply = refused.receive();
    REQUIRE(reply);
    CHECK(reply->status == 503);
    CHECK(says(*reply, "connections_max (3)"));
    CHECK(reply->header.find("Retry-After: 1\r\n") != std::string::npos);
    CHECK(refused.sees_end());
  }
  CHECK(node.gateway().figures().refused == 5);
  for (auto& client : clients)
    CHECK(client.get("/healthz")->status == 200);
  clients.pop_back();
  REQUIRE(node.settles([](const http_stats& f) { return f.connections == 2; }));
  CHECK(node.client().get("/healthz")->status == 200);
}

TEST_CASE("beyond the requests that may be in flight, a client is told to come back") {
  http_options options;
  options.requests_in_flight_max = 5;
  served_gateway node{options, false};
  auto first = node.client();
  std::string pipeline;
  for (int i = 0; i < 5; ++i)
    pipeline += page_client::post_text("/append_log", append_text);
  REQUIRE(first.send(pipeline));
  const auto requests = node.await(5);
  auto second = node.client();
  for (int i = 0; i < 2; ++i) {
    const auto reply = second.post("/append_log", append_text);
    REQUIRE(reply);
    CHECK(reply->status == 429);
    CHECK(says(*reply, "\"overloaded\""));
    CHECK(says(*reply, "requests_in_flight_max (5)"));
    CHECK(reply->header.find("Retry-After: 1\r\n") != std::string::npos);
  }
  CHECK(second.get("/healthz")->status == 200);
  CHECK(node.await(5).size() == 5);
  // Reads have as much room of their own.
  auto reader = node.client();
  for (int i = 0; i < 5; ++i)
    REQUIRE(reader.send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
  node.await(10);
  const auto reply = second.get("/log");
  REQUIRE(reply);
  CHECK(reply->status == 429);
  node.gateway().answer({served_gateway::index_for(requests[0], 0)});
  CHECK(first.receive()->status == 200);
  REQUIRE(second.send(page_client::post_text("/append_log", append_text)));
  node.gateway().answer({served_gateway::index_for(node.await(11)[10], 1)});
  CHECK(second.receive()->body == success(1));
}

TEST_CASE("the bytes of requests that come in or are in flight are bounded") {
  http_options options;
  options.request_bytes_max = 300'000;
  served_gateway node{options, false};
  const auto body = R"({"key":"k","value":")" + std::string(100'000, 'v') + "\"}";
  std::vector<page_client> clients;
  for (int i = 0; i < 2; ++i) {
    clients.push_back(node.client());
    REQUIRE(clients.back().send(page_client::post_text("/append_log", body)));
  }
  const auto requests = node.await(2);
  auto third = node.client();
  const auto refused = third.post("/append_log", std::string(200'000, 'x'));
  REQUIRE(refused);
  CHECK(refused->status == 429);
  CHECK(says(*refused, "request_bytes_max"));
  // What a half-sent body took is given back when its sender goes.
  auto gone = node.client();
  REQUIRE(gone.send(page_client::post_text("/append_log", body).substr(0, 90'000)));
  std::this_thread::sleep_for(20ms);
  gone.abort();
  REQUIRE(node.settles([](const http_stats& f) { return f.connections == 2; }));
  for (std::size_t i = 0; i < 2; ++i) {
    node.gateway().answer({served_gateway::index_for(requests[i], i)});
    CHECK(clients[i].receive()->status == 200);
  }
  REQUIRE(clients[0].send(page_client::post_text("/append_log", body)));
  node.gateway().answer({served_gateway::index_for(node.await(3)[2], 2)});
  CHECK(clients[0].receive()->body == success(2));
}

// Under a sanitizer answers of this size take longer than their clients wait.
TEST_CASE("reads are refused while too many bytes of answers wait to be sent, writes never" *
          doctest::skip(sanitized)) {
  http_options options;
  options.answer_bytes_max = 12'000'000;
  // Rendering the responses takes long on a busy machine.
  options.write_timeout = options.answer_timeout = std::chrono::minutes{1};
  served_gateway node{options, false};
  const std::size_t readers = testing::full_run() ? 40 : 12;
  std::vector<page_client> clients;
  for (std::size_t i = 0; i < readers; ++i) {
    clients.push_back(node.client());
    REQUIRE(clients.back().send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
  }
  auto writer = node.client();
  writer.patience(std::chrono::minutes{1});
  const auto reads = node.await(readers);
  REQUIRE(writer.send(page_client::post_text("/append_log", append_text)));
  const auto requests = node.await(readers + 1);
  // So large that no socket takes all of it.
  const payload bytes = page_of(8'000'000);
  for (std::size_t i = 0; i < readers; ++i)
    node.gateway().answer({{requests[i].id, errc::ok, bytes}});
  node.gateway().answer({served_gateway::index_for(requests[readers], 9)});
  CHECK(writer.receive()->body == success(9));
  std::size_t whole = 0;
  std::size_t refused = 0;
  for (auto& client : clients) {
    const auto reply = client.receive();
    REQUIRE(reply);
    if (reply->status == 200)
      ++whole;
    else if (reply->status == 429 && says(*reply, "answer_bytes_max"))
      ++refused;
  }
  CHECK(whole + refused == readers);
  CHECK(whole >= 1);
  CHECK(refused >= readers / 4);
  // What was taken is free again.
  REQUIRE(writer.send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
  node.gateway().answer({{node.await(readers + 2)[readers + 1].id, errc::ok, bytes}});
  CHECK(writer.receive()->status == 200);
}

TEST_CASE("that nobody can show again what a command has found does not mean that it was not executed") {
  http_options options;
  options.requests_in_flight_max = 1;
  served_gateway node{options, false};
  auto client = node.client();
  const auto write =
      page_client::post_text("/txn", R"({"success":[{"get":{"key":"a"}},{"put":{"key":"b"}}]})");
  const auto executed = [&](std::size_t count) {
    REQUIRE(client.send(write));
    client_reply reply{node.await(count)[count - 1].id, errc::ok, payload{std::string{"rest"}}};
    reply.shown_before = true;
    node.gateway().answer({reply});
  };
  const auto check = [&] {
    const auto told = client.receive();
    REQUIRE(told);
    CHECK(told->status == 504);
    CHECK(says(*told, "The command was executed"));
  };
  for (const auto code : {errc::no_quorum, errc::overloaded, errc::shutting_down, errc::unknown_outcome}) {
    const auto asked = node.await(0).size();
    executed(asked + 1);
    node.gateway().answer({{node.await(asked + 2)[asked + 1].id, code, {}}});
    check();
  }
  // If no more reads are taken, the query waits for its turn.
  auto reader = node.client();
  REQUIRE(reader.send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
  const auto asked = node.await(9).size();
  executed(asked + 1);
  node.gateway().answer({{node.await(asked)[asked - 1].id, errc::no_quorum, {}}});
  node.gateway().answer({{node.await(asked + 2)[asked + 1].id, errc::no_quorum, {}}});
  check();
}

TEST_CASE("answers share their memory with whoever makes them, and give it back") {
  http_options options;
  options.answers = std::make_shared<answer_budget>(4'000'000);
  served_gateway node{options, false};
  auto client = node.client();
  const auto ask = [&](std::size_t count) {
    REQUIRE(client.send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
    return node.await(count)[count - 1].id;
  };
  // Somebody else has it.
  auto other = answer_lease::take(options.answers, 3'900'000);
  REQUIRE(other);
  node.gateway().answer({{ask(1), errc::ok, page_of(200'000)}});
  CHECK(client.receive()->status == 429);
  other.reset();
  node.gateway().answer({{ask(2), errc::ok, page_of(200'000)}});
  CHECK(client.receive()->status == 200);
  // Neither clients that vanish nor those that read leave anything behind.
  for (std::size_t i = 0; i < (testing::full_run() ? 20U : 6U); ++i) {
    auto gone = node.client();
    REQUIRE(gone.send("GET /log HTTP/1.1\r\nHost: n\r\n\r\n"));
    node.gateway().answer({{node.await(i + 3)[i + 2].id, errc::ok, page_of(3'000'000)}});
    if (i % 2 == 0)
      gone.receive();
    gone.abort();
    REQUIRE(node.settles([](const http_stats& f) { return f.connections == 1; }));
  }
  CHECK(options.answers->used() == 0);
}

TEST_CASE("one connection has few reads of the log in flight, however many it has asked for") {
  http_options options;
  options.pipelined_reads_max = 3;
  served_gateway node{options, false};
  auto client = node.client();
  std::string text;
  for (int i = 0; i < 30; ++i)
    text += "GET /log HTTP/1.1\r\nHost: n\r\n\r\n";
  REQUIRE(client.send(text));
  for (std::size_t done = 0; done < 30; ++done) {
    const auto requests = node.await(std::min<std::size_t>(done + 3, 30));
    REQUIRE(requests.size() <= done + 3);
    node.gateway().answer({{requests[done].id, errc::ok, page_of(10)}});
    CHECK(client.receive()->status == 200);
  }
}

TEST_CASE("two thousand idle connections cost nobody anything" * doctest::test_suite("timed")) {
  rlimit files{};
  REQUIRE(getrlimit(RLIMIT_NOFILE, &files) == 0);
  REQUIRE(files.rlim_max >= 5000);
  files.rlim_cur = files.rlim_max;
  REQUIRE(setrlimit(RLIMIT_NOFILE, &files) == 0);
  served_gateway node;
  std::vector<page_client> idle;
  idle.reserve(2000);
  for (int i = 0; i < 2000; ++i)
    idle.push_back(node.client());
  REQUIRE(node.settles([](const http_stats& f) { return f.connections == 2000; }));
  auto client = node.client();
  const auto began = std::chrono::steady_clock::now();
  for (std::uint64_t i = 0; i < 1000; ++i)
    REQUIRE(client.post("/append_log", append_text)->body == success(i));
  CHECK(std::chrono::steady_clock::now() - began < 5s);
  for (std::size_t i = 0; i < idle.size(); i += 100)
    CHECK(idle[i].get("/healthz")->status == 200);
}

TEST_CASE("many clients and many answering threads get each answer to its asker") {
  std::mutex mutex;
  std::vector<client_request> open;
  http_options options;
  options.pages = http_pages();
  struct collecting_node : idle_backend {
    void submit(std::vector<client_request> list) override { collect(std::move(list)); }
    std::function<void(std::vector<client_request>)> collect;
  } node;
  node.collect = [&](std::vector<client_request> list) {
    std::lock_guard lock{mutex};
    for (auto& request : list)
      open.push_back(std::move(request));
  };
  http_gateway gateway{"127.0.0.1:0", options, node.interfaces()};
  REQUIRE_FALSE(gateway.start());
  std::atomic<bool> done{false};
  std::vector<std::thread> answerers;
  answerers.reserve(3);
  for (int i = 0; i < 3; ++i)
    answerers.emplace_back([&] {
      while (!done) {
        std::vector<client_reply> replies;
        {
          std::lock_guard lock{mutex};
          for (auto n = open.size() / 2 + open.size() % 2; n > 0; --n) {
            // The value is the index that its sender wants to see.
            replies.push_back(
                served_gateway::index_for(open.back(), std::stoull(std::string{open.back().body.view()})));
            open.pop_back();
          }
        }
        if (replies.empty())
          std::this_thread::yield();
        else
          gateway.answer(std::move(replies));
      }
    });
  std::atomic<int> wrong{0};
  std::vector<std::thread> clients;
  for (std::uint64_t c = 0; c < 8; ++c)
    clients.emplace_back([&, c] {
      page_client client{gateway.port()};
      for (std::uint64_t round = 0; round < 50; ++round) {
        std::string text;
        const auto number = [&](std::uint64_t i) { return c * 1'000'000 + round * 1000 + i; };
        for (std::uint64_t i = 0; i < 10; ++i)
          text += page_client::post_text("/append_log",
                                         R"({"key":"k","value":)" + std::to_string(number(i)) + "}");
        client.send(text);
        for (std::uint64_t i = 0; i < 10; ++i) {
          const auto reply = client.receive();
          if (!reply || !says(*reply, "\"index\":" + std::to_string(number(i)) + ","))
            ++wrong;
        }
      }
    });
  for (auto& thread : clients)
    thread.join();
  done = true;
  for (auto& thread : answerers)
    thread.join();
  CHECK(wrong == 0);
}

}  // namespace http_limits_test
