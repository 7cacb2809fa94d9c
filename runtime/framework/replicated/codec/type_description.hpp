// SPDX-License-Identifier: BSD-3-Clause
// What QUORATE_FIELDS and QUORATE_ENUM say about a type. The stored bytes, the JSON and the schema all follow it.
#pragma once

#include "runtime/framework/replicated/codec/value_codec.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace quorate::detail {

class shape_builder;
class struct_sink;
class struct_source;

/// Adds a type to a shape, and returns its index there.
using shape_function = std::uint32_t (*)(shape_builder&);

/// The names of an enum's values. A number is the bits of the value, extended to 64.
class enum_description {
public:
  struct named {
    std::int64_t number = 0;
    std::string name;
  };

  /// `spelled` is the compiler's text for the list of `candidates`. `given` take precedence.
  enum_description(std::string_view spelled, std::span<const std::int64_t> candidates,
                   const std::vector<named>& given, bool is_signed, std::size_t bytes, bool has_or_operator);

  /// Returns null if there is no such value.
  [[nodiscard]] const named* find(std::int64_t number) const;
  [[nodiscard]] const named* find(std::string_view name) const;
  /// Whether the underlying type can hold this number.
  [[nodiscard]] bool fits(bool is_negative, std::uint64_t bits) const;
  /// Whether it looks like a value that a later release has appended.
  [[nodiscard]] bool is_later(std::int64_t number) const;

  std::vector<named> values;  ///< ascending
  bool is_signed;
  std::size_t bytes;
  bool is_open = false;  ///< it is a set of flags, or has no names, so every number is a value
};

/// The compiler is asked for the names of these numbers, and of all higher powers of two.
inline constexpr std::int64_t enum_candidate_first = -16;
inline constexpr std::int64_t enum_candidate_last = 512;

struct member_description {
  using loader = bool (*)(struct_source&, std::string_view name, void* member);
  /// Reads a member from an earlier type.
  struct conversion {
    shape_function from;
    loader load;
    bool is_optional;
  };

  std::string_view member_name;  ///< in C++
  std::string_view name;         ///< in the bytes and in JSON
  bool is_optional = false;
  bool is_variant = false;
  bool is_defaulted = false;
  bool (*save)(struct_sink&, std::string_view name, const void* member) = nullptr;
  loader load = nullptr;  ///< null in a struct that can only be written
  shape_function shape = nullptr;
  std::vector<conversion> conversions = {};  ///< oldest first
  void (*set_old_default)(void* member) = nullptr;
};

/// A struct's members are passed as their addresses, in the order of its QUORATE_FIELDS.
class struct_description {
public:
  using member_addresses = std::span<void* const>;

  struct_description();
  struct_description(struct_description&&) noexcept;
  struct_description& operator=(struct_description&&) = delete;
  ~struct_description();

  /// Call it after filling in the fields. `defaulted` is the text of QUORATE_DEFAULTS. Throws std::invalid_argument if a
  /// name is used twice.
  void finish(std::string_view defaulted);

  /// Returns the encoded value that data without this member stands for. Nothing if the member is optional, or if its
  /// default may differ between processes.
  [[nodiscard]] const std::optional<std::string>& absent_value(std::size_t member, omission form) const;
  /// Whether a new object has a value in this optional member.
  [[nodiscard]] bool starts_with_value(std::size_t member) const;

  caf::type_id_t id = caf::invalid_type_id;
  shape_function shape = nullptr;
  std::vector<member_description> members;
  std::vector<std::string_view> retired;
  /// Passes the members of a new object. Null if there is no default constructor.
  void (*with_new)(const std::function<void(member_addresses)>&) = nullptr;
  bool is_constant = false;  ///< a new object is a constant expression
  std::vector<std::uint32_t> stored_order;

private:
  struct defaults;
  [[nodiscard]] const defaults& defaults_for(omission form) const;

  std::vector<std::unique_ptr<defaults>> defaults_;  ///< by omission; computed at their first use
};

/// The serializers for the stored bytes and for JSON.
class struct_sink : public caf::serializer {
public:
  [[nodiscard]] virtual bool write_struct(const struct_description& type,
                                          struct_description::member_addresses members) = 0;
  [[nodiscard]] virtual bool write_enum(const enum_description& type, std::int64_t number) = 0;
  /// Writes a Protobuf message in the place of a value.
  [[nodiscard]] virtual bool write_message(const google::protobuf::Message& message) = 0;
};

/// The deserializers for the stored bytes and for JSON, and the probe of type_shape.hpp.
class struct_source : public caf::deserializer {
public:
  [[nodiscard]] virtual bool read_struct(const struct_description& type,
                                         struct_description::member_addresses members) = 0;
  [[nodiscard]] virtual bool read_enum(const enum_description& type, std::int64_t& number) = 0;
  [[nodiscard]] virtual bool read_message(google::protobuf::Message& message) = 0;
  /// Reads a number that may be infinite or NaN also in a client's JSON.
  [[nodiscard]] virtual bool read_extended(double& number) { return value(number); }
};

/// Returns what `save` of a member writes as the value of its field. Nothing if it leaves the field out.
[[nodiscard]] std::optional<std::string> encode_member(const member_description& member, const void* address,
                                                       omission form);

}  // namespace quorate::detail
