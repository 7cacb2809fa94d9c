// SPDX-License-Identifier: BSD-3-Clause
// Signs, sends and repeats requests to an S3-compatible store.
#pragma once

#include "runtime/backup/s3_credentials.hpp"
#include "runtime/backup/target.hpp"
#include "runtime/base/http_client/connection.hpp"

#include <mutex>

namespace quorate::backups {

struct s3_request {
  std::string method;
  std::string key;  ///< empty: the bucket itself
  std::map<std::string, std::string> query = {};
  std::string* body = nullptr;  ///< borrowed instead of copied
  bool is_cleanup = false;      ///< gets one short attempt, even after a cancellation
};

/// Where a request is sent.
struct s3_route {
  http_client::address server;
  std::string path;  ///< percent-encoded
};

/// Returns the route for the header Location of a redirect. Throws `s3_error` if it is malformed, or leaves HTTPS.
[[nodiscard]] s3_route redirected(const s3_route& from, const std::string& location);

/// Thread-safe. Source: Amazon S3 API Reference, "Authenticating Requests (AWS Signature Version 4)".
class s3_client {
public:
  s3_client(s3_settings settings, target_options options)
      : settings_(std::move(settings)), options_(options) {}

  [[nodiscard]] const s3_settings& settings() const { return settings_; }
  /// Returns a successful response, or throws `s3_error`. A `sink` receives each byte of the body once, even if the
  /// transfer is resumed.
  http_client::response send(const s3_request& what, const byte_sink& sink = {}) const;

private:
  /// Follows redirects, and throws `s3_error`. `received` counts the bytes that `sink` has been given.
  [[nodiscard]] http_client::response attempt(const s3_request& what, const byte_sink& sink,
                                              std::uint64_t& received) const;
  [[nodiscard]] http_client::response exchange(const s3_request& what, const s3_route& route,
                                               const s3_keys& keys, const byte_sink& sink,
                                               std::uint64_t& received) const;
  [[nodiscard]] http_client::connection take_connection() const;

  s3_settings settings_;
  target_options options_;
  mutable s3_credentials credentials_{settings_};
  mutable std::mutex idle_mutex_;
  mutable std::vector<http_client::connection> idle_;
};

/// "20260131T120000Z".
[[nodiscard]] std::string compact_time(std::int64_t unix_seconds);

}  // namespace quorate::backups
