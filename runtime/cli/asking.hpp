// SPDX-License-Identifier: BSD-3-Clause
// What all verbs of the command line share: how they ask, and how they print.
#pragma once

#include "runtime/cli/endpoints.hpp"

#include <nlohmann/json_fwd.hpp>

#include <chrono>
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

void print(const std::string& text);
[[nodiscard]] bool on_terminal();
/// On a terminal a line of its own.
void print_value(const std::string& bytes);
/// Columns that stand under one another on a terminal, and between tabulators elsewhere; the first row is their heads.
/// Control characters are escaped.
void print_table(const std::vector<std::vector<std::string>>& rows);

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
/// A value of the command line; "-": all of standard input.
[[nodiscard]] std::string read_value(const std::string& given);
/// Parses the value of the argument `name` as a node would. Throws std::invalid_argument, with the position of the fault.
[[nodiscard]] nlohmann::json parse_argument(const std::string& name, std::string_view bytes);
/// "?a=1&b=2" of those that are not empty.
[[nodiscard]] std::string parameters(const std::vector<std::pair<std::string, std::string>>& list);
/// The page of a key.
[[nodiscard]] std::string kv(const std::string& key);

}  // namespace quorate::cli
