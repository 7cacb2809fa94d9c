// SPDX-License-Identifier: BSD-3-Clause
// Converts the messages and responses of replicated actors from and to JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace google::protobuf {
class Message;
}

namespace quorate {

namespace detail {
struct inspected_type;
}

/// Returns the encoded message for JSON in Protobuf's mapping. Throws std::invalid_argument with the reason,
/// for example an unknown field.
[[nodiscard]] std::string message_from_json(const google::protobuf::Message& prototype,
                                            std::string_view json);

/// Whether responses with this message_handler::response_name have a JSON form even without a response_type.
[[nodiscard]] bool has_json_form(std::string_view response_name);

/// Returns the JSON for an encoded response, or nothing if it is malformed. A Protobuf message has the field
/// names of its .proto file and includes default values. void is an empty object.
[[nodiscard]] std::optional<std::string> response_to_json(const std::string& response_name,
                                                          std::string_view bytes);

/// The same for any response. `type` is message_handler::response_type.
[[nodiscard]] std::optional<std::string> response_to_json(const std::string& response_name,
                                                          std::string_view bytes,
                                                          const detail::inspected_type* type);

/// Returns the JSON for an encoded message or event with this `message_name`. Nothing if it is malformed, or if this
/// program has no such type.
[[nodiscard]] std::optional<std::string> stored_message_to_json(const std::string& type,
                                                                std::string_view bytes);

/// The inverse, for the types whose `message_name` this program uses. Throws std::invalid_argument with the reason.
[[nodiscard]] std::string stored_message_from_json(const std::string& type, std::string_view json);

/// Returns the JSON fields "body", "body_base64" or both for such a message, without braces.
[[nodiscard]] std::string stored_body_fields(const std::string& type, std::string_view bytes);

}  // namespace quorate
