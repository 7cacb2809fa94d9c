// SPDX-License-Identifier: BSD-3-Clause
// Recognizes the requests that a browser sends for a web page of another origin.
#pragma once

#include "runtime/ports/http/http_headers.hpp"

namespace quorate {

/// Whether the value of an Origin header names the host and port of a Host header. False for "null".
[[nodiscard]] bool is_origin_of(std::string_view origin, std::string_view host);

/// Whether the request must not write: a browser adds its user's certificate and password, and reaches private addresses,
/// whichever page causes the request. It does not consider allowed origins.
/// Source: WHATWG Fetch Standard, "Origin header"; W3C Fetch Metadata Request Headers.
[[nodiscard]] bool is_from_foreign_page(const request_fields& fields);

}  // namespace quorate
