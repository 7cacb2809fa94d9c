// SPDX-License-Identifier: BSD-3-Clause
// GET /log/watch over a real socket, with a feed that the test plays.
#include "runtime/ports/http/event_stream.hpp"

#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/machines/append_log.hpp"
#include "tests/harness/workloads/direct_state.hpp"
#include "tests/runtime/edges/http/idle_backend.hpp"
#include "tests/runtime/edges/http/served_gateway.hpp"

#include <array>
#include <map>
#include <thread>

using namespace quorate;
using namespace std::chrono_literals;

namespace event_streams_test {

namespace {

/// A gateway whose backend keeps what subscribers ask for.
class watched_gateway : private idle_backend {
public:
  explicit watched_gateway(const http_options& options = {})
      : gateway_("127.0.0.1:0", with_pages(options), interfaces()) {
    REQUIRE(!gateway_.start());
  }
  ~watched_gateway() override { gateway_.stop(); }

  [[nodiscard]] page_client client() const { return page_client{gateway_.port(), 0}; }
  http_gateway& gateway() { return gateway_; }

  std::vector<feed_subscribe> await(std::size_t count) {
    for (int i = 0; i < 2'000; ++i, std::this_thread::sleep_for(5ms)) {
      const std::lock_guard lock{mutex_};
      if (asked_.size() >= count)
        return asked_;
    }
    FAIL("nobody subscribes");
    return {};
  }
  [[nodiscard]] std::size_t credits(token id) {
    const std::lock_guard lock{mutex_};
    return credits_[id];
  }
  bool await_end(token id) {
    for (int i = 0; i < 2'000; ++i, std::this_thread::sleep_for(5ms)) {
      const std::lock_guard lock{mutex_};
      if (ended_.contains(id))
        return true;
    }
    return false;
  }

private:
  static http_options with_pages(http_options options) {
    options.pages = http_pages();
    options.drain_timeout = 300ms;
    return options;
  }
  void subscribe(feed_subscribe s) override {
    const std::lock_guard lock{mutex_};
    asked_.push_back(std::move(s));
  }
  void credit(feed_credit c) override {
    const std::lock_guard lock{mutex_};
    credits_[c.id] += c.bytes;
    if (c.stop)
      ended_[c.id] = true;
  }

