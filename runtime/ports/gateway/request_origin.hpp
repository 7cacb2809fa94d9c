// SPDX-License-Identifier: BSD-3-Clause
// What a client port tells its request channel about one request, and what it gets back.
#pragma once

#include "runtime/messages/request_report.hpp"
#include "runtime/ports/auth/request_guard.hpp"

namespace quorate {

/// The end of a request.
struct request_result {
  client_reply reply;             ///< if it is ok, `body` is the complete answer and `shown` is empty
  const client_request& request;  ///< as it was authorized; for a read of several rounds, the last round
  node_times times = {};
  /// The reply comes from the query that rebuilt a command's answer. If it is not ok, its code is
  /// `unknown_outcome`: the command was executed, so the client must not repeat it.
  bool is_rebuilt = false;
  bool may_wait = false;  ///< the origin may set `missing_room` instead of responding

  // Set by the origin.
  std::size_t missing_room = 0;  ///< the response needs this much memory; the read is repeated when it fits
  std::string outcome = {};      ///< for the audit log, if not the reply's code
  bool wants_outcome = false;    ///< set by the channel: `outcome` will be recorded
};

/// Describes a request for the audit log.
struct request_source {
  std::string address = {};
  std::string operation = {};  ///< "PUT", "etcd"
  std::string object = {};     ///< "/kv/a"
};

/// The client of one request. The channel owns it until the request ends, and calls it on the port's thread.
class request_origin {
public:
  virtual ~request_origin() = default;

  /// Responds to the client. Called in a later turn than the request was submitted in, and not if `is_gone`.
  /// It is called again only after it has set `missing_room`.
  virtual void respond(request_result& result) = 0;
  /// Whether the client no longer waits. A request that has not reached the node is then dropped.
  [[nodiscard]] virtual bool is_gone() const { return false; }
  /// Also true if the client has closed only its own direction, which looks the same until a response is sent.
  [[nodiscard]] virtual bool has_hung_up() const { return is_gone(); }
  [[nodiscard]] virtual request_source source() const { return {}; }

  /// Passes the client's credentials to request_guard::authenticate. Needed if the channel checks access.
  [[nodiscard]] virtual bool authenticate(request_guard& guard) const { return guard.authenticate({}); }
  /// Responds to a request that such a check has denied, instead of `respond`.
  virtual void deny(const denial& /*why*/) {}

  /// Returns the query that rebuilds the part of a command's answer that the node has not kept; empty if
  /// there is none.
  [[nodiscard]] virtual payload result_query(const client_request& /*command*/,
                                             const payload& /*answer*/) const {
    return {};
  }
  /// Gets each successful answer of a read. Returns the query of the next round, or nothing after the last.
  [[nodiscard]] virtual std::optional<payload> next_round(std::string_view /*answer*/) {
    return std::nullopt;
  }

  /// Whether this reply is so large that `convert` should run before `respond`.
  [[nodiscard]] virtual bool converts(const client_reply& /*reply*/) const { return false; }
  /// Prepares the response on another thread.
  virtual void convert(const client_reply& /*reply*/) {}

  /// Calls `ready` in a later turn, once a response of this size fits. Returns false if the origin cannot
  /// tell; the channel then watches the node's budget for answers.
  [[nodiscard]] virtual bool await_room(std::size_t /*bytes*/, const std::function<void()>& /*ready*/) {
    return false;
  }
};

/// An origin that passes the reply to a function.
class reply_callback final : public request_origin {
public:
  explicit reply_callback(std::function<void(const client_reply&)> done, request_source source = {})
      : done_(std::move(done)), source_(std::move(source)) {}

  void respond(request_result& result) override { done_(result.reply); }
  [[nodiscard]] request_source source() const override { return source_; }

private:
  std::function<void(const client_reply&)> done_;
  request_source source_;
};

}  // namespace quorate
