// SPDX-License-Identifier: BSD-3-Clause
// Who may use a gRPC server's connections, memory and time, and who waits for them.
#include "runtime/etcd/grpc/grpc_framing.hpp"
#include "tests/harness/process/plain_socket.hpp"
#include "tests/runtime/edges/grpc/grpc_test_server.hpp"

#include <list>

namespace grpc_admission_test {

using namespace quorate;
using namespace std::chrono_literals;
using namespace std::string_literals;
using grpc_fixture::outcome;
using grpc_fixture::test_server;

namespace {

constexpr auto by_user = test_server::gate::by_user;

void ignore_message(std::string_view) {}
void ignore_result(const testing::grpc_result&) {}

std::string frame_of(char type, char flags, char stream, const std::string& payload) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} + payload;
}

/// The preface, and a window of 0 for every stream.
std::string http2_start() {
  return std::string{http2_preface} + frame_of(4, 0, 0, "\0\4\0\0\0\0"s);
}

/// `flags` 4 ends the header.
std::string http2_call(char stream, const std::string& path, char flags = 4) {
  return frame_of(1, flags, stream,
                  "\x83\x86\4"s + static_cast<char>(path.size()) + path + "\x0f\x10\x10" +
                      "application/grpc");
}

/// Counts the calls that succeed with a response of this size.
testing::grpc_client::done_handler count_into(std::size_t& count, std::size_t size) {
  return [&count, size](const testing::grpc_result& result) {
    count += result.code == grpc_code::ok && result.response.size() == size ? 1 : 0;
  };
}

}  // namespace

