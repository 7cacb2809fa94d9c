// SPDX-License-Identifier: BSD-3-Clause
// Requests to a cluster over HTTP, from one thread.
#pragma once

#include "runtime/base/http_client/connection.hpp"
#include "runtime/base/sockets/cluster_pin.hpp"
#include "runtime/base/sockets/url.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace quorate::cli {

/// How a write is repeated after an attempt whose outcome is unknown.
enum class repetition : std::uint8_t {
  with_key,  ///< with an idempotency key, so that it is executed once
  harmless,  ///< as it is: executing it twice does no harm
  never,
  no_retry  ///< any request: one attempt at one node, whatever its result
};

struct request {
  std::string method = "GET";
  std::string target;
  std::string body = {};
  std::map<std::string, std::string> fields = {};
  bool long_answer = false;  ///< the timeout limits each node's inactivity, not the whole request
  repetition repeat = repetition::with_key;
};

/// Returns 32 random hexadecimal digits.
[[nodiscard]] std::string random_key();

struct reply {
  unsigned status = 0;
  std::string body;
  std::map<std::string, std::string> fields;  ///< names in small letters
  [[nodiscard]] std::string field(const std::string& name) const {
    const auto found = fields.find(name);
    return found == fields.end() ? std::string{} : found->second;
  }
};

/// Returns the response to one attempt. Throws `unreachable`.
using request_sender = std::function<reply(const request&)>;

/// How to speak to nodes that want to know who asks: what curl's -K reads.
struct credentials {
  std::string ca = {};  ///< files in PEM; with this one, HTTPS
  std::string certificate = {};
  std::string key = {};
  std::string authorization = {};  ///< the field's value
  std::string crl = {};
  /// Use plain HTTP, without these credentials, with a server on this machine that does not speak TLS.
  bool optional_on_loopback = false;

  /// Takes over the fields that are not empty.
  void add(const http_client::credentials& more);
  /// Reads "cacert", "cert", "key", "user" and "oauth2-bearer" of a configuration file of curl's. Throws std::invalid_argument.
  void read(const std::string& file);
};

/// Nobody has answered; the message says of each endpoint why.
class unreachable : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Like `unreachable`, where waiting would not help, as with wrong TLS settings.
class unusable_endpoints : public unreachable {
public:
  using unreachable::unreachable;
};

/// Like `unreachable`, of a write that somebody has been sent: it may have been executed, or may still be.
class unanswered : public unreachable {
public:
  using unreachable::unreachable;
};

/// The descriptor given to endpoints::cancel_on has become readable.
class cancelled : public std::runtime_error {
public:
  cancelled() : runtime_error("interrupted") {}
};

/// Thrown by the line handler of endpoints::follow to resume at another node.
class stream_interrupted : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// What a stream was refused with.
class refused_stream : public std::runtime_error {
public:
  refused_stream(unsigned code, const std::string& body) : runtime_error(body), status(code) {}
  unsigned status;
};

/// Asks one node after the other until one answers. A write can be asked for again without being executed twice: each has an
/// idempotency key.
class endpoints {
public:
  /// `list`: URLs or "host:port", separated by commas. Throws std::invalid_argument where it is none.
  /// With `pin`, all requests go to the cluster that has responded first.
  endpoints(const std::string& list, std::chrono::milliseconds timeout, credentials who = {},
            std::shared_ptr<cluster_pin> pin = nullptr);
  /// Only `ask` works on such an object. It leaves each request to `sender`, and never repeats one.
  explicit endpoints(request_sender sender);
  ~endpoints();
  endpoints(endpoints&&) noexcept;

  /// Throws `unreachable`. An answer 503 or 429 of one node has the next one asked, while there is time.
  [[nodiscard]] reply ask(const request& what);
  /// Calls `line` for each line of an answer that does not end, until it returns false. Goes on at another node where one is lost:
  /// `again` makes the request then. Throws `unreachable` where none has answered for the timeout.
  void follow(const std::function<request()>& again, const std::function<bool(const std::string&)>& line);
  /// Like `ask`, but passes a successful body to `sink`. Calls `sink.begin` again if the transfer starts
  /// over.
  [[nodiscard]] reply download(const request& what, const http_client::body_sink& sink);

  /// Makes all calls throw `cancelled` while `descriptor` is readable.
  void cancel_on(int descriptor) { cancel_descriptor_ = descriptor; }
  /// Sends this W3C header with every request, unless it is empty.
  void trace_as(std::map<std::string, std::string> headers) { trace_headers_ = std::move(headers); }
  /// Closes the connection, so that the next request goes to the next endpoint.
  void use_next();
  /// The endpoint that gave the last response, in a form that the constructor accepts.
  [[nodiscard]] std::string current() const;
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }

private:
  class failures;

  /// Sends one request to the current node.
  [[nodiscard]] http_client::result attempt(const request& what, http_client::limits within,
                                            const http_client::body_sink& sink);
  /// Moves on to the next node, and pauses after each round.
  void advance(std::size_t attempts);
  /// How long to wait for a connection to one node, where others may answer.
  [[nodiscard]] std::chrono::milliseconds for_one() const;

  std::vector<http_client::address> nodes_;
  request_sender sender_;
  std::chrono::milliseconds timeout_{};
  credentials who_;
  std::map<std::string, std::string> trace_headers_;
  std::size_t current_ = 0;
  int cancel_descriptor_ = -1;
  std::shared_ptr<cluster_pin> pin_;
  std::shared_ptr<const http_client::client_tls> tls_;
  std::unique_ptr<http_client::connection> open_;  ///< to the current node
};

/// Returns "host:port", with the scheme if the address has one.
[[nodiscard]] std::string endpoint_text(const http_client::address& node);

}  // namespace quorate::cli
