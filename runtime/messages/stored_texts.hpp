// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include "actors/errors.hpp"
#include "actors/payload.hpp"

#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// Maps a text produced while applying the log to the wording that clients see.
/// Rejection texts are saved in session and idempotency rows and enter the state hash, so changing them at
/// their source would make a mixed-version cluster diverge. Change `display` instead.
/// Invariant: no `display` matches a `stored` pattern, so translating twice is harmless.
struct stored_text {
  errc code;                 ///< errc::ok for entries of the access control history
  std::string_view stored;   ///< each "{}" matches a name or a number
  std::string_view display;  ///< has the same placeholders, in the same order
};

/// Returns the translation table. The first matching row applies.
[[nodiscard]] std::span<const stored_text> stored_texts();

/// Returns the wording for clients, or `text` itself if no row matches both the code and the whole text.
/// The result must never be written to replicated state.
[[nodiscard]] std::string display_text(errc code, std::string_view text);

/// Translates the body of an error response in place. Successful responses are left unchanged.
void translate_error(errc code, payload& body);

}  // namespace quorate
