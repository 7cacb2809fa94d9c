// SPDX-License-Identifier: BSD-3-Clause
// The settings of requests to a cluster, and the reading of their responses.
#pragma once

#include "runtime/cli/requests/endpoints.hpp"

#include <nlohmann/json_fwd.hpp>

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::cli {

/// What all verbs share.
struct common {
  std::string nodes = "127.0.0.1:8101";
  std::uint64_t timeout_ms = 5'000;
  bool raw = false;  ///< answers as the node has sent them
  credentials who = {};
  std::string keyspace = {};  ///< that data requests go to; empty: none
  std::string shard = {};     ///< its number; empty: chosen by the key
  std::string shards = {};    ///< the count that `shard` refers to; empty: not stated
  std::map<std::string, std::string> trace_headers = {};  ///< empty: requests are not traced
  std::shared_ptr<cluster_pin> pin = nullptr;  ///< keeps all requests of a command with one cluster
  /// If set, it returns the function that sends requests to an endpoint. A node uses it to survey its cluster.
  std::function<request_sender(const std::string& endpoint)> connect = {};

  /// Returns the target of a data request, such as "/kv?limit=1", within `keyspace` and `shard`.
  [[nodiscard]] std::string scoped(const std::string& target) const;
  [[nodiscard]] endpoints cluster() const;
};

/// An answer that is no success, as an end of the program.
class refused : public std::runtime_error {
public:
  explicit refused(const reply& r);
  int code;            ///< an exit_code
  std::string error;   ///< the response's error code, if it has one
  std::string shards;  ///< the keyspace's number of shards, if the request should have named that
};

/// Returns the error that a node would give with this HTTP status.
[[nodiscard]] refused refusal(unsigned status, const std::string& message);

/// Throws `refused` where the answer is no success.
reply ask(endpoints& to, const request& what);

/// Throws std::runtime_error if `body` is not a JSON object.
[[nodiscard]] nlohmann::json parse_object(const std::string& body);
/// Returns the field "error" of an error response, or an empty string.
[[nodiscard]] std::string error_code_of(const reply& r);
/// Returns an array field, or an empty array.
[[nodiscard]] const nlohmann::json& list_of(const nlohmann::json& object, const std::string& name);
/// Returns the elements of an array field, separated by commas.
[[nodiscard]] std::string joined(const nlohmann::json& object, const std::string& name);
/// A field of an answer, to the byte.
[[nodiscard]] std::string text_of(const nlohmann::json& object, const std::string& name);
/// "?a=1&b=2" of those that are not empty.
[[nodiscard]] std::string parameters(const std::vector<std::pair<std::string, std::string>>& list);

}  // namespace quorate::cli
