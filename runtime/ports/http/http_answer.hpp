// SPDX-License-Identifier: BSD-3-Clause
// Answers as a client is to see them.
#pragma once

#include "actors/errors.hpp"
#include "actors/payload.hpp"
#include "runtime/ports/http/http_errors.hpp"
#include "runtime/ports/http/http_headers.hpp"
#include "runtime/ports/http/http_methods.hpp"

#include <functional>
#include <string>

namespace quorate {

struct http_answer {
  unsigned status = 200;
  std::string body;  ///< of this type, or nothing
  std::string_view type = "application/json";
  std::string own_type = {};  ///< instead, where it is none of ours
  answer_fields fields = {};
  bool retry = false;     ///< with Retry-After: 1
  method_set allow = {};  ///< the methods to name in Allow; empty where there is nothing to say
  /// Makes the body, piece by piece, as the client takes it: appends the next piece and returns whether there is more. Empty:
  /// `body` is all. On the gateway's thread.
  std::function<bool(std::string&)> pieces = {};
};

/// {"status":"error","error":code,"message":message} with the error's status; 429 and 503 come with
/// Retry-After.
[[nodiscard, gnu::cold]] http_answer error_answer(http_error error, std::string_view message);

/// The same with further `fields`, which are JSON text such as `"loading":true`, or empty.
[[nodiscard, gnu::cold]] http_answer error_answer(http_error error, std::string_view message,
                                                  std::string_view fields);

/// The same for a failure of the cluster; where `message` is empty, with a sentence of ours.
[[nodiscard, gnu::cold]] http_answer error_answer(errc code, std::string_view message);

/// The same with the fields of the message's error_detail.
[[nodiscard, gnu::cold]] http_answer detailed_error_answer(errc code, const payload& message);

/// The code in an answer that `error_answer` has made; "ok" for any other.
[[nodiscard]] std::string error_code_of(const http_answer& answer);

/// What we say of a failure of the cluster where nobody has said more.
[[nodiscard]] std::string_view sentence_of(errc code);

/// "The key is larger than key_bytes_max (4096 bytes)."
[[nodiscard, gnu::cold]] http_answer too_large_answer(std::string_view what, std::string_view limit,
                                                      std::size_t bytes);

}  // namespace quorate
