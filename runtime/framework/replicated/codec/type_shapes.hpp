// SPDX-License-Identifier: BSD-3-Clause
// Derives a type's shape, and an enum's names, at compile time.
#pragma once

#include "runtime/framework/replicated/codec/shape_builder.hpp"
#include "runtime/framework/replicated/codec/type_checks.hpp"

#include <array>
#include <bit>
#include <chrono>
#include <tuple>
#include <variant>

namespace quorate {

/// An argument of QUORATE_ENUM: the name under which a value is recorded and shown in JSON.
template <class Enum>
struct enum_name {
  Enum value;
  std::string_view name;
};

namespace detail {

/// The signedness of char depends on the platform.
template <class Enum>
using enum_number = std::conditional_t<std::is_same_v<std::underlying_type_t<Enum>, char>, unsigned char,
                                       std::underlying_type_t<Enum>>;

template <class Enum>
[[nodiscard]] constexpr std::int64_t number_of(Enum value) {
  return static_cast<std::int64_t>(static_cast<enum_number<Enum>>(value));  // NOLINT(*-signed-char-misuse)
}

/// A cast would be undefined outside the range of an enum without a fixed underlying type.
template <class Enum>
[[nodiscard]] constexpr Enum enum_of(std::int64_t number) {
  return std::bit_cast<Enum>(static_cast<enum_number<Enum>>(number));
}

inline constexpr std::size_t enum_candidates_dense = enum_candidate_last - enum_candidate_first + 1;
inline constexpr std::size_t enum_candidates = enum_candidates_dense + 54;

[[nodiscard]] constexpr std::int64_t enum_candidate(std::size_t index) {
  return index < enum_candidates_dense ? enum_candidate_first + static_cast<std::int64_t>(index)
                                       : static_cast<std::int64_t>(std::uint64_t{enum_candidate_last}
                                                                   << (index - enum_candidates_dense + 1));
}

/// Clang has no constants outside the range of an enum without a fixed underlying type. No such number has a name.
template <class Enum, std::int64_t Number>
[[nodiscard]] consteval Enum enum_constant() {
#ifdef __clang__
  if constexpr (!requires { typename std::integral_constant<Enum, static_cast<Enum>(Number)>; })
    return Enum{};  // NOLINT(bugprone-invalid-enum-default-initialization): 0 is in every enum's range
#endif
  return enum_of<Enum>(Number);
}

template <auto... Values>
[[nodiscard]] consteval const char* spelled_enum_values() {
  return __PRETTY_FUNCTION__;
}

/// The enum has QUORATE_ENUM.
template <class T>
concept listed_enum = requires {
  quorate_enum_names(std::type_identity<T>{});
};

template <class Enum, std::size_t... Index>
[[nodiscard]] enum_description make_enum_description(std::index_sequence<Index...>) {
  static constexpr std::array candidates{number_of(enum_constant<Enum, enum_candidate(Index)>())...};
  constexpr const char* spelled = spelled_enum_values<enum_constant<Enum, enum_candidate(Index)>()...>();
  std::vector<enum_description::named> given;
  if constexpr (listed_enum<Enum>)
    for (const auto& [value, name] : quorate_enum_names(std::type_identity<Enum>{}))
      given.push_back({number_of(value), std::string{name}});
  constexpr auto has_or_operator = requires(Enum value) {
    requires std::is_same_v<decltype(value | value), Enum>;
  };
  return {spelled, candidates, given, std::is_signed_v<enum_number<Enum>>, sizeof(Enum), has_or_operator};
}

template <class Enum>
[[nodiscard]] const enum_description& describe_enum() {
  static const auto& described =
      *new enum_description{make_enum_description<Enum>(std::make_index_sequence<enum_candidates>{})};
  return described;
}

struct any_members {
  template <class... Members>
  bool operator()(Members&&...) const;
};

/// The struct has QUORATE_FIELDS or QUORATE_SOME_FIELDS of its own.
template <class T>
concept listed_struct = requires(T& value) {
  quorate_members(std::type_identity<T>{}, value, any_members{});
};

/// Defined in struct_members.hpp. The result does not depend on `any`.
template <listed_struct Struct>
const struct_description& describe_struct(Struct& any);

template <class T, template <class...> class Template>
inline constexpr bool is_instance = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_instance<Template<Arguments...>, Template> = true;

template <class T>
concept optional_member = caf::detail::is_complete<caf::inspector_access<T>> &&
    std::is_base_of_v<caf::optional_inspector_access<T>, caf::inspector_access<T>>;

template <class T>
std::uint32_t shape_of(shape_builder& shapes);

/// A renamed struct keeps its `message_name`.
template <class T>
[[nodiscard]] std::string name_of_alternative() {
  if constexpr (requires { std::string_view{T::message_name}; })
    return std::string{T::message_name};
  else
    return to_string(caf::type_name_or_anonymous<T>());
}

/// The shape of a field's value. An optional or a variant needs no struct around it there.
template <class T>
std::uint32_t field_shape_of(shape_builder& shapes) {
  if constexpr (optional_member<T>)
    return field_shape_of<typename caf::optional_inspector_traits<T>::value_type>(shapes);
  else if constexpr (is_instance<T, std::variant> || is_instance<T, caf::variant>)
    return [&]<template <class...> class Variant, class... Alternatives>(
               std::type_identity<Variant<Alternatives...>>) {
      return shapes.add_variant({{name_of_alternative<Alternatives>(), shape_of<Alternatives>}...});
    }(std::type_identity<T>{});
  else
    return shape_of<T>(shapes);
}

template <class T>
concept keyed_container = requires {
  typename T::key_type;
};

template <class T>
concept has_unique_keys = requires(T& all, typename T::value_type one) {
  all.insert(std::move(one)).second;
};

/// What a container does with equal keys decides what it reads.
template <class T>
[[nodiscard]] constexpr std::string_view keys_of_container(std::string_view if_unique) {
  if constexpr (keyed_container<T>)
    return has_unique_keys<T> ? if_unique : "repeated keys";
  else
    return "";
}

template <class Tuple, std::size_t... Index>
std::uint32_t tuple_shape_of(shape_builder& shapes, std::index_sequence<Index...>) {
  return shapes.add(shape_builder::kind::tuple, {shape_of<std::tuple_element_t<Index, Tuple>>...});
}

template <class T>
std::uint32_t container_shape_of(shape_builder& shapes) {
  using kind = shape_builder::kind;
  using access = decltype(caf::inspect_access_type<caf::serializer, T>());
  if constexpr (std::is_same_v<access, caf::inspector_access_type::map>)
    return shapes.add(kind::map, {shape_of<typename T::key_type>, shape_of<typename T::mapped_type>}, 0,
                      false, keys_of_container<T>(""));
  else if constexpr (std::is_same_v<access, caf::inspector_access_type::list>)
    return shapes.add(kind::list, {shape_of<typename T::value_type>}, 0, false, keys_of_container<T>("set"));
  else if constexpr (std::is_array_v<T>)
    return shapes.add(kind::array, {shape_of<std::remove_extent_t<T>>}, std::extent_v<T>);
  else if constexpr (requires { typename T::value_type; })
    return shapes.add(kind::array, {shape_of<typename T::value_type>}, std::tuple_size_v<T>);
  else
    return tuple_shape_of<T>(shapes, std::make_index_sequence<std::tuple_size_v<T>>{});
}

/// A JSON document is such a container.
template <class T>
concept its_own_element = std::is_same_v<typename T::value_type, T>;

/// One that CAF takes apart. A container that is its own element has to be probed.
template <class T, class Access = decltype(caf::inspect_access_type<caf::serializer, T>())>
concept standard_container =
    !its_own_element<T> && (std::is_same_v<Access, caf::inspector_access_type::map> ||
                            std::is_same_v<Access, caf::inspector_access_type::list> ||
                            std::is_same_v<Access, caf::inspector_access_type::tuple>);

template <class Qualified>
std::uint32_t shape_of(shape_builder& shapes) {
  using T = std::remove_cv_t<Qualified>;
  using kind = shape_builder::kind;
  if constexpr (std::is_void_v<T>) {
    return shapes.add(kind::tuple, {});
  } else if constexpr (std::is_same_v<T, bool>) {
    return shapes.add(kind::boolean, {});
  } else if constexpr (std::is_arithmetic_v<T>) {
    return shapes.add(std::is_integral_v<T> ? kind::integer : kind::real, {}, 8 * sizeof(T),
                      std::is_integral_v<T> && std::is_signed_v<T>);
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>) {
    return shapes.add(kind::string, {});
  } else if constexpr (listed_enum<T>) {
    return shapes.add_enum(describe_enum<T>());
  } else if constexpr (std::is_enum_v<T>) {
    return shapes.add_inspected(describe<T>(), &describe_enum<T>());
  } else if constexpr (protobuf_message<T>) {
    return shapes.add_message(*T::descriptor());
  } else if constexpr (is_instance<T, std::chrono::duration> || is_instance<T, std::chrono::time_point>) {
    return shapes.add_time(shape_of<typename T::rep>, T::period::num, T::period::den,
                           is_instance<T, std::chrono::time_point>);
  } else if constexpr (optional_member<T> || is_instance<T, std::variant> || is_instance<T, caf::variant>) {
    return shapes.add_wrapped(field_shape_of<T>, optional_member<T>);
  } else if constexpr (listed_struct<T> && std::is_default_constructible_v<T>) {
    return shapes.add_struct(describe_struct(*std::make_unique<T>()));
  } else if constexpr (standard_container<T>) {
    return container_shape_of<T>(shapes);
  } else {
    return shapes.add_inspected(describe<T>());
  }
}

template <class Key>
std::uint32_t key_shape_of(shape_builder& shapes);

template <class Key, std::size_t... Index>
std::uint32_t composite_key_shape_of(shape_builder& shapes, std::index_sequence<Index...>) {
  return shapes.add(shape_builder::kind::tuple, {key_shape_of<std::tuple_element_t<Index, Key>>...});
}

/// The shape of a key of ordered_keys.hpp. Such an enum needs no QUORATE_ENUM.
template <class Key>
std::uint32_t key_shape_of(shape_builder& shapes) {
  if constexpr (std::is_enum_v<Key>)
    return shapes.add_enum(describe_enum<Key>());
  else if constexpr (requires { std::tuple_size<Key>::value; })
    return composite_key_shape_of<Key>(shapes, std::make_index_sequence<std::tuple_size_v<Key>>{});
  else
    return shape_of<Key>(shapes);
}

template <class Key, shape_function Value>
std::uint32_t map_shape_of(shape_builder& shapes) {
  return shapes.add(shape_builder::kind::map, {key_shape_of<Key>, Value});
}

/// A `type_getter`.
template <shape_function Shape, stored_type::conversion... Conversions>
[[nodiscard]] const stored_type& type_with_shape() {
  static const auto& type = make_stored_type(Shape, {Conversions...});
  return type;
}

/// A type without an encoding gets one error, from `check_value_type`.
template <class T>
consteval shape_function checked_shape_of() {
  if constexpr (std::is_void_v<T> || protobuf_message<T>)
    return shape_of<T>;
  else
    return shape_of<std::conditional_t<check_value_type<caf::serializer, T>(), T, void>>;
}

template <class T>
inline constexpr type_getter type_of = type_with_shape<checked_shape_of<T>()>;

/// The argument of a function or a lambda that converts an old type.
template <class Result, class Argument>
std::remove_cvref_t<Argument> argument_of(Result (*)(Argument));
template <class Function>
using old_type_of = decltype(argument_of(+std::declval<Function>()));

}  // namespace detail

}  // namespace quorate
