// SPDX-License-Identifier: BSD-3-Clause
// Reads an etcd through its JSON gateway.
#pragma once

#include "runtime/base/http_client/connection.hpp"
#include "runtime/cli/import_window.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace quorate::cli {

/// An import outlasts an outage of the source or the cluster that is this long, or as long as its timeout.
inline constexpr std::chrono::milliseconds import_outage_min = std::chrono::seconds{30};

/// The source no longer has the revision that was requested.
class history_lost : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Only reads. A request is repeated at the other endpoints until the timeout, and after a new login if the
/// token has expired. Once the source has responded, an outage may last for `import_outage_min`.
/// All functions throw std::runtime_error with a message for the user.
class import_source {
public:
  struct options {
    std::string urls;
    http_client::credentials tls;
    std::string user;  ///< empty: no login
    std::string password;
    std::chrono::milliseconds timeout{};
  };
  struct position {
    std::uint64_t cluster = 0;
    std::int64_t revision = 0;
  };
  struct page {
    std::vector<kvs::msg::KeyValue> entries;
    std::int64_t remaining = 0;  ///< keys after this page
  };
  /// `is_fragment`: the last revision may continue in the next call. Returns false to end the watch.
  using event_handler = std::function<bool(std::vector<kvs::msg::Event>&& events, bool is_fragment)>;

  /// Throws std::invalid_argument for a URL or a file that cannot be used.
  explicit import_source(options settings);

  /// The current revision, read linearizably.
  [[nodiscard]] position current();
  /// Throws unless the source responds within a few seconds, whatever the timeout is.
  void require_available() const;
  /// The keys that follow `after` at `revision`. Throws history_lost.
  [[nodiscard]] page read(const std::string& after, std::int64_t revision);
  /// Passes on the changes of all keys from a revision that exists. Returns early if the connection is lost
  /// after some of them. Throws history_lost.
  void watch(std::int64_t from, bool with_previous, const event_handler& handler);
  [[nodiscard]] std::vector<std::int64_t> lease_ids();
  /// The TTL with which a lease was granted, in seconds; 0 if it has ended.
  [[nodiscard]] std::int64_t granted_ttl(std::int64_t id);

private:
  /// Where the last `read` has ended.
  struct scan {
    std::string last_key;
    std::int64_t revision = 0;
    import_window window;
    std::optional<std::int64_t> remaining = {};
  };

  /// Calls `attempt` until it returns normally, moving to the next endpoint after each transient failure.
  /// `reduce`, if set, is called then, and returns whether the next attempt will ask for less.
  void retry(const std::function<void()>& attempt, const std::function<bool()>& reduce = {});
  /// Appends the keys of one request to `out`, and returns their bytes.
  std::size_t read_window(scan& progress, page& out);
  [[noreturn]] void fail(const nlohmann::json& response);
  [[nodiscard]] nlohmann::json call(const std::string& path, const nlohmann::json& body);
  /// One attempt. Returns the body of a successful response, unless `sink` takes it.
  std::string send(const std::string& path, const nlohmann::json& body, const http_client::body_sink& sink);
  [[nodiscard]] nlohmann::json parse(const std::string& body) const;
  [[noreturn]] void fail(std::int64_t grpc_code, const std::string& message);
  [[nodiscard]] std::string name() const;

  options options_;
  std::vector<http_client::address> addresses_;
  std::size_t current_ = 0;
  std::shared_ptr<const http_client::client_tls> tls_;
  std::optional<http_client::connection> connection_;
  std::string token_;
  bool has_responded_ = false;
  std::size_t page_keys_ = 16;
  std::optional<scan> scan_;
};

}  // namespace quorate::cli
