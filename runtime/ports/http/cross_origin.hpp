// SPDX-License-Identifier: BSD-3-Clause
// Cross-origin resource sharing (CORS) for the web pages that the configuration allows.
#pragma once

#include "runtime/ports/http/http_answer.hpp"

#include <algorithm>
#include <span>

// Source: WHATWG Fetch Standard, "CORS protocol". No response has Access-Control-Allow-Credentials, so a page
// cannot read one for which the browser has added a certificate, password or cookie.
namespace quorate::cross_origin {

/// Returns the element of `allowed` that the request comes from, or an empty view. A page of the node itself, such
/// as the console, never counts.
[[nodiscard]] inline std::string_view allowed_origin(std::span<const std::string> allowed,
                                                     const request_fields& fields) {
  const auto found = std::ranges::find(allowed, fields.origin);
  return found == allowed.end() || fields.fetch_site == "same-origin" ? std::string_view{}
                                                                      : std::string_view{*found};
}

/// The response to OPTIONS from an allowed origin. It is the same for all paths, so that a page can read a 404.
[[nodiscard]] inline http_answer preflight_answer() {
  http_answer answer;
  answer.fields.add("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, PATCH, DELETE");
  // The wildcard does not include Authorization.
  answer.fields.add("Access-Control-Allow-Headers", "Authorization, *");
  answer.fields.add("Access-Control-Max-Age", "600");
  return answer;
}

/// Completes any response of a node that allows some origins. `origin` is the result of `allowed_origin`.
inline void add_fields(answer_fields& fields, std::string_view origin) {
  // Also without an origin: a cache must not give that response to a page.
  fields.add("Vary", "Origin");
  if (origin.empty())
    return;
  fields.add("Access-Control-Allow-Origin", origin);
  fields.add("Access-Control-Expose-Headers", "*");
}

}  // namespace quorate::cross_origin
