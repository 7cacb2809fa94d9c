// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/schema_components.hpp"

#include <algorithm>
#include <limits>
#include <locale>

namespace quorate::pages {

namespace {

/// OpenAPI allows only letters, digits, '.', '-' and '_' in the name of a component.
std::string component_name(std::string_view type_name) {
  std::string name;
  for (const auto c : type_name)
    if (std::isalnum(c, std::locale::classic()))
      name += c;
    else if (c != ':' && c != '.')
      name += '_';
    else if (!name.empty() && name.back() != '.')
      name += '.';
  return name;
}

}  // namespace

openapi_json schema_components::refer(const std::string& identity, std::string_view name, schema_use use,
                                      const std::function<openapi_json()>& define) {
  const auto [known, is_new_type] = names_.try_emplace(identity);
  if (is_new_type)
    known->second = take_unique_name(component_name(name), taken_);
  const auto [entry, is_new] =
      schemas_.try_emplace(known->second + (use == schema_use::input ? "-Input" : "-Output"));
  if (is_new)
    entry->second = define();
  return schema_reference(entry->first);
}

void schema_components::move_to(openapi_json& document) {
  auto& all = document["components"]["schemas"];
  for (auto& [name, schema] : schemas_)
    all[name] = std::move(schema);
}

std::string take_unique_name(const std::string& name, std::set<std::string>& taken) {
  auto unique = name;
  for (auto number = 2; !taken.insert(unique).second; ++number)
    unique = name + '_' + std::to_string(number);
  return unique;
}

openapi_json schema_reference(const std::string& name) {
  openapi_json schema;
  schema["$ref"] = "#/components/schemas/" + name;
  return schema;
}

openapi_json basic_schema(std::string_view type, std::string_view format) {
  openapi_json schema;
  schema["type"] = type;
  if (!format.empty())
    schema["format"] = format;
  return schema;
}

openapi_json enum_schema(const std::vector<std::string>& texts) {
  auto schema = basic_schema("string");
  schema["enum"] = texts;
  return schema;
}

openapi_json array_schema(openapi_json items) {
  auto schema = basic_schema("array");
  schema["items"] = std::move(items);
  return schema;
}

openapi_json map_schema(openapi_json values) {
  auto schema = basic_schema("object");
  schema["additionalProperties"] = std::move(values);
  return schema;
}

openapi_json object_schema(schema_use use) {
  auto schema = use == schema_use::input ? map_schema(false) : basic_schema("object");
  schema["properties"] = openapi_json::object();
  return schema;
}

void add_property(openapi_json& object, const std::string& name, openapi_json schema, bool is_required) {
  object["properties"][name] = std::move(schema);
  if (is_required && std::count(object["required"].begin(), object["required"].end(), name) == 0)
    object["required"].push_back(name);
}

openapi_json any_of_schemas(const std::vector<openapi_json>& schemas) {
  openapi_json::array_t distinct;
  for (const auto& schema : schemas)
    if (std::ranges::find(distinct, schema) == distinct.end())
      distinct.push_back(schema);
  if (distinct.size() == 1)
    return distinct.front();
  auto result = openapi_json::object();
  if (!distinct.empty())
    result["anyOf"] = std::move(distinct);
  return result;
}

openapi_json nullable_schema(openapi_json schema) {
  // `nullable` has an effect only beside `type`.
  if (schema.contains("type")) {
    schema["nullable"] = true;
  } else if (schema.contains("anyOf")) {
    schema["anyOf"][0] = nullable_schema(schema["anyOf"][0]);
  } else if (schema.contains("$ref")) {
    auto only_null = nullable_schema(basic_schema("string"));
    only_null["enum"].push_back(nullptr);
    return any_of_schemas({schema, only_null});
  }
  return schema;
}

openapi_json integer_schema(bool is_signed, std::size_t bytes, schema_use use) {
  const auto bits = bytes * 8 - (is_signed ? 1 : 0);
  const auto maximum = std::numeric_limits<std::uint64_t>::max() >> (64 - bits);
  auto schema = basic_schema("integer", bits < 32 ? "int32" : bits < 64 ? "int64" : "uint64");
  schema["minimum"] = is_signed ? -static_cast<std::int64_t>(maximum) - 1 : 0;
  schema["maximum"] = maximum;
  if (bytes < sizeof(std::uint64_t) || use == schema_use::output)
    return schema;
  return any_of_schemas({schema, decimal_string_schema(is_signed)});
}

openapi_json decimal_string_schema(bool is_signed) {
  auto schema = basic_schema("string", is_signed ? "int64" : "uint64");
  schema["pattern"] = is_signed ? "^-?[0-9]{1,19}$" : "^[0-9]{1,20}$";
  return schema;
}

openapi_json real_schema(std::size_t bytes, schema_use use) {
  auto number = basic_schema("number", bytes == sizeof(float) ? "float" : "double");
  if (bytes == sizeof(float) && use == schema_use::input) {
    number["minimum"] = std::numeric_limits<float>::lowest();
    number["maximum"] = std::numeric_limits<float>::max();
  }
  return any_of_schemas({number, enum_schema({"NaN", "Infinity", "-Infinity"})});
}

}  // namespace quorate::pages
