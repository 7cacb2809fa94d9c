// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/protobuf_schema.hpp"

#include <google/protobuf/descriptor.h>

#include <optional>

namespace quorate::pages {

namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

openapi_json protobuf_enum_schema(const google::protobuf::EnumDescriptor& type) {
  if (type.full_name() == "google.protobuf.NullValue")
    return openapi_json::object();
  std::vector<std::string> names;
  names.reserve(static_cast<std::size_t>(type.value_count()));
  for (auto index = 0; index < type.value_count(); ++index)
    names.emplace_back(type.value(index)->name());
  // A value that has no name is a number.
  return any_of_schemas({enum_schema(names), integer_schema(true, sizeof(std::int32_t), schema_use::output)});
}

/// Of the field's value, or of one element if it is repeated.
openapi_json protobuf_value_schema(const FieldDescriptor& field, schema_use use,
                                   schema_components& components) {
  const auto type = field.cpp_type();
  switch (type) {
  case FieldDescriptor::CPPTYPE_INT32:
  case FieldDescriptor::CPPTYPE_UINT32:
    return integer_schema(type == FieldDescriptor::CPPTYPE_INT32, sizeof(std::int32_t), use);
  case FieldDescriptor::CPPTYPE_INT64:
  case FieldDescriptor::CPPTYPE_UINT64:
    return use == schema_use::input
               ? integer_schema(type == FieldDescriptor::CPPTYPE_INT64, sizeof(std::int64_t), use)
               : decimal_string_schema(type == FieldDescriptor::CPPTYPE_INT64);
  case FieldDescriptor::CPPTYPE_FLOAT:
    return real_schema(sizeof(float), use);
  case FieldDescriptor::CPPTYPE_DOUBLE:
    return real_schema(sizeof(double), use);
  case FieldDescriptor::CPPTYPE_BOOL:
    return basic_schema("boolean");
  case FieldDescriptor::CPPTYPE_ENUM:
    return protobuf_enum_schema(*field.enum_type());
  case FieldDescriptor::CPPTYPE_STRING:
    return basic_schema("string", field.type() == FieldDescriptor::TYPE_BYTES ? "byte" : "");
  case FieldDescriptor::CPPTYPE_MESSAGE:
    break;
  }
  return protobuf_schema(*field.message_type(), use, components);
}

openapi_json protobuf_field_schema(const FieldDescriptor& field, schema_use use,
                                   schema_components& components) {
  if (field.is_map())
    return map_schema(protobuf_value_schema(*field.message_type()->map_value(), use, components));
  auto value = protobuf_value_schema(field, use, components);
  return field.is_repeated() ? array_schema(std::move(value)) : value;
}

/// Returns nothing for a message whose JSON is an object of its fields.
std::optional<openapi_json> well_known_schema(const Descriptor& type, schema_use use,
                                              schema_components& components) {
  if (type.file()->name() == "google/protobuf/wrappers.proto")
    return protobuf_value_schema(*type.field(0), use, components);
  const std::string_view name{type.full_name()};
  if (name == "google.protobuf.Timestamp")
    return basic_schema("string", "date-time");
  if (name == "google.protobuf.FieldMask")
    return basic_schema("string");
  if (name == "google.protobuf.Value")
    return openapi_json::object();
  if (name == "google.protobuf.ListValue")
    return array_schema(openapi_json::object());
  if (name == "google.protobuf.Struct" || name == "google.protobuf.Any")
    return map_schema(true);
  if (name != "google.protobuf.Duration")
    return std::nullopt;
  auto duration = basic_schema("string");
  duration["pattern"] = R"(^-?[0-9]+(\.[0-9]{1,9})?s$)";
  return duration;
}

/// Matches the objects that have several fields of a oneof: at least one, but not exactly one.
openapi_json oneof_conflict_schema(const google::protobuf::OneofDescriptor& oneof) {
  openapi_json conflict;
  for (auto index = 0; index < oneof.field_count(); ++index) {
    openapi_json has_field;
    has_field["required"].push_back(std::string{oneof.field(index)->name()});
    conflict["anyOf"].push_back(has_field);
    conflict["not"]["oneOf"].push_back(has_field);
  }
  return conflict;
}

openapi_json protobuf_object_schema(const Descriptor& type, schema_use use, schema_components& components) {
  auto schema = object_schema(use);
  for (auto index = 0; index < type.field_count(); ++index) {
    const auto& field = *type.field(index);
    add_property(schema, std::string{field.name()}, protobuf_field_schema(field, use, components),
                 field.is_required() || (use == schema_use::output && !field.has_presence()));
  }
  for (auto index = 0; index < type.real_oneof_decl_count(); ++index)
    schema["not"]["anyOf"].push_back(oneof_conflict_schema(*type.oneof_decl(index)));
  return schema;
}

}  // namespace

openapi_json protobuf_schema(const Descriptor& type, schema_use use, schema_components& components) {
  if (auto special = well_known_schema(type, use, components))
    return std::move(*special);
  const std::string_view name{type.full_name()};
  return components.refer("protobuf " + std::string{name}, name, use,
                          [&] { return protobuf_object_schema(type, use, components); });
}

}  // namespace quorate::pages
