// SPDX-License-Identifier: BSD-3-Clause
// Decodes and answers the most frequent command without Protobuf objects.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::kvs {

/// Points into the command.
struct plain_put {
  std::string_view key;
  std::string_view value;
};

/// The key and value if `command` is a valid put with no other field. Nothing means that it needs the general
/// parser.
[[nodiscard]] std::optional<plain_put> parse_plain_put(std::string_view command);

/// The serialized msg::Answer to a put. \pre no argument is 0
[[nodiscard]] std::string plain_put_answer(std::uint64_t revision, std::uint64_t version,
                                           std::uint64_t create);

}  // namespace quorate::kvs
