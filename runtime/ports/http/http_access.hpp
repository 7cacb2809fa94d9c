// SPDX-License-Identifier: BSD-3-Clause
// Translates between HTTP and the node's access control.
#pragma once

#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/http/http_answer.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <string_view>

namespace quorate {

/// Parses the Authorization header. The result points into both arguments.
[[nodiscard]] client_credentials credentials_of(const request_fields& fields, std::string_view certificate);

[[nodiscard]] required_right right_of(page_right right);
[[nodiscard]] audit_class audit_class_of(const http_page& page, std::string_view method);

/// Whether a 401 should offer Basic authentication, at which a browser opens its password dialog. That is
/// wanted when the user entered the URL, but not for a request that a web page caused, such as the console's.
[[nodiscard]] bool offers_basic(const request_fields& fields);

/// The response to a denied request, with its challenges or Retry-After.
[[nodiscard]] http_answer answer_of(const denial& why, bool offer_basic = true);
/// The same, with the ways to authenticate that this request has.
[[nodiscard]] http_answer answer_of(const denial& why, const request_fields& fields);

}  // namespace quorate
