// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/shape_builder.hpp"

#include "runtime/framework/replicated/codec/struct_json.hpp"
#include "runtime/framework/replicated/codec/type_shape.hpp"
#include "runtime/framework/schema/shape_change.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <cxxabi.h>

#include <cstdlib>
#include <map>

namespace quorate::detail {

namespace {

using schema_wire::Type;

/// Of the handwritten structs within one another, in case a recursive one is not recognized.
constexpr std::size_t probed_depth_max = 8;

class wire_shape_builder final : public shape_builder {
public:
  [[nodiscard]] schema_wire::Shape take() { return std::move(shape_); }

  std::uint32_t add(kind what, std::initializer_list<shape_function> parts, std::size_t size, bool is_signed,
                    std::string_view detail) override {
    const auto [index, type] = begin(static_cast<Type::Kind>(what), size, is_signed, detail);
    for (const auto part : parts)
      type.add_parts(part(*this));
    return index;
  }
  std::uint32_t add_time(shape_function count, std::intmax_t numerator, std::intmax_t denominator,
                         bool is_point) override {
    const auto index = count(*this);
    at(index).set_detail((is_point ? "time in " : "duration in ") + std::to_string(numerator) +
                         (denominator == 1 ? "" : "/" + std::to_string(denominator)) + " s");
    return index;
  }
  std::uint32_t add_variant(std::initializer_list<alternative> alternatives) override {
    const auto [index, type] = begin(Type::VARIANT);
    for (const auto& [name, shape] : alternatives)
      add_field(type, name, shape(*this));
    return index;
  }
  std::uint32_t add_wrapped(shape_function value, bool is_optional) override {
    const auto [index, type] = begin(Type::STRUCT);
    add_field(type, "value", value(*this)).set_is_optional(is_optional);
    return index;
  }

  std::uint32_t add_struct(const struct_description& described) override {
    if (const auto known = recall(&described))
      return *known;
    const auto [index, type] = begin(Type::STRUCT);
    // In the stored order, so that reordering the members changes nothing.
    for (const auto position : described.stored_order) {
      const auto& member = described.members[position];
      auto& field = add_field(type, member.name, add_member(member));
      field.set_is_optional(member.is_optional);
      field.set_is_listed(true);
      field.set_is_defaulted(member.is_defaulted);
      if (const auto& absent = described.absent_value(position, omission::all_defaults))
        field.set_absent(*absent);
    }
    for (const auto name : described.retired)
      type.add_retired(std::string{name});
    return index;
  }
  std::uint32_t add_enum(const enum_description& described) override {
    const auto [index, type] = begin(Type::ENUM, 8 * described.bytes, described.is_signed);
    for (const auto& [number, name] : described.values)
      add_value(type, name, number);
    return index;
  }

  std::uint32_t add_message(const google::protobuf::Descriptor& described) override {
    if (const auto known = recall(&described))
      return *known;
    const auto [index, type] = begin(Type::PROTOBUF);
    for (auto position = 0; position < described.field_count(); ++position) {
      const auto& one = *described.field(position);
      auto& field = add_field(type, one.name(), add_numbered_field(one));
      field.set_number(static_cast<std::uint32_t>(one.number()));
      field.set_is_optional(!one.is_required());
      if (const auto* oneof = one.real_containing_oneof())
        field.set_oneof(std::string{oneof->name()});
      if (google::protobuf::FieldDescriptorProto source; one.has_default_value()) {
        one.CopyTo(&source);
        field.set_absent(source.default_value());
      }
    }
    for (auto position = 0; position < described.reserved_range_count(); ++position) {
      type.add_reserved(static_cast<std::uint32_t>(described.reserved_range(position)->start));
      type.add_reserved(static_cast<std::uint32_t>(described.reserved_range(position)->end - 1));
    }
    return index;
  }

