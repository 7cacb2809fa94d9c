// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/http_client.hpp"
#include "tests/harness/process/plain_socket.hpp"
#include "tests/runtime/edges/grpc/grpc_test_server.hpp"

namespace json_gateway_test {

using namespace quorate;
using namespace std::chrono_literals;
using grpc_fixture::test_server;

namespace {

std::string post_of(const std::string& target, const std::string& body, const std::string& fields = {}) {
  return "POST " + target + " HTTP/1.1\r\nHost: x\r\n" + fields +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

std::string summary_of(const std::optional<testing::http_reply>& reply) {
  return reply ? std::to_string(reply->status) + " " + reply->body : "no response";
}

/// Reads until the bytes so far contain `wanted`, and returns them.
std::string read_until(test_server& s, testing::plain_socket& socket, const std::string& wanted) {
  std::string bytes;
  s.wait_until([&] { return bytes.append(socket.receive(2ms)).find(wanted) != std::string::npos; });
  return bytes;
}

}  // namespace

TEST_CASE("json gateway: requests are converted, and errors leave the connection usable") {
  test_server s;
  testing::http_client http{s.server.port(), 90s};
  const auto echo = [&](const std::string& body) { return summary_of(http.post("/echo", body)); };
  CHECK(echo(R"( {"key":"YQ==","lease":7,"prevKv":true,"ignore_value":false,"unknown":{"a":"}"}})") ==
        R"(200 {"key":"YQ==","lease":"7","prev_kv":true})");
  CHECK(echo("") == "200 {}");
  CHECK(echo(R"({"lease":"-1"})"
             "\r\n") == R"(200 {"lease":"-1"})");
  for (const auto* body : {"[]", "null", "{} {}", "{} x", R"({"lease":1,})", R"({"key":)", R"({"key":"!"})",
                           R"({"lease":"x"})", "{\"key\":\"\xff\"}"})
    CHECK_MESSAGE(echo(body).starts_with(R"(400 {"error":")"), body);
  CHECK(echo(R"({"key":")" + std::string(4 << 20, 'A') + "\"}").starts_with("429 "));
  std::string deep;
  for (int i = 0; i < 20'000; ++i)
    deep += R"({"a":)";
  CHECK(echo(deep + "1" + std::string(20'000, '}')).starts_with("400 "));
  CHECK(summary_of(http.raw(post_of("/echo", "{}", "Grpc-Metadata-Fail: a \"key\"\r\n"))) ==
        R"(404 {"error":"a \"key\"","code":5,"message":"a \"key\""})");
  CHECK(summary_of(http.raw(post_of("/echo", "{}", "Fail: not metadata\r\n"))) == "200 {}");
  CHECK(summary_of(http.raw(post_of("/echo", "{}", "Sec-Fetch-Site: cross-site\r\n"))).starts_with("403 "));
  CHECK(summary_of(http.get("/echo")).starts_with("405 "));
  CHECK(summary_of(http.post("/Echo", "")).starts_with("415 "));
  CHECK(summary_of(http.post("/query/", "")).starts_with("405 "));
  CHECK(summary_of(http.get("/nothing")).starts_with("404 "));
  CHECK(summary_of(http.get("/query/below?a=b")) == "200 a=b");
  CHECK(summary_of(http.get("http://x/query/?proxy")) == "200 proxy");
  CHECK(summary_of(http.raw("not HTTP\r\n\r\n")).starts_with("400 "));
}

TEST_CASE("json gateway: pipelined requests are answered in order") {
  test_server s;
  testing::plain_socket socket{s.server.port()};
  socket.send(post_of("/hold", "{}") + "HEAD /query/?abc HTTP/1.1\r\nHost: x\r\n\r\n" +
              post_of("/echo", R"({"lease":2})", "Connection: close\r\n"));
  s.wait_until([&] { return s.held == 1; });
  s.release([](grpc_call& call) { call.reply("\x18\x01"); });
  const auto bytes = socket.receive(90s);
  const auto head = bytes.find("Content-Length: 3\r\n\r\nHTTP/1.1 200");
  CHECK(bytes.find(R"({"lease":"1"})") < head);
  CHECK(head != std::string::npos);
  CHECK(bytes.ends_with(R"({"lease":"2"})"));
}

TEST_CASE("json gateway: a stream answers while its request goes on, one chunk for each message") {
  test_server s;
  testing::plain_socket socket{s.server.port()};
  socket.send("POST /chat HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n");
  read_until(s, socket, "100 Continue\r\n\r\n");
  socket.send("f\r\n{\"lease\":1}{\"le\r\n");
  read_until(s, socket, "\r\n\r\n19\r\n{\"result\":{\"lease\":\"1\"}}\n\r\n");
  socket.send("7\r\nase\":2}\r\n");
  read_until(s, socket, "19\r\n{\"result\":{\"lease\":\"2\"}}\n\r\n");
  SUBCASE("the end of the request ends it") {
    socket.send("0\r\n\r\n");
    CHECK(read_until(s, socket, "0\r\n\r\n") == "0\r\n\r\n");
    CHECK(s.cancelled == 0);
  }
  SUBCASE("a malformed message ends it with an error") {
    socket.send("1\r\nx\r\n");
    CHECK(read_until(s, socket, "}}\n\r\n0\r\n\r\n").find(R"({"error":{"grpc_code":3,)") !=
          std::string::npos);
  }
  SUBCASE("a client that leaves cancels it") {
    { const auto closed = std::move(socket); }
    s.wait_until([&] { return s.cancelled == 1; });
  }
}

TEST_CASE("json gateway: a paused stream resumes") {
  test_server s;
  testing::plain_socket socket{s.server.port()};
  socket.send("POST /stall HTTP/1.1\r\nHost: x\r\nContent-Length: 13\r\n\r\n{}");
  s.wait_until([&] { return s.held == 1; });
  socket.send(R"({"lease":3})");
  s.wait_until([&] { return s.server.stats().received_bytes == 66; });
  s.release([](grpc_call& call) { call.resume_input(); });
  read_until(s, socket, "{\"result\":{}}\n\r\n19\r\n{\"result\":{\"lease\":\"3\"}}\n\r\n0\r\n\r\n");
}

TEST_CASE("json gateway: a message in pieces is converted as a whole, up to a limit") {
  test_server s{{.json_response_bytes_max = 4}};
  const auto answer = [&](std::string_view message, const std::string& target = "/hold") {
    auto reply = std::async(std::launch::async, [&] {
      return testing::http_client{s.server.port(), 90s}.post(target, "");
    });
    s.wait_until([&] { return s.held.exchange(0) == 1; });
    s.release([message](grpc_call& call) {
      call.begin_message(message.size());
      call.send_piece(message.substr(0, 1));
      call.send_piece(message.substr(1));
      call.finish();
    });
    return summary_of(reply.get());
  };
  CHECK(answer("\x18\x05\x20\x01") == R"(200 {"lease":"5","prev_kv":true})");
  CHECK(answer("\x18\x05\x20\x01\x28\x01").starts_with("429 "));
  CHECK(
      answer("\x18\x05\x20\x01\x28\x01", "/write").starts_with(R"(500 {"error":"the request was executed)"));
}

TEST_CASE("json gateway: large and small messages keep their order, and an error comes last") {
  test_server s;
  std::string body;
  std::vector<std::string> lines;
  for (std::size_t i = 1; i <= 12; ++i) {
    const auto message = R"({"key":")" + std::string(i % 3 == 0 ? 40'000 : 4, 'A') + R"(","lease":")" +
                         std::to_string(i) + "\"}";
    body += message;
    lines.push_back(R"({"result":)" + message + "}\n");
  }
  lines.emplace_back(R"({"error":{"grpc_code":3,)");
  testing::plain_socket socket{s.server.port()};
  socket.send(post_of("/chat", body + "x"));
  const auto bytes = read_until(s, socket, "\r\n0\r\n\r\n");
  std::size_t position = 0;
  for (const auto& line : lines)
    position = bytes.find(line, position);
  CHECK(position != std::string::npos);
}

TEST_CASE("json gateway: large messages are converted after the turn in which they are ready") {
  test_server s;
  const auto json = R"({"key":")" + std::string(40'000, 'A') + "\"}";
  auto reply = std::async(std::launch::async, [&] {
    return testing::http_client{s.server.port(), 90s}.post("/hold", json);
  });
  s.wait_until([&] { return s.held == 1; });
  etcd::pb::PutRequest response;
  response.set_key(std::string(30'000, '\0'));
  std::size_t queued = 0;
  s.release([&](grpc_call& call) {
    call.reply(response.SerializeAsString());
    queued = call.unsent_bytes();
  });
  CHECK(queued == response.ByteSizeLong());
  CHECK((summary_of(reply.get()) == "200 " + json));
}

}  // namespace json_gateway_test
