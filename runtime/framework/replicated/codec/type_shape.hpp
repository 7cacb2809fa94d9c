// SPDX-License-Identifier: BSD-3-Clause
// Finds the structure of a type's JSON form by watching its `inspect` function load a value.
#pragma once

#include "runtime/framework/replicated/codec/inspected_type.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace google::protobuf {
class Descriptor;
}

namespace quorate::detail {

/// Longer tuples are arrays, so only their first element is recorded.
inline constexpr std::size_t tuple_parts_max = 32;

/// One value, without its parts.
struct value_shape {
  enum class form : std::uint8_t {
    unknown,
    boolean,
    signed_integer,
    unsigned_integer,
    real,
    text,
    bytes,
    list,
    tuple,
    map,  ///< a list of tuples
    enumeration,
    variant,
    object,
    protobuf
  };

  form kind = form::unknown;
  std::size_t size = 0;  ///< the elements of a tuple; otherwise in bytes
  /// The alternatives of a variant, or the type of an object if CAF knows it.
  std::vector<caf::type_id_t> types = {};
  const google::protobuf::Descriptor* descriptor = nullptr;
  const struct_description* listed = nullptr;  ///< of an object with QUORATE_FIELDS
  const enum_description* names = nullptr;

  bool operator==(const value_shape&) const = default;
};

struct field_shape {
  std::string name;
  bool is_optional = false;   ///< a std::optional, or a field with a fallback
  bool is_listed = false;     ///< a member of a struct with QUORATE_FIELDS
  bool is_defaulted = false;  ///< one of its QUORATE_DEFAULTS

  bool operator==(const field_shape&) const = default;
};

struct object_shape {
  std::vector<field_shape> fields;
  /// False if `inspect` has refused all sample values, so that there may be further fields.
  bool is_complete = false;
  std::string defaults;  ///< a JSON object with the values that omitted fields get; empty if they are unknown
};

/// The shapes of a type and its parts. A part is named by its JSON pointer, in which 0 stands for all elements of a list.
/// A type may contain itself, so each object is explored only when it is asked for.
/// Source: RFC 6901, "JavaScript Object Notation (JSON) Pointer".
class type_shape {
public:
  /// Runs the type's constructor and `inspect`, as the other functions may. Their exceptions are caught.
  explicit type_shape(const inspected_type& type);

  [[nodiscard]] static std::string field_pointer(const std::string& object, std::string_view field);

  /// \pre `object_at` was called for the innermost object that contains the value
  [[nodiscard]] const value_shape& value_at(const std::string& pointer) const;
  const object_shape& object_at(const std::string& pointer);

  /// Returns the pointers of a value's fields or elements. A variant has none.
  [[nodiscard]] std::vector<std::string> parts_of(const std::string& pointer);

  /// Whether two objects have the same fields and defaults. CAF does not name most structs, so this is how a recursive
  /// one is recognized. It compares a limited number of nested objects, the nearest first.
  [[nodiscard]] bool is_same_object(const std::string& first, const std::string& second);

private:
  class probe;

  inspected_type type_;
  std::map<std::string, value_shape> values_;
  std::map<std::string, object_shape> objects_;
  std::map<std::string, std::size_t> refusals_;  ///< how many sample values `inspect` has refused
};

/// Returns a name for people, such as "shop::Receipt" or "list<shop::Line>". An unnamed struct is "struct".
[[nodiscard]] std::string readable_type_name(const inspected_type& type);

}  // namespace quorate::detail
