// SPDX-License-Identifier: BSD-3-Clause
// Compile-time checks of the types of messages and stored values.
#pragma once

#include <caf/detail/stringification_inspector.hpp>
#include <caf/inspector_access_type.hpp>

#include <array>
#include <cstddef>
#include <optional>
#include <tuple>
#include <type_traits>
#include <unordered_set>
#include <utility>
#include <variant>

namespace quorate::detail {

struct any_member {
  template <class T>
  operator T() const;  // NOLINT(google-explicit-constructor)
};

template <class Struct>
struct any_base {
  template <class T>
  requires(std::is_base_of_v<T, Struct> && !std::is_same_v<T, Struct>)
  operator T() const;  // NOLINT(google-explicit-constructor)
};

template <class Struct, std::size_t... Index>
constexpr bool takes_initializers(std::index_sequence<Index...>) {
  return requires {
    Struct{std::conditional_t<Index != 0, any_member, any_member>{}...};
  };
}

/// An array takes one initializer for each element.
template <class Member>
inline constexpr std::size_t initializer_count = 1;
template <class Element, std::size_t Size>
inline constexpr std::size_t initializer_count<Element[Size]> =
    Size* initializer_count<Element>;  // NOLINT(modernize-avoid-c-arrays)

/// Only the members of an aggregate without a base class can be counted. Other structs pass.
template <class Struct, class... Listed>
constexpr void check_all_listed() {
  if constexpr (std::is_aggregate_v<Struct>)
    if constexpr (!requires { Struct{any_base<Struct>{}}; }) {
      constexpr auto one_more = (initializer_count<Listed> + ... + 1);
      constexpr auto lists_all_members = !takes_initializers<Struct>(std::make_index_sequence<one_more>{});
      static_assert(lists_all_members, "quorate: QUORATE_FIELDS omits a member, whose value would be lost; "
                                       "list it, or use QUORATE_SOME_FIELDS");
    }
}

template <class T>
inline constexpr bool is_unordered_set = false;
template <class... Arguments>
inline constexpr bool is_unordered_set<std::unordered_set<Arguments...>> = true;
template <class... Arguments>
inline constexpr bool is_unordered_set<std::unordered_multiset<Arguments...>> = true;

template <class Inspector, class Value>
constexpr bool check_value_type();

/// The standard types that CAF takes apart. A type with an `inspect` of its own is not looked into.
template <class Inspector, class... Parts>
constexpr bool check_parts(std::type_identity<std::tuple<Parts...>>) {
  return (check_value_type<Inspector, Parts>() && ...);
}
template <class Inspector, class... Parts>
constexpr bool check_parts(std::type_identity<std::variant<Parts...>>) {
  return (check_value_type<Inspector, Parts>() && ...);
}
template <class Inspector, class First, class Second>
constexpr bool check_parts(std::type_identity<std::pair<First, Second>>) {
  return check_value_type<Inspector, First>() && check_value_type<Inspector, Second>();
}
template <class Inspector, class Value>
constexpr bool check_parts(std::type_identity<std::optional<Value>>) {
  return check_value_type<Inspector, Value>();
}
template <class Inspector, class Value, std::size_t Size>
constexpr bool check_parts(std::type_identity<std::array<Value, Size>>) {
  return check_value_type<Inspector, Value>();
}
template <class Inspector>
constexpr bool check_parts(...) {
  return true;
}

/// Returns false if a static assertion has failed, so that the caller can avoid further errors from CAF.
template <class Inspector, class Value>
constexpr bool check_value_type() {
  using type = std::remove_cv_t<std::remove_all_extents_t<Value>>;
  using access = decltype(caf::inspect_access_type<Inspector, type>());
  using by = caf::inspector_access_type;  // NOLINTNEXTLINE(bugprone-branch-clone): the order matters
  if constexpr (std::is_same_v<Inspector, caf::detail::stringification_inspector>) {
    return true;
  } else if constexpr (std::is_enum_v<type>) {
    constexpr auto has_encoding = !std::is_same_v<access, by::none>;
    static_assert(has_encoding,
                  "quorate: this enum has no encoding; write QUORATE_ENUM(its name) next to it");
    return has_encoding;
  } else if constexpr (is_unordered_set<type> && std::is_same_v<access, by::list>) {
    static_assert(!is_unordered_set<type>,
                  "quorate: the order of an unordered set differs between nodes; use std::set");
    return false;
  } else if constexpr (std::is_same_v<access, by::list> || std::is_same_v<access, by::map>) {
    if constexpr (std::is_same_v<typename type::value_type, type>)
      return true;
    else
      return check_value_type<Inspector, typename type::value_type>();
  } else if constexpr (std::is_same_v<access, by::inspect>) {
    return true;
  } else {
    return check_parts<Inspector>(std::type_identity<type>{});
  }
}

}  // namespace quorate::detail
