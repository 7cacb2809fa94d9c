// SPDX-License-Identifier: BSD-3-Clause
// The response headers that keep a browser from running a client's bytes as a page.
#pragma once

#include "runtime/ports/http/http_answer.hpp"

#include <string_view>

namespace quorate {

/// Returns the header lines to add to a response, each after a line break. Anything but the node's own JSON
/// is sandboxed: it gets an opaque origin, runs no script and loads nothing. An endpoint that serves a real
/// page, as the console does, opts out by setting its own Content-Security-Policy.
[[nodiscard]] inline std::string_view security_headers_for(const http_answer& answer) {
  constexpr std::string_view no_sniffing = "\r\nX-Content-Type-Options: nosniff";
  constexpr std::string_view sandbox =
      "\r\nX-Content-Type-Options: nosniff\r\nContent-Security-Policy: sandbox; default-src 'none'";
  const auto has = [&](std::string_view line) {
    return answer.fields.lines().find(line) != std::string::npos;
  };
  if (has("\r\nContent-Security-Policy:"))
    return has(no_sniffing) ? std::string_view{} : no_sniffing;
  return answer.own_type.empty() && answer.type == "application/json" ? no_sniffing : sandbox;
}

}  // namespace quorate