  std::mutex mutex_;
  std::vector<feed_subscribe> asked_;
  std::map<token, std::size_t> credits_;
  std::map<token, bool> ended_;
  http_gateway gateway_;
};

/// Rows as the append log writes them: two entries in each, the second longer by so much.
std::vector<feed_row> rows(std::uint64_t batches, std::size_t longer = 0) {
  memory_store store;
  append_log log;
  for (std::uint64_t b = 0; b < batches; ++b) {
    const std::array<direct_command, 2> commands{
        {{"even", "{\n \"n\": " + std::to_string(2 * b) + "}"},
         {"odd", std::to_string(2 * b + 1) + std::string(longer, ' ')}}};
    CHECK(apply_directly(log, store, log_index{b}, commands).size() == 2);
  }
  std::vector<feed_row> out;
  store.scan("e", "f", [&](std::string_view key, std::string_view value) {
    out.push_back({std::string{key.substr(1)}, payload{std::string{value}}});
    return true;
  });
  return out;
}

}  // namespace

TEST_CASE("an event has an id, and a line of data for each of its lines") {
  std::string out;
  append_event(out, "7", "{\r\n \"a\": 1}");
  CHECK(out == "id: 7\ndata: {\ndata:  \"a\": 1}\n\n");
  // An empty id would make a browser forget where it is.
  out.clear();
  append_event(out, "", "x");
  CHECK(out == "data: x\n\n");
}

TEST_CASE("a client is sent the log as events, as it comes, from where it wants and with its key only") {
  watched_gateway g;
  auto client = g.client();
  client.send("GET /log/watch?from=1&key=odd HTTP/1.1\r\nHost: x\r\n\r\n");
  const auto asked = g.await(1).at(0);
  CHECK(asked.from == 1);
  CHECK(asked.credits == event_stream::credits_max);
  g.gateway().feed({{asked.id, rows(2), errc::ok, {}}});
  const auto seen = client.read_until("id: 3\ndata: {\"index\":3,\"key\":\"odd\",\"value\":3}\n\n");
  CHECK(seen.find("Content-Type: text/event-stream") != std::string::npos);
  CHECK(seen.find("id: 1\n") != std::string::npos);
  CHECK(seen.find("\"even\"") == std::string::npos);
  // What was taken is given back, and the end of the connection is the end of the stream.
  client.disconnect();
  CHECK(g.await_end(asked.id));
  CHECK(g.credits(asked.id) > 0);
}

TEST_CASE("a stream goes on where its client wants no other answer, and nothing is answered behind it") {
  watched_gateway g;
  auto client = g.client();
  client.send("GET /log/watch HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
              "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
  const auto asked = g.await(1).at(0);
  const auto all = rows(2);
  REQUIRE(all.size() == 2);
  for (std::size_t i = 0; i < 2; ++i) {
    // It has taken everything, and waits.
    g.gateway().feed({{asked.id, {all[i]}, errc::ok, {}}});
    client.read_until("id: " + std::to_string(2 * i + 1) + "\n");
    std::this_thread::sleep_for(20ms);
  }
  client.disconnect();
  CHECK(g.await_end(asked.id));
}

TEST_CASE("a client that takes nothing for a while keeps its stream") {
  http_options options;
  options.write_timeout = 50ms;
  options.unread_timeout = 50ms;
  watched_gateway g{options};
  auto client = g.client();
  client.send("GET /log/watch HTTP/1.1\r\nHost: x\r\n\r\n");
  const auto asked = g.await(1).at(0);
  // More than the sockets' buffers hold.
  g.gateway().feed({{asked.id, rows(3, 5u << 20), errc::ok, {}}});
  std::this_thread::sleep_for(1'500ms);
  CHECK(client.read_until("id: 5\n").size() > 10u << 20);
}

TEST_CASE("a client that comes back says which event it has had last") {
  watched_gateway g;
  auto client = g.client();
  client.send("GET /log/watch?from=1 HTTP/1.1\r\nHost: x\r\nLast-Event-ID: 41\r\n\r\n");
  CHECK(g.await(1).at(0).from == 42);
  auto wrong = g.client();
  wrong.send("GET /log/watch HTTP/1.1\r\nHost: x\r\nLast-Event-ID: x41\r\n\r\n");
  CHECK(wrong.read_until("not a valid log index").find("400 Bad Request") != std::string::npos);
}

TEST_CASE("where there cannot be a stream, the answer says why; where one ends, its last event does") {
  http_options options;
  options.streams_max = 1;
  watched_gateway g{options};
  auto client = g.client();
  client.send("GET /log/watch HTTP/1.1\r\nHost: x\r\n\r\n");
  const auto asked = g.await(1).at(0);
  auto second = g.client();
  second.send("GET /log/watch HTTP/1.1\r\nHost: x\r\n\r\n");
  CHECK(second.read_until("streams_max (1)").find("503") != std::string::npos);
  g.gateway().feed({{asked.id, {}, errc::ok, {}}});
  client.read_until("\r\n\r\n");
  g.gateway().feed({{asked.id, {}, errc::state_differs, payload{"why it ends"}}});
  const auto end = client.read_until("0\r\n\r\n");
  CHECK(end.find("event: error") != std::string::npos);
  CHECK(end.find("why it ends") != std::string::npos);
  REQUIRE(g.await_end(asked.id));
  auto third = g.client();
  third.send("GET /log/watch HTTP/1.1\r\nHost: x\r\n\r\n");
  const auto refused = g.await(2).at(1);
  g.gateway().feed({{refused.id, {}, errc::not_founded, payload{"no cluster yet"}}});
  CHECK(third.read_until("no cluster yet").find("HTTP/1.1 503") != std::string::npos);
}

}  // namespace event_streams_test
