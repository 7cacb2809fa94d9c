// SPDX-License-Identifier: BSD-3-Clause
// The digests by which a replay notices that a step sends other messages than it did. They are stored, so they never change.
#pragma once

#include "actors/hash.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"

namespace quorate {

/// From this level on, a step keeps its digest after its end.
inline constexpr std::uint32_t step_digests_level = 9;

/// Of one question, task, message or event.
[[nodiscard]] inline std::uint32_t message_digest(std::string_view target, const outgoing_message& message) {
  return static_cast<std::uint32_t>(
      hash_bytes(hash_bytes(hash_bytes(0, target), message.type), message.body));
}

/// Adds the digest of a step's next message to that of its earlier ones, which is 0 at first. The result is never 0.
[[nodiscard]] inline std::uint32_t step_digest(std::uint32_t earlier, std::uint32_t message) {
  std::string bytes;
  put_little(bytes, earlier, message);
  return static_cast<std::uint32_t>(hash_bytes(0, bytes)) | 1U;
}

}  // namespace quorate
