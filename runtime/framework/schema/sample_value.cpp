// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/schema/sample_value.hpp"

#include "actors/bytes.hpp"
#include "actors/hash.hpp"
#include "runtime/framework/schema/struct_format.hpp"

#include <array>

namespace quorate {

namespace {

using schema_wire::Type;

/// Beyond these, containers are empty and optional fields absent, so a recursive type ends.
constexpr std::size_t sample_depth_max = 6;
constexpr std::size_t sample_bytes_max = 1'024;

class sample_maker {
public:
  sample_maker(const schema_wire::Shape& shape, unsigned number) : shape_(shape), number_(number) {}

  std::string whole() {
    const auto& root = shape_.types(0);
    return root.kind() == Type::PROTOBUF ? message(root, number_, 0) : value(0, number_, 0);
  }

private:
  [[nodiscard]] const Type& type_at(std::uint32_t index) const {
    return shape_.types(static_cast<int>(index));
  }
  [[nodiscard]] bool has_room(std::size_t depth) const {
    return depth < sample_depth_max && bytes_ < sample_bytes_max;
  }

  /// Texts that a changed prefix, case, separator, trimming or length would each alter.
  std::string text(std::uint64_t seed) {
    const auto digits = std::to_string(seed % 9'000 + 1'000);
    const std::array<std::string, sample_values> forms{
        "sample" + digits, digits, " Sample-" + digits + "/Part_B:c.D@example.com ",
        "0" + digits + "-0123456789abcdef-0123456789ABCDEF-0123456789abcdef-0123456789ABCDEF"};
    bytes_ += forms.at(number_).size();
    return forms.at(number_);
  }
  /// It is positive, because a key function may divide by it.
  std::uint64_t whole_number(const Type& type, std::uint64_t seed) {
    ++bytes_;
    if (type.kind() == Type::BOOLEAN)
      return number_ % 2;
    if (!type.values().empty())
      return static_cast<std::uint64_t>(type.values(static_cast<int>(number_) % type.values_size()).number());
    return seed % (number_ == 0 || type.size() < 32 ? 100 : 1'000'000) + 1;
  }

  static std::string integer(std::uint64_t bits) {
    const auto is_negative = static_cast<std::int64_t>(bits) < 0;
    const auto magnitude = is_negative ? ~bits : bits;
    std::string out(1, static_cast<char>((is_negative ? 1U : 0U) | (magnitude & 0x3f) << 1 |
                                         (magnitude > 0x3f ? 0x80U : 0U)));
    if (magnitude > 0x3f)
      encoding::append_varint(out, magnitude >> 6);
    return out;
  }

  std::string value(std::uint32_t index, std::uint64_t seed, std::size_t depth) {
    const auto& type = type_at(index);
    std::string out;
    if (depth > struct_format::depth_max)
      return out;
    switch (type.kind()) {
    case Type::BOOLEAN:
    case Type::INTEGER:
    case Type::ENUM:
      return integer(whole_number(type, seed));
    case Type::REAL:
      put_little(out, std::bit_cast<std::uint64_t>(static_cast<double>(seed % 1'000) + 0.5));
      break;
    case Type::STRING:
      struct_format::append_bytes(out, type.size() > 0 ? std::string(type.size(), 's') : text(seed));
      break;
    case Type::PROTOBUF:
      struct_format::append_bytes(out, message(type, seed, depth + 1));
      break;
    case Type::CONVERTED:
      return struct_format::generation_tag(static_cast<std::size_t>(type.parts_size() - 1)) +
             value(*type.parts().rbegin(), seed, depth + 1);
    case Type::VARIANT: {
      const auto chosen = has_room(depth) ? static_cast<int>(number_) % type.fields_size() : 0;
      encoding::append_varint(out, static_cast<std::uint64_t>(chosen));
      return out + value(type.fields(chosen).type(), seed, depth + 1);
    }
    case Type::STRUCT:
      return fields(type, seed, depth);
    default:
      return elements(type, seed, depth);
    }
    return out;
  }

  std::string fields(const Type& type, std::uint64_t seed, std::size_t depth) {
    std::string all;
    for (const auto& field : type.fields())
      if (!field.is_optional() || has_room(depth)) {
        struct_format::append_bytes(all, field.name());
        struct_format::append_bytes(all, value(field.type(), hash_bytes(seed, field.name()), depth + 1));
      }
    std::string out;
    struct_format::append_bytes(out, all);
    return out;
  }

  std::string elements(const Type& type, std::uint64_t seed, std::size_t depth) {
    const auto parts = static_cast<std::size_t>(type.parts_size());
    const std::size_t size = type.kind() == Type::TUPLE   ? parts
                             : type.kind() == Type::ARRAY ? type.size()
                             : has_room(depth)            ? 1
                                                          : 0;
    std::string out;
    encoding::append_varint(out, size);
    for (std::size_t index = 0; parts > 0 && index < size * (type.kind() == Type::MAP ? 2 : 1); ++index)
      out += value(type.parts(static_cast<int>(index % parts)), detail::hash_word(seed, index), depth + 1);
    return out;
  }

  /// Source: Protocol Buffers, "Encoding".
  std::string message(const Type& type, std::uint64_t seed, std::size_t depth) {
    std::string out;
    for (const auto& field : type.fields()) {
      const auto& listed = type_at(field.type());
      const auto& own = listed.kind() == Type::LIST ? type_at(listed.parts(0)) : listed;
      const auto own_seed = detail::hash_word(seed, field.number());
      const auto put_tag = [&](std::uint64_t wire_type) {
        encoding::append_varint(out, std::uint64_t{field.number()} << 3 | wire_type);
      };
      if (own.kind() == Type::UNKNOWN || (own.kind() == Type::PROTOBUF && !has_room(depth)))
        continue;
      if (own.kind() == Type::STRING || own.kind() == Type::PROTOBUF) {
        put_tag(2);
        struct_format::append_bytes(out, own.kind() == Type::STRING ? text(own_seed)
                                                                    : message(own, own_seed, depth + 1));
      } else if (own.kind() != Type::REAL && !own.detail().starts_with("fixed")) {
        put_tag(0);
        encoding::append_varint(out, whole_number(own, own_seed) * (own.detail() == "zigzag" ? 2 : 1));
      } else if (own.size() == 32) {
        put_tag(5);
        put_little(out, static_cast<std::uint32_t>(whole_number(own, own_seed)));
      } else {
        put_tag(1);
        put_little(out, whole_number(own, own_seed));
      }
    }
    return out;
  }

  const schema_wire::Shape& shape_;
  unsigned number_;
  std::size_t bytes_ = 0;
};

}  // namespace

std::string sample_value(const schema_wire::Shape& shape, unsigned number) {
  return sample_maker{shape, number}.whole();
}

}  // namespace quorate
