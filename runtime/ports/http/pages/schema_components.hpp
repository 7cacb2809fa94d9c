// SPDX-License-Identifier: BSD-3-Clause
// The named schemas that a program's types add to the OpenAPI document, and the parts that schemas are built from.
// Source: OpenAPI Specification 3.0.3, "Schema Object".
#pragma once

#include <nlohmann/json.hpp>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate::pages {

using openapi_json = nlohmann::ordered_json;

/// A type has two schemas, because a request may omit fields that a response always has.
/// A node accepts all that is valid as `input`, unless the program's own code refuses it. All that it prints is valid
/// as `output`.
enum class schema_use : std::uint8_t { input, output };

class schema_components {
public:
  /// Returns a reference to the schema of a type, which `define` makes at the first call. It may refer to itself.
  /// `identity` tells apart types with the same name. The schema's name is "NAME-Input" or "NAME-Output", unlike any
  /// built-in one.
  openapi_json refer(const std::string& identity, std::string_view name, schema_use use,
                     const std::function<openapi_json()>& define);

  void move_to(openapi_json& document);

private:
  std::map<std::string, std::string> names_;  ///< by identity
  std::set<std::string> taken_;
  std::map<std::string, openapi_json> schemas_;
};

/// Returns `name`, with a number behind it if that is in `taken`, and adds the result there.
[[nodiscard]] std::string take_unique_name(const std::string& name, std::set<std::string>& taken);

[[nodiscard]] openapi_json schema_reference(const std::string& name);
/// `format` may be empty.
[[nodiscard]] openapi_json basic_schema(std::string_view type, std::string_view format = {});
[[nodiscard]] openapi_json enum_schema(const std::vector<std::string>& texts);
[[nodiscard]] openapi_json array_schema(openapi_json items);
[[nodiscard]] openapi_json map_schema(openapi_json values);
/// An object without fields. As `input`, it allows only those that `add_property` adds.
[[nodiscard]] openapi_json object_schema(schema_use use);
void add_property(openapi_json& object, const std::string& name, openapi_json schema, bool is_required);
/// Drops repeated schemas, and returns a single one as it is.
[[nodiscard]] openapi_json any_of_schemas(const std::vector<openapi_json>& schemas);
[[nodiscard]] openapi_json nullable_schema(openapi_json schema);
/// As `input`, an integer of 8 bytes may also be a string, because JavaScript would round it.
[[nodiscard]] openapi_json integer_schema(bool is_signed, std::size_t bytes, schema_use use);
[[nodiscard]] openapi_json decimal_string_schema(bool is_signed);
/// A number, or one of the strings for those that are not finite.
[[nodiscard]] openapi_json real_schema(std::size_t bytes, schema_use use);

}  // namespace quorate::pages
