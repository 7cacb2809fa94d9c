// SPDX-License-Identifier: BSD-3-Clause
// Builds the shape of a type for the schema: the non-template part of type_shapes.hpp.
#pragma once

#include "runtime/framework/replicated/codec/inspected_type.hpp"
#include "runtime/framework/schema/stored_type.hpp"

#include <initializer_list>
#include <typeinfo>

namespace google::protobuf {
class Descriptor;
}

namespace quorate::detail {

/// Each function adds a type with its parts, and returns its index.
class shape_builder {
public:
  /// The numbers are those of schema_wire::Type::Kind.
  enum class kind : std::uint8_t {
    boolean = 1,
    integer,
    real,
    string,
    list = 6,
    map,
    tuple,
    array,
    converted = 13
  };
  struct alternative {
    std::string name;
    shape_function shape;
  };

  virtual ~shape_builder() = default;

  /// `size` and `detail` are those of schema_wire::Type.
  virtual std::uint32_t add(kind what, std::initializer_list<shape_function> parts, std::size_t size = 0,
                            bool is_signed = false, std::string_view detail = {}) = 0;
  /// A duration or a time point, whose ticks have `numerator / denominator` seconds.
  virtual std::uint32_t add_time(shape_function count, std::intmax_t numerator, std::intmax_t denominator,
                                 bool is_point) = 0;
  virtual std::uint32_t add_variant(std::initializer_list<alternative> alternatives) = 0;
  /// An optional or a variant that is no field itself is a struct with the field "value".
  virtual std::uint32_t add_wrapped(shape_function value, bool is_optional) = 0;
  virtual std::uint32_t add_struct(const struct_description& type) = 0;
  virtual std::uint32_t add_enum(const enum_description& type) = 0;
  virtual std::uint32_t add_message(const google::protobuf::Descriptor& type) = 0;
  /// A type with a handwritten `inspect`, or null for one that cannot be read back. `names` is set for an enum.
  virtual std::uint32_t add_inspected(const inspected_type* type,
                                      const enum_description* names = nullptr) = 0;
};

/// The result is never destroyed, because the destructor of a global may run a handler.
[[nodiscard]] const stored_type& make_stored_type(shape_function shape,
                                                  std::vector<stored_type::conversion> conversions = {});

/// Returns the name of a type in C++, with its namespace.
[[nodiscard]] std::string source_name(const std::type_info& type);

}  // namespace quorate::detail
