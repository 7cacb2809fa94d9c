// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/message_schemas.hpp"

#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"
#include "runtime/ports/http/pages/protobuf_schema.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>

namespace quorate::pages {

namespace {

using value_form = detail::value_shape::form;

/// A node prints a string for a number that is not finite, and only an `extended_double` accepts one.
openapi_json struct_real_schema(std::size_t bytes, schema_use use) {
  auto schema = real_schema(bytes, use);
  return use == schema_use::input ? schema["anyOf"][0] : schema;
}

/// A node prints a value without a name as its number.
openapi_json struct_enum_schema(const detail::enum_description& type, schema_use use) {
  std::vector<std::string> names;
  auto numbers = integer_schema(type.is_signed, type.bytes, schema_use::output);
  for (const auto& [number, name] : type.values) {
    names.push_back(name);
    if (use == schema_use::input && !type.is_open)
      numbers["enum"].push_back(number);
  }
  return names.empty() ? numbers : any_of_schemas({enum_schema(names), numbers});
}

openapi_json struct_string_schema(schema_use use, schema_components& components) {
  return any_of_schemas({basic_schema("string"), components.refer("bytes", "quorate.Bytes", use, [use] {
                           auto bytes = object_schema(use);
                           bytes["description"] = "A string that is not UTF-8.";
                           add_property(bytes, "base64", basic_schema("string", "byte"), true);
                           return bytes;
                         })});
}

openapi_json variant_tag_schema(const detail::value_shape& variant) {
  std::vector<std::string> names;
  for (const auto id : variant.types)
    if (auto name = detail::alternative_name(id); std::ranges::count(names, name) == 0)
      names.push_back(std::move(name));
  auto schema = enum_schema(names);
  schema["description"] = "The alternative of the variant. A request needs it if an object fits several.";
  return schema;
}

/// Returns the name of an unnamed struct: that of the whole type, and the fields that lead to it.
std::string nested_struct_name(std::string name, const std::string& pointer) {
  name += pointer + '/';
  for (auto at = name.find("/0/"); at != std::string::npos; at = name.find("/0/"))
    name.erase(at, 2);
  name.pop_back();
  std::ranges::replace(name, '/', '.');
  return name;
}

/// A long tuple has one schema for all its positions.
openapi_json tuple_schema(const std::vector<openapi_json>& parts, std::size_t size) {
  auto schema = array_schema(any_of_schemas(parts));
  schema["minItems"] = size;
  schema["maxItems"] = size;
  // OpenAPI 3.0 cannot give each position a type. The extension has the meaning of the keyword in 3.1.
  if (std::ranges::adjacent_find(parts, std::not_equal_to{}) != parts.end())
    schema["x-prefixItems"] = parts;
  return schema;
}

const google::protobuf::Descriptor* find_protobuf_type(const std::string& name) {
  return google::protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(name);
}

}  // namespace

openapi_json message_schemas::of_message(const message_handler& handler) {
  if (handler.prototype != nullptr)
    return protobuf_schema(*handler.prototype->GetDescriptor(), schema_use::input, components_);
  return of_part(explore(*handler.message_type, handler.name), "", schema_use::input);
}

openapi_json message_schemas::of_response(const message_handler& handler) {
  constexpr auto use = schema_use::output;
  const auto& name = handler.response_name;
  if (!has_json_form(name)) {
    const auto own_name = detail::registered_name(handler.response_type);
    return of_part(explore(*handler.response_type, own_name.value_or(handler.name + ".Response")), "", use);
  }
  if (name == "void")
    return schema_reference("Empty");
  if (name == "bool" || name == "string")
    return name == "bool" ? basic_schema("boolean") : struct_string_schema(use, components_);
  if (name == "int64" || name == "uint64")
    return integer_schema(name == "int64", sizeof(std::int64_t), use);
  if (name == "double")
    return struct_real_schema(sizeof(double), use);
  return of_stored(name).value_or(openapi_json::object());
}

std::optional<openapi_json> message_schemas::of_stored(const std::string& type_name, schema_use use) {
  if (type_name.empty())
    return std::nullopt;
  if (const auto* message = find_protobuf_type(type_name))
    return protobuf_schema(*message, use, components_);
  std::vector<openapi_json> schemas;
  for (const auto& type : detail::stored_types_named(type_name))
    schemas.push_back(of_part(explore(type, type_name), "", use));
  if (schemas.empty())
    return std::nullopt;
  return any_of_schemas(schemas);
}

openapi_json message_schemas::of_row(const std::string& actor, const detail::stored_collection& stored) {
  constexpr auto use = schema_use::input;
  auto row = object_schema(use);
  add_property(row, "name", enum_schema({stored.name}), true);
  add_property(row, "version", basic_schema("string"), true);
  std::vector<openapi_json> parts;
  parts.reserve(stored.key.size());
  for (const auto& part : stored.key)
    parts.push_back(part.is_string
                        ? basic_schema("string")
                        : openapi_json{{"type", "integer"}, {"minimum", part.least}, {"maximum", part.most}});
  if (stored.is_map)
    add_property(row, "entry", parts.size() == 1 ? parts.front() : tuple_schema(parts, parts.size()), true);
  if (stored.prototype != nullptr)
    add_property(row, "value", protobuf_schema(*stored.prototype->GetDescriptor(), use, components_), false);
  else if (stored.type != nullptr)
    add_property(row, "value",
                 of_part(explore(*stored.type,
                                 detail::registered_name(stored.type).value_or(actor + "." + stored.name)),
                         "", use),
                 false);
  add_property(row, "value_base64", basic_schema("string", "byte"), false);
  add_property(row, "erase", basic_schema("boolean"), false);
  return row;
}

message_schemas::explored_type& message_schemas::explore(const detail::inspected_type& type,
                                                         const std::string& name) {
  const auto known = std::ranges::find_if(explored_, [&](const explored_type& one) {
    return one.type.load == type.load && one.type.construct == type.construct;
  });
  if (known != explored_.end())
    return *known;
  return explored_.emplace_back(
      explored_type{type, detail::type_shape{type}, name, "struct " + std::to_string(explored_.size())});
}

openapi_json message_schemas::of_caf_type(caf::type_id_t id, schema_use use) {
  const auto type = detail::describe_caf_type(id);
  return type ? of_part(explore(*type, detail::alternative_name(id)), "", use) : openapi_json::object();
}

openapi_json message_schemas::of_part(explored_type& whole, const std::string& pointer, schema_use use) {
  const auto& value = whole.shape.value_at(pointer);
  switch (value.kind) {
  case value_form::boolean:
    return basic_schema("boolean");
  case value_form::signed_integer:
  case value_form::unsigned_integer:
    return integer_schema(value.kind == value_form::signed_integer, value.size, use);
  case value_form::real:
    return struct_real_schema(value.size, use);
  case value_form::enumeration:
    return struct_enum_schema(*value.names, use);
  case value_form::text:
    return struct_string_schema(use, components_);
  case value_form::bytes:
    return basic_schema("string", "byte");
  case value_form::list:
    return array_schema(of_part(whole, pointer + "/0", use));
  case value_form::tuple:
    return of_tuple(whole, pointer, use);
  case value_form::map:
    return of_map(whole, pointer, use);
  case value_form::variant: {
    std::vector<openapi_json> alternatives;
    alternatives.reserve(value.types.size());
    for (const auto id : value.types)
      alternatives.push_back(of_caf_type(id, use));
    return any_of_schemas(alternatives);
  }
  case value_form::object:
    return refer_to_struct(whole, pointer, use);
  case value_form::protobuf:
    return protobuf_schema(*value.descriptor, use, components_);
  case value_form::unknown:
    break;
  }
  return openapi_json::object();
}

openapi_json message_schemas::of_tuple(explored_type& whole, const std::string& pointer, schema_use use) {
  std::vector<openapi_json> parts;
  for (const auto& part : whole.shape.parts_of(pointer))
    parts.push_back(of_part(whole, part, use));
  return tuple_schema(parts, whole.shape.value_at(pointer).size);
}

openapi_json message_schemas::of_map(explored_type& whole, const std::string& pointer, schema_use use) {
  auto pairs = array_schema(of_part(whole, pointer + "/0", use));
  const auto key = whole.shape.value_at(pointer + "/0/0").kind;
  if (use == schema_use::output ||
      (key != value_form::text && key != value_form::signed_integer && key != value_form::unsigned_integer))
    return pairs;
  return any_of_schemas({pairs, map_schema(of_part(whole, pointer + "/0/1", use))});
}

openapi_json message_schemas::refer_to_struct(explored_type& whole, const std::string& pointer,
                                              schema_use use) {
  if (const auto& ids = whole.shape.value_at(pointer).types; !ids.empty()) {
    auto& own = explore(*detail::describe_caf_type(ids.front()), detail::alternative_name(ids.front()));
    return components_.refer(own.identity, own.name, use, [&] { return define_struct(own, "", use); });
  }
  const auto known = std::ranges::find_if(whole.objects, [&](const std::string& other) {
    return other == pointer || whole.shape.is_same_object(other, pointer);
  });
  const auto first = known != whole.objects.end() ? *known : whole.objects.emplace_back(pointer);
  return components_.refer(whole.identity + first, nested_struct_name(whole.name, first), use,
                           [&] { return define_struct(whole, first, use); });
}

openapi_json message_schemas::define_struct(explored_type& whole, const std::string& pointer,
                                            schema_use use) {
  const auto& object = whole.shape.object_at(pointer);
  const auto is_input = use == schema_use::input;
  const auto defaults = openapi_json::parse(object.defaults.empty() ? "{}" : object.defaults);
  auto schema = object_schema(use);
  for (const auto& field : object.fields) {
    const auto part = detail::type_shape::field_pointer(pointer, field.name);
    auto property = of_part(whole, part, use);
    // An empty optional is printed as null if its default has a value.
    const auto is_printed = !field.is_optional || !defaults.value(field.name, openapi_json{}).is_null();
    if (field.is_optional && (is_input || is_printed))
      property = nullable_schema(std::move(property));
    // OpenAPI 3.0 ignores all that stands beside a reference.
    if (is_input && (field.is_defaulted || field.is_optional) && defaults.contains(field.name) &&
        !defaults[field.name].is_null() && !property.contains("$ref"))
      property["default"] = defaults[field.name];
    add_property(schema, field.name, std::move(property),
                 is_input ? !field.is_optional && !field.is_defaulted : is_printed);
    if (const auto& value = whole.shape.value_at(part); value.kind == value_form::variant)
      add_property(schema, detail::variant_tag(field.name), variant_tag_schema(value),
                   !is_input && !field.is_optional);
  }
  if (!object.is_complete) {
    schema["description"] = "It may have further fields: its inspect function has refused the sample values.";
    schema["additionalProperties"] = true;
  }
  return schema;
}

}  // namespace quorate::pages