  std::uint32_t add_inspected(const inspected_type* type, const enum_description* names) override {
    if (type == nullptr)
      return begin(Type::UNKNOWN).first;
    type_shape probed{*type};
    const auto form = probed.value_at("").kind;
    if (names != nullptr && (form == probed_form::signed_integer || form == probed_form::unsigned_integer))
      return add_enum(*names);
    outer_objects outer;
    return add_probed(probed, "", outer);
  }

private:
  using probed_form = value_shape::form;
  /// The pointers and indices of the handwritten structs around a part.
  using outer_objects = std::vector<std::pair<std::string, std::uint32_t>>;

  Type& at(std::uint32_t index) { return *shape_.mutable_types(static_cast<int>(index)); }
  /// The reference stays valid while further types are added.
  std::pair<std::uint32_t, Type&> begin(Type::Kind what, std::size_t size = 0, bool is_signed = false,
                                        std::string_view detail = {}) {
    auto& type = *shape_.add_types();
    type.set_kind(what);
    type.set_size(static_cast<std::uint32_t>(size));
    type.set_is_signed(is_signed);
    type.set_detail(std::string{detail});
    return {static_cast<std::uint32_t>(shape_.types_size() - 1), type};
  }
  /// Returns the index of a type that has been begun. Otherwise the caller must begin it next.
  std::optional<std::uint32_t> recall(const void* identity) {
    const auto [known, is_new] = begun_.try_emplace(identity, shape_.types_size());
    return is_new ? std::nullopt : std::optional{known->second};
  }
  static schema_wire::Field& add_field(Type& type, std::string_view name, std::uint32_t index) {
    auto& field = *type.add_fields();
    field.set_name(schema_name(name));
    field.set_type(index);
    return field;
  }
  static void add_value(Type& type, std::string_view name, std::int64_t number) {
    auto& value = *type.add_values();
    value.set_name(schema_name(name));
    value.set_number(number);
  }

  std::uint32_t add_member(const member_description& member) {
    if (member.conversions.empty())
      return member.shape(*this);
    const auto [index, type] = begin(Type::CONVERTED);
    for (const auto& conversion : member.conversions) {
      type.add_parts(conversion.from(*this));
      type.mutable_detail()->push_back(conversion.is_optional ? '?' : '!');
    }
    type.add_parts(member.shape(*this));
    return index;
  }

  std::uint32_t add_numbered_field(const google::protobuf::FieldDescriptor& field) {
    if (!field.is_repeated())
      return add_numbered_value(field);
    const auto [index, type] = begin(Type::LIST);
    type.add_parts(add_numbered_value(field));
    return index;
  }
  std::uint32_t add_numbered_value(const google::protobuf::FieldDescriptor& field) {
    using described = google::protobuf::FieldDescriptor;
    const std::string_view name = field.type_name();
    const std::size_t bits = name.ends_with("32") || name == "float" ? 32 : 64;
    switch (field.type()) {
    case described::TYPE_BOOL:
      return begin(Type::BOOLEAN).first;
    case described::TYPE_FLOAT:
    case described::TYPE_DOUBLE:
      return begin(Type::REAL, bits, false, "fixed" + std::to_string(bits)).first;
    case described::TYPE_STRING:
    case described::TYPE_BYTES:
      return begin(Type::STRING, 0, false, name == "bytes" ? name : "").first;
    case described::TYPE_MESSAGE:
      return add_message(*field.message_type());
    case described::TYPE_GROUP:
      return begin(Type::UNKNOWN).first;
    case described::TYPE_ENUM: {
      const auto [index, type] = begin(Type::ENUM, 32, true, "Protobuf");
      for (auto position = 0; position < field.enum_type()->value_count(); ++position)
        add_value(type, field.enum_type()->value(position)->name(),
                  field.enum_type()->value(position)->number());
      return index;
    }
    default:
      return begin(Type::INTEGER, bits, name.starts_with('s') || name.starts_with('i'),
                   name.contains("fixed")     ? "fixed" + std::to_string(bits)
                   : name.starts_with("sint") ? "zigzag"
                                              : "")
          .first;
    }
  }

