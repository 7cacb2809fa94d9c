// SPDX-License-Identifier: BSD-3-Clause
// Recognizes a repeated access change under an idempotency key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

struct change_identity {
  /// The change without the fields that differ each time a client sends the same request.
  std::string stable_bytes;
  /// If not empty, the error for a repeat of the successful change, because its response cannot be given
  /// again.
  std::string repeat_error = {};
};

/// Returns the identity of a serialized access::Change. Returns nothing if it is malformed, or if it is a
/// login: a login undoes nothing, and a client that retries one needs a token that works.
[[nodiscard]] std::optional<change_identity> identity_of_change(std::string_view bytes, std::uint32_t level);

}  // namespace quorate
