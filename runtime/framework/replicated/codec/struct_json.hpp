// SPDX-License-Identifier: BSD-3-Clause
// Converts between stored structs and JSON. docs/reference/http.md defines the mapping.
#pragma once

#include "runtime/base/json/json_document.hpp"
#include "runtime/framework/replicated/codec/inspected_type.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::detail {

/// Returns nothing if CAF has no type with this ID.
[[nodiscard]] std::optional<inspected_type> describe_caf_type(caf::type_id_t id);

/// Returns the structs and basic types that `stored_message_to_json` may use for this `message_name`.
[[nodiscard]] std::vector<inspected_type> stored_types_named(const std::string& name);

/// Returns the `message_name` of a type, or nothing if the program never uses one for it.
[[nodiscard]] std::optional<std::string> registered_name(const inspected_type* type);

/// Returns a default-constructed object.
[[nodiscard]] std::shared_ptr<void> make_inspected(const inspected_type& type);

/// Returns the name of the JSON field that says which alternative the variant `field` holds.
[[nodiscard]] std::string variant_tag(caf::string_view field);

/// Returns a type's name, or its ID if the program has not registered it with CAF.
[[nodiscard]] std::string alternative_name(caf::type_id_t id);

/// Whether `name` is `full_name`, with or without its namespace or package.
[[nodiscard]] bool names_type(std::string_view name, std::string_view full_name);

struct struct_json {
  std::string text;
  bool is_plain = true;  ///< it has no Protobuf message, and all its strings are UTF-8
};

/// Returns nothing if the bytes are malformed.
[[nodiscard]] std::optional<struct_json> struct_to_json(const inspected_type& type, std::string_view bytes);

/// The same for an object of that type. Returns nothing if its `inspect` fails.
[[nodiscard]] std::optional<struct_json> inspected_to_json(const inspected_type& type, const void* object);

enum class json_origin : std::uint8_t {
  client,  ///< it may omit the fields of QUORATE_DEFAULTS; numbers must be finite, and enum values have a name
  node     ///< an administrator's copy of what a node has printed: all fields, with any value
};

/// Returns an object of the type. Throws std::invalid_argument with the path of a wrong field.
[[nodiscard]] std::shared_ptr<void>
inspected_from_json(const inspected_type& type, const encoding::json_value& given, json_origin origin);

/// The same from a text, and encoded.
[[nodiscard]] std::string struct_from_json(const inspected_type& type, std::string_view text,
                                           json_origin origin = json_origin::client);

}  // namespace quorate::detail