TEST_CASE("grpc admission: a body waits for the gate, and never reaches the service of a refused call") {
  test_server s{{}, by_user};
  const auto connection = s.connect({{"user", "later"}});
  const std::string message(1'000'000, 'm');
  std::optional<outcome> end;
  s.client.call(connection, "/Echo", message, test_server::into(end));
  s.run_until([&] { return s.server.stats().input_bytes >= 200'000; });
  CHECK(s.server.stats().received_bytes < 300'000);
  SUBCASE("admitted") {
    s.release([](grpc_call& call) { call.admit({.user = "alice"}); });
    s.run_until([&] { return end.has_value(); });
    CHECK((end->response == message));
  }
  SUBCASE("admitted with a smaller limit") {
    s.release([](grpc_call& call) { call.admit({.trusted = false, .message_bytes_max = 100}); });
    s.run_until([&] { return end.has_value(); });
    CHECK(end->code == grpc_code::resource_exhausted);
  }
  SUBCASE("refused") {
    s.release([](grpc_call& call) { call.finish(grpc_code::unauthenticated); });
    s.run_until([&] { return end.has_value(); });
    CHECK(end->code == grpc_code::unauthenticated);
  }
  s.run_until([&] { return s.server.stats().input_bytes == 0; });
}

TEST_CASE("grpc admission: anonymous connections give way, and a user's do not") {
  grpc_options options;
  SUBCASE("at the limit of connections") {
    options.connections_max = 8;
  }
  SUBCASE("at their memory budget") {
    options.anonymous_bytes_max = 100'000;
  }
  test_server s{options, by_user};
  std::optional<outcome> stream_end;
  const auto early = s.connect({{"user", "alice"}});
  s.client.open(early, "/Chat", ignore_message, test_server::into(stream_end));
  CHECK(s.call(early, "/Echo", "a").response == "a");
  std::list<testing::plain_socket> crowd;
  for (int i = 0; i < 40; ++i)
    crowd.emplace_back(s.server.port()).send("POST /chat HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n");
  CHECK(s.call(s.connect({{"user", "bob"}}), "/Echo", "b").response == "b");
  CHECK(crowd.front().closed_within(90s));
  s.run_until([&] { return s.server.stats().connections <= 20; });
  CHECK_FALSE(stream_end);
}

TEST_CASE("grpc admission: an anonymous connection that goes on holding much is closed") {
  test_server s{{.body_timeout = 500ms}, by_user};
  const auto connection = s.connect();
  for (int i = 0; i < 40; ++i)
    s.client.send(s.client.open(connection, "/Stall", ignore_message, ignore_result),
                  std::string(200'000, 'p'));
  s.run_until([&] { return s.client.in_flight() == 0; });
  CHECK(s.held > 0);
  s.run_until([&] { return s.server.stats().input_bytes == 0; });
}

TEST_CASE("grpc admission: unfinished requests time out, also when they trickle") {
  test_server s{{.header_timeout = 200ms, .body_timeout = 200ms}};
  std::optional<outcome> idle_end;
  std::string echoed;
  const auto idle = s.client.open(
      s.connect(), "/Chat", [&](std::string_view got) { echoed = got; }, test_server::into(idle_end));
  std::optional<outcome> end;
  s.client.send(s.client.open(s.connect(), "/Echo", ignore_message, test_server::into(end)), "no half-close");
  s.run_until([&] { return end.has_value(); });
  CHECK(end->code == grpc_code::deadline_exceeded);

  const auto length = "HTTP/1.1\r\nHost: x\r\nContent-Length: 999999\r\n\r\n{"s;
  for (const auto& beginning : {"POST /echo " + length, "POST /chat " + length, "POST /unknown " + length}) {
    testing::plain_socket socket{s.server.port()};
    socket.send(beginning);
    s.wait_until([&] { return !socket.send(" ") || socket.closed_within(10ms); });
  }
  testing::plain_socket socket{s.server.port()};
  socket.send(http2_start() + http2_call(1, "/Echo", 0));
  CHECK(socket.closed_within(90s));

  s.client.send(idle, "still open");
  s.run_until([&] { return !echoed.empty() || idle_end; });
  CHECK_FALSE(idle_end);
}

TEST_CASE("grpc admission: pings do not keep an anonymous connection open, and a user's may idle") {
  test_server s{{.idle_timeout = 500ms}, by_user};
  std::optional<outcome> end;
  const auto connection = s.connect({{"user", "alice"}});
  s.client.open(connection, "/Chat", ignore_message, test_server::into(end));
  CHECK(s.call(connection, "/Echo", "a").response == "a");
  testing::plain_socket socket{s.server.port()};
  socket.send(http2_start() + http2_call(1, "/Chat"));
  s.wait_until([&] { return !socket.send(frame_of(6, 0, 0, "12345678")) || socket.closed_within(10ms); });
  CHECK(s.call(connection, "/Echo", "b").response == "b");
  CHECK_FALSE(end);
}

TEST_CASE("grpc admission: one user cannot take all connections or calls") {
  test_server s{{.connections_max = 16, .calls_max = 64}, by_user};
  std::size_t served = 0;
  SUBCASE("connections") {
    for (int i = 0; i < 16; ++i)
      served += s.call(s.connect({{"user", "greedy"}}), "/Echo", "").code == grpc_code::ok ? 1 : 0;
    CHECK(served == 14);
  }
  SUBCASE("calls") {
    const auto connection = s.connect({{"user", "greedy"}});
    for (int i = 0; i < 64; ++i)
      s.client.call(connection, i < 32 ? "/Hold" : "/Hold?anonymous", "", ignore_result);
    s.run_until([&] { return s.held == s.client.in_flight(); });
    CHECK(s.held == 56);
  }
  CHECK(s.call(s.connect({{"user", "modest"}}), "/Echo", "m").response == "m");
}

TEST_CASE("grpc admission: large requests beyond the budget wait for their turn") {
  test_server s{{.connection_input_bytes_max = 12 << 20}};
  const auto connection = s.connect();
  const std::string message(400'000, 'm');
  constexpr std::size_t calls = 120;
  std::size_t succeeded = 0;
  for (std::size_t i = 0; i < calls; ++i)
    s.client.call(connection, "/Write", message, count_into(succeeded, 0));
  std::size_t most_at_once = 0;
  s.run_until([&] {
    std::size_t at_once = 0;
    s.release([&](grpc_call& call) {
      ++at_once;
      call.reply("");
    });
    most_at_once = std::max(most_at_once, at_once);
    return s.client.in_flight() == 0;
  });
  CHECK(succeeded == calls);
  CHECK(most_at_once * message.size() <= 6 << 20);
}

TEST_CASE("grpc admission: large responses wait for room, in order") {
  test_server s{{.connection_output_bytes_max = 1 << 20, .output_bytes_max = 2 << 20}};
  std::vector<std::size_t> order;
  std::size_t succeeded = 0;
  const auto first = s.connect();
  for (std::size_t i = 0; i < 8; ++i)
    s.client.call(first, "/Room", "600000", [&order, i](const testing::grpc_result&) { order.push_back(i); });
  for (int i = 0; i < 20; ++i)
    s.client.call(s.connect(), "/Room", "600000", count_into(succeeded, 600'000));
  s.run_until([&] { return s.client.in_flight() == 0; });
  CHECK(std::ranges::is_sorted(order));
  CHECK(succeeded == 20);
  CHECK(s.server.stats().refused == 0);
}

TEST_CASE("grpc admission: a client that does not read loses its connection to one that waits") {
  test_server s{{.connection_output_bytes_max = 1 << 20, .output_bytes_max = 1 << 20, .stall_timeout = 50ms}};
  testing::plain_socket stalled{s.server.port()};
  stalled.send(http2_start() + http2_call(1, "/Room") + frame_of(0, 1, 1, "\0\0\0\0\7"s + "1000000"));
  s.wait_until([&] { return s.server.stats().output_bytes >= 1'000'000; });
  CHECK(s.call(s.connect(), "/Room", "1000000").code == grpc_code::ok);
  CHECK(stalled.closed_within(90s));
}

TEST_CASE("grpc admission: a call whose deadline has passed is not executed") {
  test_server s;
  for (const auto* timeout : {"0S", "1n"})
    CHECK(s.call(s.connect({{"grpc-timeout", timeout}}), "/Hold", "").code == grpc_code::deadline_exceeded);
  CHECK(s.held == 0);
}

TEST_CASE("grpc admission: an error does not follow a part of a message") {
  test_server s;
  std::optional<outcome> end;
  s.client.call(s.connect(), "/Hold", "", test_server::into(end));
  s.run_until([&] { return s.held == 1; });
  grpc_call* kept = nullptr;
  const auto begin = [&](grpc_call& call) {
    call.begin_message(100'000);
    call.send_piece(std::string(50'000, 'p'));
    kept = &call;
  };
  SUBCASE("a part that is not written yet is taken back") {
    s.release([&](grpc_call& call) {
      begin(call);
      call.finish(grpc_code::out_of_range, "gone");
    });
    s.run_until([&] { return end.has_value(); });
    CHECK(end->code == grpc_code::out_of_range);
    CHECK(s.server.stats().sent_bytes < 1'000);
  }
  SUBCASE("otherwise the stream is reset") {
    s.release(begin);
    s.run_until([&] { return s.server.stats().sent_bytes > 50'000; });
    s.server.post([kept] { kept->finish(grpc_code::out_of_range, "gone"); });
    s.run_until([&] { return end.has_value(); });
    CHECK(end->code != grpc_code::ok);
    CHECK(end->error != "gone");
  }
}

}  // namespace grpc_admission_test
