// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/schema/later_data.hpp"

#include "runtime/framework/schema/struct_format.hpp"

#include <algorithm>
#include <map>

namespace quorate {

namespace {

using schema_wire::Type;

const schema_wire::Field* field_named(const Type& type, std::string_view name) {
  const auto found = std::ranges::find(type.fields(), name, &schema_wire::Field::name);
  return found == type.fields().end() ? nullptr : &*found;
}

bool names_number(const Type& type, std::uint64_t bits) {
  return std::ranges::contains(type.values(), static_cast<std::int64_t>(bits), &schema_wire::Value::number);
}

/// Returns null if the type lacks that generation.
const Type* generation_of(const schema_wire::Shape& shape, std::uint32_t index, std::size_t generation) {
  const auto& type = shape.types(static_cast<int>(index));
  if (type.kind() != Type::CONVERTED)
    return generation == 0 ? &type : nullptr;
  return std::cmp_less(generation, type.parts_size())
             ? &shape.types(static_cast<int>(type.parts(static_cast<int>(generation))))
             : nullptr;
}

}  // namespace

/// Follows stored bytes through both shapes.
class later_data::walk {
public:
  /// The index of a type in the latest shape and in the own one.
  struct place {
    std::uint32_t latest = 0;
    std::uint32_t own = 0;
  };

  explicit walk(const later_data& shapes) : shapes_(shapes) {}

  [[nodiscard]] place root() const {
    return shapes_.is_map_ ? place{shapes_.latest_.types(0).parts(1), shapes_.own_.types(0).parts(1)}
                           : place{};
  }

  /// Consumes one value, and notes what is foreign in it. Returns false if it cannot find the value's end.
  bool visit(place at, std::string_view& in, const std::string& path, std::size_t depth = 0) {
    const auto generation = struct_format::take_generation(in);
    const auto* latest = generation_of(shapes_.latest_, at.latest, generation);
    const auto* own = generation_of(shapes_.own_, at.own, generation);
    if (latest != nullptr && own == nullptr)
      misread = unknown = path;
    if (latest == nullptr || own == nullptr || latest->kind() != own->kind() ||
        latest->parts_size() != own->parts_size() || depth > 3 * struct_format::depth_max)
      return false;
    switch (latest->kind()) {
    case Type::BOOLEAN:
    case Type::INTEGER:
    case Type::ENUM: {
      const auto number = struct_format::take_integer(in);
      if (number && names_number(*latest, number->bits()) && !names_number(*own, number->bits()))
        misread = path;
      return number.has_value();
    }
    case Type::REAL: {
      const auto number = struct_format::take_real(in);
      if (number && own->size() < latest->size() && !struct_format::fits_float(*number))
        misread = path;
      return number.has_value();
    }
    case Type::STRING:
    case Type::PROTOBUF:
      return struct_format::take_bytes(in).has_value();
    case Type::VARIANT: {
      const auto index = struct_format::take_number(in).value_or(UINT64_MAX);
      return std::cmp_less(index, std::min(latest->fields_size(), own->fields_size())) &&
             visit({latest->fields(static_cast<int>(index)).type(),
                    own->fields(static_cast<int>(index)).type()},
                   in, path, depth + 1);
    }
    case Type::STRUCT:
      return visit_fields(*latest, *own, in, path, depth);
    default:
      return visit_elements(*latest, *own, in, path, depth);
    }
  }

  /// Returns `written`, with the unknown fields of `stored` if both are structs. Otherwise it notes those in `unknown`.
  std::string merge(place at, std::string_view stored, std::string_view written, const std::string& path) {
    auto old_rest = stored;
    auto new_rest = written;
    const auto generation = struct_format::take_generation(new_rest);
    const auto* latest = generation_of(shapes_.latest_, at.latest, generation);
    const auto* own = generation_of(shapes_.own_, at.own, generation);
    if (struct_format::take_generation(old_rest) != generation || latest == nullptr || own == nullptr ||
        own->kind() != Type::STRUCT) {
      visit(at, stored, path);
      return std::string{written};
    }
    std::string merged{written.substr(0, written.size() - new_rest.size())};
    auto old_fields = struct_format::take_bytes(old_rest).value_or("");
    auto new_fields = struct_format::take_bytes(new_rest).value_or("");
    std::map<std::string, std::string> fields;  // by their encoded names, which is the stored order
    const auto encoded = [](std::string_view name) {
      std::string bytes;
      struct_format::append_bytes(bytes, name);
      return bytes;
    };
    while (const auto field = struct_format::take_field(new_fields))
      fields.emplace(encoded(field->name), field->value);
    while (const auto field = struct_format::take_field(old_fields)) {
      const auto* recorded = field_named(*latest, field->name);
      const auto* known = field_named(*own, field->name);
      if (recorded != nullptr && known == nullptr)
        fields.emplace(encoded(field->name), field->value);
      else if (const auto now = fields.find(encoded(field->name)); recorded != nullptr && now != fields.end())
        now->second =
            merge({recorded->type(), known->type()}, field->value, now->second, extend(path, *recorded));
    }
    std::string all;
    for (const auto& [name, value] : fields)
      struct_format::append_bytes(all += name, value);
    struct_format::append_bytes(merged, all);
    return merged;
  }

  std::optional<std::string> misread;
  std::optional<std::string> unknown;  ///< a field that does not have its default

private:
  static std::string extend(const std::string& path, const schema_wire::Field& field) {
    return path + (path.empty() ? "" : ".") + field.name();
  }

  bool visit_fields(const Type& latest, const Type& own, std::string_view& in, const std::string& path,
                    std::size_t depth) {
    const auto all = struct_format::take_bytes(in);
    auto rest = all.value_or("");
    while (auto field = struct_format::take_field(rest)) {
      const auto* recorded = field_named(latest, field->name);
      if (recorded == nullptr)
        continue;
      if (const auto* known = field_named(own, field->name))
        visit({recorded->type(), known->type()}, field->value, extend(path, *recorded), depth + 1);
      else if (!recorded->has_absent() || recorded->absent() != field->value)
        unknown = extend(path, *recorded);
    }
    return all.has_value();
  }

  bool visit_elements(const Type& latest, const Type& own, std::string_view& in, const std::string& path,
                      std::size_t depth) {
    const auto size = latest.parts().empty() ? std::nullopt : struct_format::take_size(in);
    const auto count = size.value_or(0) * (latest.kind() == Type::MAP ? 2 : 1);
    for (std::size_t index = 0; index < count; ++index) {
      const auto part = static_cast<int>(index % static_cast<std::size_t>(latest.parts_size()));
      if (!visit({latest.parts(part), own.parts(part)}, in, path, depth + 1))
        return false;
    }
    return size.has_value();
  }

  const later_data& shapes_;
};

std::optional<std::string> later_data::misread_part(std::string_view stored) const {
  walk through{*this};
  through.visit(through.root(), stored, {});
  return through.misread;
}

std::expected<std::string, std::string> later_data::with_unknown_fields(std::string_view stored,
                                                                        std::string_view written) const {
  walk through{*this};
  auto merged = through.merge(through.root(), stored, written, {});
  if (through.unknown)
    return std::unexpected{*through.unknown};
  return merged;
}

}  // namespace quorate
