// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_framing.hpp"
#include "tests/harness/process/plain_socket.hpp"
#include "tests/runtime/edges/grpc/grpc_test_server.hpp"

namespace grpc_server_test {

using namespace quorate;
using namespace std::chrono_literals;
using grpc_fixture::outcome;
using grpc_fixture::test_server;

namespace {

void ignore_message(std::string_view) {}
void ignore_result(const testing::grpc_result&) {}

}  // namespace

TEST_CASE("grpc: timeouts have six units and saturate") {
  CHECK(parse_grpc_timeout("2H") == 2h);
  CHECK(parse_grpc_timeout("3M") == 3min);
  CHECK(parse_grpc_timeout("4S") == 4s);
  CHECK(parse_grpc_timeout("5m") == 5ms);
  CHECK(parse_grpc_timeout("6u") == 6us);
  CHECK(parse_grpc_timeout("0n") == 0ns);
  CHECK(parse_grpc_timeout("99999999H") == grpc_timeout_max);
  CHECK(parse_grpc_timeout("99999999999999999999999n") == grpc_timeout_max);
  for (const auto* text : {"", "S", "5", "5s", "-5S", "+5S", " 5S", "5.0S"})
    CHECK_FALSE(parse_grpc_timeout(text));
}

TEST_CASE("grpc: messages of every size return unchanged, also many at once") {
  test_server s;
  const auto connection = s.connect();
  for (const std::size_t size : {0, 1, 16'379, 16'380, 300'000, 2 << 20}) {
    const std::string message(size, 'm');
    CHECK((s.call(connection, "/Echo", message).response == message));
  }
  std::size_t correct = 0;
  for (int i = 0; i < 3'000; ++i)
    s.client.call(connection, "/Echo", std::to_string(i), [&correct, i](const testing::grpc_result& result) {
      correct += result.response == std::to_string(i) ? 1 : 0;
    });
  s.run_until([&] { return s.client.in_flight() == 0; });
  CHECK(correct == 3'000);
  CHECK(s.ended == 3'006);
  CHECK((s.call(connection, "/Large", "3000001").response == std::string(3'000'001, 'l')));
  s.wait_until([&] {
    const auto stats = s.server.stats();
    return stats.calls == 0 && stats.input_bytes == 0 && stats.output_bytes == 0;
  });
}

TEST_CASE("grpc: a bad call gets its error, and its connection stays usable") {
  test_server s;
  const auto connection = s.connect();
  const auto large = s.call(connection, "/Echo", std::string((2 << 20) + 1, 'x'));
  CHECK(large.code == grpc_code::resource_exhausted);
  CHECK(large.error == "grpc: received message larger than max (2097153 vs. 2097152)");
  for (const auto* path : {"/Unknown", "/echo", "/query/"})
    CHECK(s.call(connection, path, "").code == grpc_code::unimplemented);
  CHECK(s.call(s.connect({{"grpc-encoding", "gzip"}}), "/Echo", "").code == grpc_code::unimplemented);
  CHECK(s.call(s.connect({{"grpc-timeout", "soon"}}), "/Echo", "").code == grpc_code::internal);
  CHECK(s.call(s.connect({{"a", std::string(20'000, 'a')}}), "/Echo", "").code ==
        grpc_code::resource_exhausted);
  CHECK(s.ended == 0);
  const auto failed = s.call(s.connect({{"fail", "100% gone"}}), "/Echo", "");
  CHECK(failed.code == grpc_code::not_found);
  CHECK(failed.error == "100%25 gone");
  CHECK(s.call(connection, "/Echo", "ok").response == "ok");
}

TEST_CASE("grpc: a deadline, a cancellation and a lost connection each cancel a call once") {
  test_server s;
  std::optional<outcome> late;
  s.client.open(s.connect({{"grpc-timeout", "30m"}}), "/Chat", ignore_message, test_server::into(late));
  s.run_until([&] { return late.has_value(); });
  CHECK(late->code == grpc_code::deadline_exceeded);

  const auto connection = s.connect();
  const auto stream = s.client.open(connection, "/Stall", ignore_message, ignore_result);
  s.client.call(connection, "/Hold", "", ignore_result);
  s.run_until([&] { return s.held == 2; });
  s.client.cancel(stream);
  s.run_until([&] { return s.cancelled == 2; });
  s.client.disconnect(connection);
  s.run_until([&] { return s.cancelled == 3; });
  s.release([](grpc_call& call) { call.reply("too late"); });
  CHECK(s.ended == 3);
}

TEST_CASE("grpc: messages written in place arrive whole and in order") {
  test_server s;
  const auto connection = s.connect();
  for (const std::size_t bytes : {0U, 1U, 300U, 3'000'000U}) {
    std::vector<std::string> sent{"", "second"};
    for (std::size_t i = 0; i < bytes; ++i)
      sent[0].push_back(static_cast<char>(i % 251));
    std::vector<std::string> received;
    std::optional<outcome> result;
    s.client.open(
        connection, "/Stall", [&](std::string_view message) { received.emplace_back(message); },
        test_server::into(result));
    s.run_until([&] { return s.held.exchange(0) == 1; });
    s.release([&](grpc_call& call) {
      for (const auto& message : sent)
        call.send_written([&](std::string& out) { out += message; });
      call.finish();
      call.send_written([](std::string& out) { out += "too late"; });
    });
    s.run_until([&] { return result.has_value(); });
    CHECK((received == sent));
  }
}

TEST_CASE("grpc: cancelled calls count until the service has released them") {
  test_server s{{.streams_max = 4}};
  const auto connection = s.connect();
  for (std::size_t count = 1; count <= 16; ++count) {
    const auto stream = s.client.open(connection, "/Stall", ignore_message, ignore_result);
    s.run_until([&] { return s.held == count; });
    s.client.cancel(stream);
    s.run_until([&] { return s.cancelled == count; });
  }
  CHECK(s.call(connection, "/Echo", "").code == grpc_code::resource_exhausted);
  CHECK(s.call(s.connect(), "/Echo", "").code == grpc_code::ok);
  s.release([](grpc_call&) {});
  CHECK(s.call(connection, "/Echo", "").code == grpc_code::ok);
}

TEST_CASE("grpc: a paused stream holds one window, blocks no other call and loses nothing") {
  test_server s;
  const auto connection = s.connect();
  std::size_t next = 0;
  const auto message = [](std::size_t number) { return std::to_string(number) + std::string(1'000, '.'); };
  std::optional<outcome> end;
  const auto stream = s.client.open(
      connection, "/Stall", [&](std::string_view got) { next += got == message(next) ? 1 : 0; },
      test_server::into(end));
  for (std::size_t i = 0; i < 2'000; ++i)
    s.client.send(stream, message(i));
  s.client.half_close(stream);
  s.run_until([&] { return s.server.stats().input_bytes >= 256 * 1024; });
  CHECK(s.call(connection, "/Echo", std::string(500'000, 'e')).code == grpc_code::ok);
  s.run_until([&] { return s.server.stats().input_bytes == 256 * 1024; });
  CHECK(next == 0);
  s.release([](grpc_call& call) { call.resume_input(); });
  s.run_until([&] { return end.has_value(); });
  CHECK(end->code == grpc_code::ok);
  CHECK(next == 2'000);
}

TEST_CASE("grpc: input beyond a connection's budget is refused, and other connections are served") {
  test_server s{{.connection_input_bytes_max = 1 << 20}};
  const auto connection = s.connect();
  std::size_t refused = 0;
  for (int i = 0; i < 24; ++i)
    s.client.send(s.client.open(connection, "/Stall", ignore_message,
                                [&](const testing::grpc_result& result) {
                                  refused += result.code == grpc_code::resource_exhausted ? 1 : 0;
                                }),
                  std::string(200'000, 'p'));
  // The client sends a first window on each stream before it hears that it should not.
  s.run_until([&] { return refused > 0; });
  CHECK(s.server.stats().input_bytes <= 1 << 20);
  CHECK(s.call(s.connect(), "/Echo", std::string(500'000, 'e')).code == grpc_code::ok);
}

TEST_CASE("grpc: a client that stops reading stops its stream, which later continues") {
  test_server s;
  testing::grpc_client slow;
  std::size_t received = 0;
  const auto stream = slow.open(
      slow.connect({.port = s.server.port()}), "/Flood",
      [&](std::string_view got) { received += got.size(); }, ignore_result);
  slow.send(stream, "");
  s.wait_until([&] { return slow.poll(1ms), received > 0; });
  s.wait_until([&] { return s.server.stats().output_bytes > 128 * 1024; });
  CHECK(s.call(s.connect(), "/Echo", "other").response == "other");
  CHECK(s.server.stats().output_bytes < 1 << 20);
  const auto stalled_at = s.flooded_bytes.load();
  s.wait_until([&] {
    for (int i = 0; i < 50; ++i)
      slow.poll(0ms);
    return received > stalled_at + 1'000'000;
  });
  CHECK(s.cancelled == 0);
}

TEST_CASE("grpc: when the buffers overflow, the connection that holds them is closed") {
  test_server s{{.connection_output_bytes_max = 1 << 20, .output_bytes_max = 1 << 20}};
  const auto idle = s.connect();
  std::optional<outcome> idle_end;
  s.client.open(idle, "/Chat", ignore_message, test_server::into(idle_end));
  std::optional<outcome> end;
  s.client.call(s.connect(), "/Hold", "", test_server::into(end));
  s.run_until([&] { return s.held == 1; });
  s.release([](grpc_call& call) { call.reply(std::string(5 << 20, 'r')); });
  s.run_until([&] { return end.has_value(); });
  CHECK(end->code == grpc_code::unavailable);
  CHECK(s.call(idle, "/Echo", "still here").response == "still here");
  CHECK_FALSE(idle_end);
}

TEST_CASE("grpc: connections are limited, and those that never begin are closed") {
  SUBCASE("the limit") {
    test_server s{{.connections_max = 1}};
    const auto first = s.connect();
    const auto second = s.connect();
    CHECK(s.call(first, "/Echo", "").code == grpc_code::ok);
    CHECK(s.call(second, "/Echo", "").code == grpc_code::unavailable);
    s.client.disconnect(first);
    s.run_until([&] { return s.server.stats().connections == 0; });
    CHECK(s.call(second, "/Echo", "").code == grpc_code::ok);
  }
  SUBCASE("slow beginnings") {
    test_server s{{.handshake_timeout = 20ms, .header_timeout = 20ms}};
    for (const auto* bytes : {"", "PRI * HTTP/2.0\r\n", "POST /echo HTTP/1.1\r\nHost:"}) {
      testing::plain_socket socket{s.server.port()};
      socket.send(bytes);
      CHECK(socket.closed_within(90s));
    }
  }
}

TEST_CASE("grpc: stopping completes unary calls and ends streams") {
  test_server s{{.drain_timeout = 90s}};
  const auto connection = s.connect();
  std::optional<outcome> unary;
  std::optional<outcome> stream;
  s.client.open(connection, "/Chat", ignore_message, test_server::into(stream));
  s.client.call(connection, "/Hold", "", test_server::into(unary));
  s.run_until([&] { return s.held == 1; });
  [[maybe_unused]] const auto stopped = std::async(std::launch::async, [&] { s.server.stop(); });
  s.run_until([&] { return stream.has_value(); });
  CHECK(s.draining);
  CHECK(stream->code == grpc_code::unavailable);
  s.release([](grpc_call& call) { call.reply("done"); });
  s.run_until([&] { return unary.has_value(); });
  CHECK(unary->response == "done");
}

TEST_CASE("grpc: timers run in order unless they are cancelled") {
  test_server s;
  std::promise<std::string> order;
  std::string seen;
  grpc_timer kept;
  s.server.post([&] {
    kept = s.server.after(0ms, [&] { seen += "replaced "; });
    kept = s.server.after(1ms, [&] { seen += "kept "; });
    static_cast<void>(s.server.after(1ms, [&] { seen += "dropped "; }));
    s.server.after(5ms, [&] { order.set_value(seen + (kept.pending() ? "pending" : "last")); }).detach();
  });
  CHECK(order.get_future().get() == "kept last");
  s.server.stop();
}

}  // namespace grpc_server_test
