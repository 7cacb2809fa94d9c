// SPDX-License-Identifier: BSD-3-Clause
#include "actors/prng.hpp"
#include "runtime/ports/http/http_date.hpp"
#include "tests/runtime/edges/http/served_gateway.hpp"

#include <map>

using namespace quorate;
using namespace std::chrono_literals;

namespace http_gateway_test {

TEST_CASE("a connection serves one request after the other") {
  served_gateway node;
  auto client = node.client();
  for (std::uint64_t i = 0; i < 100; ++i) {
    const auto reply = client.post("/append_log?timeout_ms=70", append_text);
    REQUIRE(reply);
    CHECK(reply->status == 200);
    CHECK(reply->body == success(i));
    CHECK(reply->header.find("Content-Type: application/json\r\n") != std::string::npos);
    CHECK(reply->header.find("Connection:") == std::string::npos);
  }
  const auto page = client.get("/log?from=0");
  REQUIRE(page);
  CHECK(page->body == R"({"entries":[],"first":0,"next":0,"end":100})");
  const auto requests = node.await(101);
  CHECK(requests[0].key == "k");
  CHECK(requests[0].body.view() == "1.0");
  CHECK(requests[0].timeout == 70ms);
  CHECK(requests[100].kind == request_kind::read);
  CHECK(node.gateway().figures().requests == 101);
}

TEST_CASE("health and cluster are answered without the backend's queue") {
  served_gateway node;
  auto client = node.client();
  CHECK(client.get("/healthz")->body == R"({"status":"ok"})");
  CHECK(client.get("/cluster")->body == R"({"name":"demo"})");
  node.set_health({false, "Only 1 of 3 members can be reached."});
  const auto ill = client.get("/healthz");
  CHECK(ill->status == 503);
  CHECK(says(*ill, "Only 1 of 3 members"));
  CHECK(ill->header.find("Retry-After: 1\r\n") != std::string::npos);
  CHECK(node.batches().empty());
}

TEST_CASE("a client that has closed its side is not read again while it waits for its answer") {
  struct counted final : byte_stream {
    counted(int socket, std::atomic<int>& count) : below(socket), reads(count) {}
    transfer read(char* to, std::size_t size) override {
      ++reads;
      return below.read(to, size);
    }
    transfer write(std::span<const iovec> pieces) override { return below.write(pieces); }
    bool finish() override { return below.finish(); }
    void abort() override { below.abort(); }
    plain_stream below;
    std::atomic<int>& reads;
  };
  std::atomic<int> reads = 0;
  http_options options;
  options.streams = [&](int socket, stream_side) { return std::make_unique<counted>(socket, reads); };
  served_gateway node{options, false};
  auto client = node.client();
  REQUIRE(client.send(page_client::post_text("/append_log", append_text)));
  client.finish_sending();
  const auto requests = node.await(1);
  std::this_thread::sleep_for(std::chrono::milliseconds{50});
  node.gateway().answer({served_gateway::index_for(requests[0], 0)});
  CHECK(client.receive()->body == success(0));
  CHECK(reads < 10);
}

TEST_CASE("a connection that is lost while it sends is not read any more") {
  // Its third write fails, in a turn in which the socket is readable, too.
  struct failing final : byte_stream {
    failing(int own, std::atomic<int>& count) : socket(own), late_reads(count) {}
    transfer read(char* to, std::size_t size) override {
      late_reads += writes > 2 ? 1 : 0;
      return writes > 0 ? transfer{transfer::outcome::would_block} : plain_stream{socket}.read(to, size);
    }
    transfer write(std::span<const iovec>) override {
      if (writes == 0)
        ::shutdown(socket, SHUT_RD);  // readable from now on
      return {++writes > 2 ? transfer::outcome::failed : transfer::outcome::would_block};
    }
    bool finish() override { return false; }
    void abort() override {}
    int socket;
    int writes = 0;
    std::atomic<int>& late_reads;
  };
  std::atomic<int> late_reads = 0;
  {
    http_options options;
    options.streams = [&](int socket, stream_side) { return std::make_unique<failing>(socket, late_reads); };
    served_gateway node{options};
    CHECK(!node.client().get("/healthz"));
  }
  CHECK(late_reads == 0);
}

TEST_CASE("pipelined requests are answered in their order, whatever the backend's") {
  served_gateway node{{}, false};
  auto client = node.client();
  std::string text;
  for (int i = 0; i < 20; ++i)
    text += page_client::post_text("/append_log", append_text);
  text += "GET /healthz HTTP/1.1\r\nHost: n\r\n\r\nGET /nowhere HTTP/1.1\r\nHost: n\r\n\r\n";
  REQUIRE(client.send(text));
  const auto requests = node.await(20);
  prng random{5};
  std::vector<std::size_t> order(20);
  for (std::size_t i = 0; i < order.size(); ++i)
    order[i] = i;
  for (std::size_t i = order.size(); i > 1; --i)
    std::swap(order[i - 1], order[random.below(i)]);
  for (const auto i : order)
    node.gateway().answer({served_gateway::index_for(requests[i], i)});
  for (std::uint64_t i = 0; i < 20; ++i)
    CHECK(client.receive()->body == success(i));
  CHECK(client.receive()->status == 200);
  CHECK(client.receive()->status == 404);
}

TEST_CASE("requests that come together are submitted together") {
  served_gateway node;
  auto client = node.client();
  std::string text;
  for (int i = 0; i < 50; ++i)
    text += page_client::post_text("/append_log", append_text);
  REQUIRE(client.send(text));
  for (std::uint64_t i = 0; i < 50; ++i)
    CHECK(client.receive()->body == success(i));
  CHECK(node.batches().size() < 25);
}

TEST_CASE("a connection has a bounded number of requests in flight, and reading pauses beyond") {
  http_options options;
  options.pipeline_max = 4;
  served_gateway node{options, false};
  auto client = node.client();
  std::string text;
  for (int i = 0; i < 50; ++i)
    text += page_client::post_text("/append_log", append_text);
  REQUIRE(client.send(text));
  std::size_t answered = 0;
  while (answered < 50) {
    const auto requests = node.await(std::min<std::size_t>(answered + 4, 50));
    REQUIRE(requests.size() <= answered + 4);
    CHECK(node.gateway().figures().in_flight <= 4);
    for (; answered < requests.size(); ++answered)
      node.gateway().answer({served_gateway::index_for(requests[answered], answered)});
  }
  for (std::uint64_t i = 0; i < 50; ++i)
    CHECK(client.receive()->body == success(i));
}

TEST_CASE("a request may come byte by byte, and end in chunks") {
  served_gateway node;
  auto client = node.client();
  for (const auto c : page_client::post_text("/append_log", append_text))
    REQUIRE(client.send({&c, 1}));
  CHECK(client.receive()->body == success(0));
  const std::string chunked = "\r\nPOST /append_log HTTP/1.1\r\nHost: n\r\nTransfer-Encoding: chunked\r\n\r\n"
                              "8;x=y\r\n{\"key\":\"\r\nf\r\nk\",\"value\":1.0}\r\n0\r\nTrailer: t\r\n\r\n";
  REQUIRE(client.send(chunked + chunked));
  CHECK(client.receive()->body == success(1));
  CHECK(client.receive()->body == success(2));
  for (const auto c : chunked)
    REQUIRE(client.send({&c, 1}));
  CHECK(client.receive()->body == success(3));
  for (const auto& request : node.await(4))
    CHECK(request.body.view() == "1.0");
}

TEST_CASE("a client that waits for a word to continue gets one, in its turn") {
  served_gateway node{{}, false};
  auto client = node.client();
  REQUIRE(client.send(page_client::post_text("/append_log", append_text) +
                      "POST /append_log HTTP/1.1\r\nHost: n\r\nContent-Length: " +
                      std::to_string(append_text.size()) + "\r\nExpect: 100-Continue\r\n\r\n"));
  CHECK(client.stays_silent(100ms));
  node.gateway().answer({served_gateway::index_for(node.await(1)[0], 0)});
  CHECK(client.receive()->status == 200);
  CHECK(client.receive()->status == 100);
  REQUIRE(client.send(append_text));
  node.gateway().answer({served_gateway::index_for(node.await(2)[1], 1)});
  CHECK(client.receive()->body == success(1));

  auto large = node.client();
  REQUIRE(large.send(
      "POST /append_log HTTP/1.1\r\nHost: n\r\nContent-Length: 6000000\r\nExpect: 100-continue\r\n\r\n"));
  CHECK(large.receive()->status == 413);
  CHECK(large.sees_end());
  auto odd = node.client();
  REQUIRE(odd.send("POST /append_log HTTP/1.1\r\nHost: n\r\nContent-Length: 6\r\nExpect: 200-ok\r\n\r\n"));
  const auto refused = odd.receive();
  CHECK(refused->status == 417);
  CHECK(says(*refused, "expectation_failed"));
}

TEST_CASE("HEAD is answered as GET is, without the body, and OPTIONS with what is allowed") {
  served_gateway node;
  auto client = node.client();
  for (const std::string target : {"/healthz", "/cluster", "/log?limit=1"}) {
    CAPTURE(target);
    const auto whole = client.get(target);
    REQUIRE(client.send("HEAD " + target + " HTTP/1.1\r\nHost: n\r\n\r\n"));
    const auto head = client.receive(true);
    REQUIRE(head);
    CHECK(head->status == 200);
    CHECK(head->header.find("Content-Length: " + std::to_string(whole->body.size()) + "\r\n") !=
          std::string::npos);
  }
  for (const auto& [path, allow] :
       std::map<std::string, std::string>{{"/append_log", "POST, OPTIONS"},
                                          {"/log?limit=1", "GET, HEAD, OPTIONS"},
                                          {"/balancer", "PUT, OPTIONS"},
                                          {"*", "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"},
                                          {"http://n:1", "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"}}) {
    const auto target = path;
    CAPTURE(target);
    REQUIRE(client.send("OPTIONS " + target + " HTTP/1.1\r\nHost: n\r\n\r\n"));
    const auto options = client.receive();
    REQUIRE(options);
    CHECK(options->status == 200);
    CHECK(options->body.empty());
    CHECK(options->header.find("Allow: " + allow + "\r\n") != std::string::npos);
    CHECK(options->header.find("Content-Length: 0\r\n") != std::string::npos);
  }
  // The connection has not lost count of what has a body.
  REQUIRE(client.send("HEAD /append_log HTTP/1.1\r\nHost: n\r\n\r\n"));
  CHECK(client.receive(true)->status == 405);
  CHECK(client.get("/healthz")->status == 200);
  // Nor does a request that is refused before it was understood get one.
  REQUIRE(client.send("HEAD /healthz HTTP/1.1\r\nHost: a b\r\n\r\n"));
  CHECK(client.receive(true)->status == 400);
  CHECK(client.sees_end());
}

TEST_CASE("every answer says when it was made") {
  served_gateway node;
  auto client = node.client();
  for (const std::string request : {"GET /healthz", "GET /nowhere", "OPTIONS *", "BREW /log", "GET /log"}) {
    CAPTURE(request);
    REQUIRE(client.send(request + " HTTP/1.1\r\nHost: n\r\n\r\n"));
    const auto before = std::time(nullptr);
    const auto reply = client.receive();
    REQUIRE(reply);
    const auto at = reply->header.find("\r\nDate: ");
    REQUIRE(at != std::string::npos);
    const auto date = reply->header.substr(at + 8, reply->header.find("\r\n", at + 2) - at - 8);
    auto close = false;
    for (auto second = before - 3; second <= before + 3; ++second)
      close = close || date == imf_fixdate(second);
    CHECK_MESSAGE(close, date);
  }
  // It is looked at again and again.
  const auto first = client.get("/healthz")->header;
  std::this_thread::sleep_for(1400ms);
  CHECK(client.get("/healthz")->header != first);
}

TEST_CASE("a connection is closed where the client says so, and kept for an old client that asks for it") {
  served_gateway node;
  auto closing = node.client();
  REQUIRE(closing.send("GET /healthz HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n"));
  CHECK(closing.receive()->header.find("Connection: close\r\n") != std::string::npos);
  CHECK(closing.sees_end());
  auto old = node.client();
  REQUIRE(old.send("GET /healthz HTTP/1.0\r\n\r\n"));
  CHECK(old.receive()->status == 200);
  CHECK(old.sees_end());
  auto kept = node.client();
  REQUIRE(kept.send("GET /healthz HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"));
  CHECK(kept.receive()->header.find("Connection: keep-alive\r\n") != std::string::npos);
  CHECK(kept.get("/healthz")->status == 200);
}

TEST_CASE("a client that has closed its sending side still gets its answers") {
  served_gateway node{{}, false};
  auto client = node.client();
  REQUIRE(client.send(page_client::post_text("/append_log", append_text)));
  client.finish_sending();
  const auto requests = node.await(1);
  CHECK(client.stays_silent(50ms));
  node.gateway().answer({served_gateway::index_for(requests[0], 7)});
  CHECK(client.receive()->body == success(7));
  CHECK(client.sees_end());
}

}  // namespace http_gateway_test
