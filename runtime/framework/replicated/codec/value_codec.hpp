// SPDX-License-Identifier: BSD-3-Clause
// The non-template part of quorate/codec.hpp.
#pragma once

#include "runtime/framework/schema/encoding_scope.hpp"

#include <caf/deserializer.hpp>
#include <caf/serializer.hpp>

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

namespace google::protobuf {
class Message;
}

namespace quorate::detail {

template <class T>
concept protobuf_message = std::derived_from<T, google::protobuf::Message>;

struct decode_options {
  /// A struct of QUORATE_FIELDS keeps the default of a member that the bytes lack, unless they also have an unknown field.
  bool allows_missing_fields = true;
  /// If not null, it gets a clause that names the field at which decoding has failed.
  std::string* cause = nullptr;
  /// Refuses a value that a later release has appended to an enum, and a double that a float cannot hold.
  bool refuses_later_values = false;
  bool refuses_unknown_fields = false;
};

/// Serializes with map entries in key order. Throws std::invalid_argument if the result could not be parsed.
[[nodiscard]] std::string encode_protobuf(const google::protobuf::Message& message);
[[nodiscard]] bool decode_protobuf(std::string_view bytes, google::protobuf::Message& message,
                                   const decode_options& options = {});
/// The deterministic wire format without any check, or the text format.
[[nodiscard]] std::string inspected_bytes(const google::protobuf::Message& message, bool as_text);

/// Runs `save` on a serializer and returns the bytes. Throws std::invalid_argument if it fails.
[[nodiscard]] std::string encode_inspected(bool (*save)(caf::serializer&, const void*), const void* value);
/// Runs `load` on a deserializer. Returns whether it succeeded and consumed all of `bytes`.
[[nodiscard]] bool decode_inspected(std::string_view bytes, bool (*load)(caf::deserializer&, void*),
                                    void* value, const decode_options& options = {});

/// Returns the value of message_handler::response_name for T.
template <class T>
[[nodiscard]] std::string response_name() {
  if constexpr (protobuf_message<T>)
    return std::string{T::descriptor()->full_name()};
  else if constexpr (std::is_void_v<T>)
    return "void";
  else if constexpr (std::same_as<T, bool>)
    return "bool";
  else if constexpr (std::is_integral_v<T>)
    return std::is_signed_v<T> ? "int64" : "uint64";
  else if constexpr (std::same_as<T, float> || std::same_as<T, double>)
    return "double";
  else if constexpr (std::same_as<T, std::string>)
    return "string";
  else
    return "struct";
}

}  // namespace quorate::detail
