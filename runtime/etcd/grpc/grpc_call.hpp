// SPDX-License-Identifier: BSD-3-Clause
// One call to a gRPC server, as a service sees it.
#pragma once

#include "runtime/etcd/grpc/grpc_status.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

struct grpc_method;

/// The events of a call. Each is optional. They run on the server's thread, never from inside a function of
/// the call, and never after the call has ended. The server destroys them at the end of the turn in which
/// the call ends, so they may own the call and the service's state for it.
struct grpc_handlers {
  /// A request message of a method with `on_open`. The bytes are valid until the handler returns.
  std::function<void(std::string_view message)> on_message = {};
  /// The client has sent its last message.
  std::function<void()> on_half_close = {};
  /// `writable` has become true again after it returned false.
  std::function<void()> on_writable = {};
  /// The call has ended without `finish`: it was cancelled, its deadline has passed, its connection is lost,
  /// its input is malformed, or the server stops. The client has been told, if that is possible.
  std::function<void()> on_cancel = {};
};

/// The terms on which a call is served; see `grpc_hooks::on_call_begin`.
struct grpc_admission {
  /// Whether the client has valid credentials, or needs none. Its connection then leaves the anonymous budget.
  bool trusted = true;
  /// Whose share of the connections, calls and buffers it uses. Empty: there are no shares.
  std::string_view user = {};
  std::size_t message_bytes_max = SIZE_MAX;  ///< lowers `grpc_options::message_bytes_max`
};

/// A call over gRPC or the JSON gateway. Messages are serialized Protobuf in both cases.
/// Use it only on the server's thread. It may outlive its connection and the server: once it has `ended`,
/// sending has no effect and the accessors still work. Output is written at the end of the turn.
/// A cancelled call counts against `grpc_options::calls_max` until the service releases it.
class grpc_call {
public:
  using clock = std::chrono::steady_clock;

  virtual ~grpc_call() = default;

  /// Null for a request to a `grpc_endpoint`.
  [[nodiscard]] virtual const grpc_method* method() const = 0;
  /// Returns the first value of the metadata with this lower-case name; empty if there is none. Over JSON,
  /// metadata are the headers `Authorization` and `Grpc-Metadata-NAME`.
  [[nodiscard]] virtual std::string_view metadata(std::string_view name) const = 0;
  /// The part of the target after "?", undecoded; empty if there is none.
  [[nodiscard]] virtual std::string_view query() const = 0;
  /// The client's IP address.
  [[nodiscard]] virtual const std::string& peer_address() const = 0;
  /// The identity in the client's certificate, such as "user/alice" or "node/n1"; empty without one.
  [[nodiscard]] virtual const std::string& peer_identity() const = 0;
  /// See certificate_facts.
  [[nodiscard]] virtual std::uint64_t certificate_issued_ms() const = 0;
  /// Unique among the connections of the server.
  [[nodiscard]] virtual std::uint64_t connection_id() const = 0;
  [[nodiscard]] virtual bool is_json() const = 0;
  /// When the request's header arrived.
  [[nodiscard]] virtual clock::time_point started() const = 0;
  /// From `grpc-timeout`. The server ends the call with DEADLINE_EXCEEDED shortly after it.
  [[nodiscard]] virtual std::optional<clock::time_point> deadline() const = 0;
  /// Whether the call is finished or cancelled.
  [[nodiscard]] virtual bool ended() const = 0;

  /// A unary call that is simply answered needs no handlers. \pre called at most once
  virtual void set_handlers(grpc_handlers handlers) = 0;
  /// Holds back `on_message` and `on_half_close`. Flow control then stops the client.
  virtual void pause_input() = 0;
  /// Messages that were held back are delivered later in this turn.
  virtual void resume_input() = 0;

  /// Queues a response message, whatever `writable` says.
  virtual void send(std::string_view message) = 0;
  /// Like `send`, for the message that `write` appends to a string. This saves a copy.
  virtual void send_written(const std::function<void(std::string&)>& write) {
    std::string message;
    write(message);
    send(message);
  }
  /// Begins a response message of exactly `size` bytes, which `send_piece` supplies. Until it is complete,
  /// only `finish` with an error is allowed besides, which resets the stream if a part has been written. The JSON gateway collects the pieces, and cancels the
  /// call if `size` exceeds `grpc_options::json_response_bytes_max`.
  virtual void begin_message(std::size_t size) = 0;
  virtual void send_piece(std::string_view bytes) = 0;
  /// Ends the call after the queued messages. `message` is the text of an error.
  virtual void finish(grpc_code code = grpc_code::ok, std::string_view message = {}) = 0;
  /// Sends the only response and ends the call.
  void reply(std::string_view message) {
    send(message);
    finish();
  }
  /// Answers a request to a `grpc_endpoint`, and ends it.
  virtual void respond(unsigned http_status, std::string_view content_type, std::string_view body) = 0;

  /// Response bytes that are queued for this call.
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
  /// Whether a stream should send more now. If not, `on_writable` follows unless the call ends first.
  [[nodiscard]] virtual bool writable() = 0;
  /// Whether the memory budgets of the connection and the server allow a response of this size. If not, a
  /// read should be refused. Small responses always fit.
  [[nodiscard]] virtual bool has_room(std::size_t bytes) const = 0;
  /// Calls `ready` as an event of the call once a response of this size fits the budgets, in the order of
  /// asking within a connection. The bytes stay reserved until the call has sent a whole message, asks again
  /// or ends. If the call ends first, `ready` is destroyed without running, so it may own the call.
  virtual void when_room(std::size_t /*bytes*/, std::function<void()> ready) { std::exchange(ready, {})(); }
  /// Sets how many bytes of delivered messages the service still keeps. They count as buffered input.
  virtual void hold_input(std::size_t /*bytes*/) {}
  /// Lets the call reach its service, unless a limit refuses it. \pre called once, after `on_call_begin`
  virtual void admit(const grpc_admission& /*terms*/) {}
  /// The call's message has proven this user, so its connection counts as the user's if the user's share allows.
  virtual void credit_connection_to(std::string_view /*user*/) {}
  /// False if the call was admitted without credentials.
  [[nodiscard]] virtual bool is_trusted() const { return true; }
};

using grpc_call_ptr = std::shared_ptr<grpc_call>;

}  // namespace quorate
