// SPDX-License-Identifier: BSD-3-Clause
// The headers that may precede the service's number in a command's body: a sequence header, and then a fence.
#pragma once

#include "actors/bytes.hpp"
#include "actors/service.hpp"

#include <string>

namespace quorate {

/// Below this feature level, `fence_service` is rejected like any unknown one.
inline constexpr std::uint32_t fences_level = 10;
/// A command for this service wraps a command for another one, behind a `fence_header`.
inline constexpr service_id fence_service = 4;
/// The precondition_failed result of a command whose fence has a stale token.
inline constexpr std::string_view stale_instance_text =
    "The command was not executed, because a later instance has replaced its sender.";

/// Names the instance of a singleton or of a virtual actor that sends a command.
struct fence_header {
  std::string_view pool;
  std::uint8_t partition = 0;
  std::uint64_t term = 0;      ///< the first token of its lease
  std::uint64_t instance = 0;  ///< a hash of the pool and the key
  std::uint64_t token = 0;

  [[nodiscard]] std::string encode() const {
    std::string bytes;
    put_little(bytes, fence_service, partition, term, instance, token,
               static_cast<std::uint8_t>(pool.size()));
    return bytes.append(pool);
  }
};

/// The parts of a command's body. A missing header is empty.
struct command_parts {
  std::string_view sequence;
  std::string_view fence;
  std::string_view command;  ///< begins with its service's number

  /// \pre it has one
  [[nodiscard]] fence_header read_fence() const {
    byte_reader in{fence.substr(1)};
    fence_header header{{},
                        in.little<std::uint8_t>(),
                        in.little<std::uint64_t>(),
                        in.little<std::uint64_t>(),
                        in.little<std::uint64_t>()};
    header.pool = in.take(in.little<std::uint8_t>());
    return header;
  }
};

[[nodiscard]] inline command_parts split_headers(std::string_view body) {
  constexpr std::size_t fixed_fence_bytes = 27;
  command_parts parts;
  if (body.size() >= sequence_header_bytes && body.front() == static_cast<char>(sequence_service))
    parts.sequence = body.substr(0, sequence_header_bytes);
  body.remove_prefix(parts.sequence.size());
  if (body.size() >= fixed_fence_bytes && body.front() == static_cast<char>(fence_service))
    if (const auto bytes = fixed_fence_bytes + static_cast<std::uint8_t>(body[fixed_fence_bytes - 1]);
        bytes <= body.size())
      parts.fence = body.substr(0, bytes);
  parts.command = body.substr(parts.fence.size());
  return parts;
}

}  // namespace quorate
