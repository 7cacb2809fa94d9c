// SPDX-License-Identifier: BSD-3-Clause
// Header fields that pages read and write.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

/// Of a request, as they came; empty where they are not there.
struct request_fields {
  std::string_view last_event = {};  ///< Last-Event-ID
  std::string_view content_type = {};
  std::string_view if_match = {};
  std::string_view if_none_match = {};
  std::string_view idempotency_key = {};
  std::string_view range = {};
  std::string_view authorization = {};  ///< never logged
  std::string_view traceparent = {};    ///< https://www.w3.org/TR/trace-context/
  std::string_view fetch_site = {};     ///< Sec-Fetch-Site: whose page a browser was showing
  std::string_view origin = {};
  /// Set by the connection. Only a bearer token authenticates such a request.
  bool is_from_allowed_origin = false;
  std::string_view host = {};
  std::string_view forwarded_host = {};  ///< X-Forwarded-Host
  bool wants_built_in = false;           ///< "X-Quorate-Endpoint: built-in"
  bool has_user_agent = false;
  bool is_unordered = false;      ///< "X-Quorate-Pipeline: unordered"
  std::string_view cluster = {};  ///< X-Quorate-Cluster; see monitor_backend::cluster_identity
  std::string_view tracestate = {};
  // Set by the connection:
  std::uint64_t certificate_issued_ms = UINT64_MAX;  ///< see certificate_facts
  std::string_view certificate_id = {};
};

/// The value of X-Quorate-Cluster with which a client asks for the cluster's identity.
inline constexpr std::string_view any_cluster = "*";

/// Whether a text can stand in a field: visible characters of ASCII, and spaces between them.
[[nodiscard]] inline bool is_field_value(std::string_view text) {
  return !text.empty() && text.front() != ' ' && text.back() != ' ' &&
         std::ranges::all_of(text, [](char c) { return c >= ' ' && c < '\x7f'; });
}

/// Of an answer, beside those that every answer has.
class answer_fields {
public:
  /// \pre both may stand in a field
  void add(std::string_view name, std::string_view value) {
    lines_.append("\r\n").append(name).append(": ").append(value);
  }
  /// Returns the value of the first field that was added with exactly this name; empty if there is none.
  [[nodiscard]] std::string_view find(std::string_view name) const {
    const auto start = std::string{"\r\n"}.append(name).append(": ");
    const auto at = lines_.find(start);
    if (at == std::string::npos)
      return {};
    const auto rest = std::string_view{lines_}.substr(at + start.size());
    return rest.substr(0, rest.find('\r'));
  }
  /// Each behind the end of the line before it.
  [[nodiscard]] const std::string& lines() const { return lines_; }

private:
  std::string lines_;
};

}  // namespace quorate
