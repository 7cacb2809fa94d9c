// SPDX-License-Identifier: BSD-3-Clause
// A gRPC server with toy methods, and a client for it.
#pragma once

#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/grpc/grpc_server.hpp"
#include "tests/harness/process/grpc_client.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <future>

namespace quorate::grpc_fixture {

struct outcome {
  grpc_code code = grpc_code::ok;
  std::string error;
  std::string response;
};

/// /Echo and /Chat return what they get. /Hold never answers. /Stall reads nothing until `release`. /Flood sends for
/// as long as it may. /Large returns a message of the size in its request, in pieces. /Room does the same
/// at once, after waiting for room. /write is /Hold for a method that may write.
class test_server {
public:
  static constexpr std::size_t piece_bytes = 10'000;

  /// With `by_user`, a call is anonymous unless its metadata "user" names one and its query is not "anonymous". The user "later" is held instead.
  enum class gate : std::uint8_t { none, by_user };

  explicit test_server(grpc_options options = {}, gate checks = gate::none) : server(std::move(options)) {
    const auto* const type = etcd::pb::PutRequest::descriptor();
    server.add(
        {"/Echo", {"/echo"}, type, type, false, [](const grpc_call_ptr& call, std::string_view request) {
           if (const auto text = call->metadata("fail"); !text.empty())
             return call->finish(grpc_code::not_found, text);
           call->reply(request);
         }});
    server.add({"/Chat", {"/chat"}, type, type, true, {}, [this](const grpc_call_ptr& call) { chat(call); }});
    server.add({"/Stall", {"/stall"}, type, type, true, {}, [this](const grpc_call_ptr& call) {
                  call->pause_input();
                  chat(call);
                  hold(call);
                }});
    server.add({"/Hold", {"/hold"}, type, type, false, [this](const grpc_call_ptr& call, std::string_view) {
                  call->set_handlers({.on_cancel = [this] { ++cancelled; }});
                  hold(call);
                }});
    server.add({.path = "/Flood",
                .streams_responses = true,
                .on_request = [this](const grpc_call_ptr& call, std::string_view) { flood(call); }});
    server.add({.path = "/Large", .on_request = [](const grpc_call_ptr& call, std::string_view size) {
                  send_large(call, std::stoul(std::string{size}));
                }});
    server.add({.path = "/Room", .on_request = [](const grpc_call_ptr& call, std::string_view text) {
                  const auto size = std::stoul(std::string{text});
                  call->when_room(size, [call, size] { call->reply(std::string(size, 'r')); });
                }});
    server.add({.path = "/Write",
                .json_paths = {"/write"},
                .request_type = type,
                .response_type = type,
                .on_request = [this](const grpc_call_ptr& call, std::string_view) { hold(call); },
                .may_write = true});
    server.add(grpc_endpoint{
        "/query/", [](const grpc_call_ptr& call) { call->respond(200, "text/plain", call->query()); }});
    grpc_hooks hooks{.on_drain = [this] { draining = true; },
                     .on_call_end = [this](const grpc_call&, grpc_code) { ++ended; }};
    if (checks == gate::by_user) {
      hooks.on_call_begin = [this](const grpc_call_ptr& call) { check_user(call); };
      hooks.user_of_connection = [](const std::string&) { return std::optional<std::string>{}; };
    }
    server.set_hooks(std::move(hooks));
    REQUIRE_FALSE(server.start(std::get<listening_socket>(listening_socket::open("127.0.0.1", 0, "a test"))));
  }

  std::size_t connect(std::vector<std::pair<std::string, std::string>> metadata = {}) {
    return client.connect({.port = server.port(), .metadata = std::move(metadata)});
  }

  /// Runs the client until `reached` holds.
  void run_until(const std::function<bool()>& reached) { wait_until(reached, true); }

  void wait_until(const std::function<bool()>& reached, bool run_client = false) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{90};
    while (!reached() && std::chrono::steady_clock::now() < until)
      if (run_client)
        client.poll(std::chrono::milliseconds{2});
      else
        std::this_thread::sleep_for(std::chrono::milliseconds{2});
    REQUIRE(std::chrono::steady_clock::now() < until);
  }

  static testing::grpc_client::done_handler into(std::optional<outcome>& out) {
    return [&out](const testing::grpc_result& result) {
      out = {result.code, std::string{result.error}, std::string{result.response}};
    };
  }

  outcome call(std::size_t connection, std::string_view path, std::string_view request) {
    std::optional<outcome> out;
    client.call(connection, path, request, into(out));
    run_until([&] { return out.has_value(); });
    return *out;
  }

  /// Runs `action` for each call that /Hold and /Stall have kept, and forgets them.
  void release(const std::function<void(grpc_call&)>& action) {
    std::promise<void> done;
    server.post([&] {
      for (const auto& call : std::exchange(held_, {}))
        action(*call);
      done.set_value();
    });
    done.get_future().wait();
  }

  std::atomic<std::size_t> held{0};
  std::atomic<std::size_t> cancelled{0};
  std::atomic<std::size_t> ended{0};
  std::atomic<std::size_t> flooded_bytes{0};
  std::atomic<bool> draining{false};

private:
  void hold(const grpc_call_ptr& call) {
    held_.push_back(call);
    ++held;
  }

  void check_user(const grpc_call_ptr& call) {
    const auto user = call->query() == "anonymous" ? "" : call->metadata("user");
    if (user == "later")
      return hold(call);
    call->admit({.trusted = !user.empty(), .user = user});
  }

  void chat(const grpc_call_ptr& call) {
    call->set_handlers({.on_message = [call](std::string_view message) { call->send(message); },
                        .on_half_close = [call] { call->finish(); },
                        .on_cancel = [this] { ++cancelled; }});
  }

  void flood(const grpc_call_ptr& call) {
    const auto send = [this, call] {
      for (; call->writable(); flooded_bytes += piece_bytes)
        call->send(std::string(piece_bytes, 'f'));
    };
    call->set_handlers({.on_writable = send, .on_cancel = [this] { ++cancelled; }});
    send();
  }

  static void send_large(const grpc_call_ptr& call, std::size_t size) {
    const auto send = [call, left = std::make_shared<std::size_t>(size)] {
      while (*left > 0 && call->writable()) {
        const auto bytes = std::min(*left, piece_bytes);
        call->send_piece(std::string(bytes, 'l'));
        *left -= bytes;
      }
      if (*left == 0)
        call->finish();
    };
    call->begin_message(size);
    call->set_handlers({.on_writable = send});
    send();
  }

  std::vector<grpc_call_ptr> held_;

public:
  grpc_server server;
  testing::grpc_client client;  ///< closes before the server drains
};

}  // namespace quorate::grpc_fixture