  std::uint32_t add_probed(type_shape& probed, const std::string& pointer, outer_objects& outer) {
    const auto& value = probed.value_at(pointer);
    const auto with_parts = [&](Type::Kind what, const std::string& parent, std::size_t size = 0) {
      const auto [index, type] = begin(what, size);
      for (const auto& part : probed.parts_of(parent))
        type.add_parts(add_probed(probed, part, outer));
      return index;
    };
    switch (value.kind) {
    case probed_form::boolean:
      return begin(Type::BOOLEAN).first;
    case probed_form::signed_integer:
    case probed_form::unsigned_integer:
      return begin(Type::INTEGER, 8 * value.size, value.kind == probed_form::signed_integer).first;
    case probed_form::real:
      return begin(Type::REAL, 8 * value.size).first;
    case probed_form::text:
      return begin(Type::STRING).first;
    case probed_form::bytes:
      return begin(Type::STRING, value.size, false, std::to_string(value.size) + " bytes").first;
    case probed_form::enumeration:
      return add_enum(*value.names);
    case probed_form::list:
      return with_parts(Type::LIST, pointer);
    case probed_form::tuple:
      return value.size > tuple_parts_max ? with_parts(Type::ARRAY, pointer, value.size)
                                          : with_parts(Type::TUPLE, pointer);
    case probed_form::map:
      if (probed.parts_of(pointer + "/0").size() == 2)
        return with_parts(Type::MAP, pointer + "/0");
      break;
    case probed_form::variant:
      return add_probed_variant(value.types);
    case probed_form::object:
      return value.listed != nullptr ? add_struct(*value.listed) : add_probed_object(probed, pointer, outer);
    case probed_form::protobuf:
      return add_message(*value.descriptor);
    case probed_form::unknown:
      break;
    }
    return begin(Type::UNKNOWN).first;
  }
  std::uint32_t add_probed_variant(const std::vector<caf::type_id_t>& alternatives) {
    const auto [known, is_new] = variants_.try_emplace(alternatives, shape_.types_size());
    if (!is_new)
      return known->second;
    const auto [index, type] = begin(Type::VARIANT);
    for (const auto id : alternatives) {
      const auto described = describe_caf_type(id);
      add_field(type, described ? alternative_name(id) : "",
                add_inspected(described ? &*described : nullptr, nullptr));
    }
    return index;
  }
  std::uint32_t add_probed_object(type_shape& probed, const std::string& pointer, outer_objects& outer) {
    for (const auto& [other, index] : outer)
      if (probed.is_same_object(other, pointer))
        return index;
    const auto& object = probed.object_at(pointer);
    if (!object.is_complete || outer.size() == probed_depth_max)
      return begin(Type::UNKNOWN).first;
    const auto [index, type] = begin(Type::STRUCT);
    outer.emplace_back(pointer, index);
    for (const auto& field : object.fields)
      add_field(type, field.name, add_probed(probed, type_shape::field_pointer(pointer, field.name), outer))
          .set_is_optional(field.is_optional);
    outer.pop_back();
    return index;
  }

  schema_wire::Shape shape_;
  std::map<const void*, std::uint32_t> begun_;
  std::map<std::vector<caf::type_id_t>, std::uint32_t> variants_;
};

}  // namespace

const stored_type& make_stored_type(shape_function shape, std::vector<stored_type::conversion> conversions) {
  wire_shape_builder builder;
  shape(builder);
  return *new stored_type{builder.take(), std::move(conversions)};
}

std::string source_name(const std::type_info& type) {
  const std::unique_ptr<char, decltype(&std::free)> name{
      abi::__cxa_demangle(type.name(), nullptr, nullptr, nullptr), &std::free};
  return name ? name.get() : type.name();
}

}  // namespace quorate::detail
