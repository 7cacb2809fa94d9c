// SPDX-License-Identifier: BSD-3-Clause
// The syntax of URLs and of their percent encoding (RFC 3986).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// No part is decoded.
struct url_parts {
  std::string scheme;  ///< in lower case; empty if the text begins with "//"
  bool has_credentials = false;
  std::string host;  ///< without the brackets of an IPv6 address; may be empty
  std::optional<std::string> port;
  std::string target;  ///< the path, the query and the fragment

  /// Whether the URL names only a server, with or without a slash after it.
  [[nodiscard]] bool is_root() const { return target.empty() || target == "/"; }
};

/// Returns nothing unless `text` is a URL with a valid authority. The target may have any visible ASCII character, since
/// servers and file systems accept more than the RFC.
[[nodiscard]] std::optional<url_parts> split_url(std::string_view text);

/// Escapes all but the unreserved characters.
[[nodiscard]] std::string percent_encoded(std::string_view bytes);

/// Returns nothing if a percent sign is not followed by two hexadecimal digits, or for an unescaped zero byte.
/// `form`: "+" is a space.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text, bool form);

}  // namespace quorate
