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

/// Initializes any member of Struct. It does not fit a base with members, so the compiler goes on to those.
template <class Struct>
struct any_member {
  template <class T>
  requires(!std::is_base_of_v<T, Struct> || (std::is_empty_v<T> && !std::is_same_v<T, Struct>))
  operator T() const;  // NOLINT(google-explicit-constructor)
};

template <class Struct>
struct any_base {
  template <class T>
  requires(std::is_base_of_v<T, Struct> && !std::is_same_v<T, Struct>)
  operator T() const;  // NOLINT(google-explicit-constructor)
};

template <class Struct>
struct any_empty_base {
  template <class T>
  requires(std::is_base_of_v<T, Struct> && !std::is_same_v<T, Struct> && std::is_empty_v<T>)
  operator T() const;  // NOLINT(google-explicit-constructor)
};

template <class Struct, class Initializer, std::size_t... Index>
constexpr bool takes_initializers(std::index_sequence<Index...>) {
  return requires {
    Struct{std::conditional_t<Index != 0, Initializer, Initializer>{}...};
  };
}

/// The empty bases in front of all members.
template <class Struct, std::size_t Count = 0>
constexpr std::size_t empty_bases() {
  if constexpr (takes_initializers<Struct, any_empty_base<Struct>>(std::make_index_sequence<Count + 1>{}))
    return empty_bases<Struct, Count + 1>();
  else
    return Count;
}

/// An array takes one initializer for each element.
template <class Member>
inline constexpr std::size_t initializer_count = 1;
template <class Element, std::size_t Size>
inline constexpr std::size_t initializer_count<Element[Size]> =
    Size* initializer_count<Element>;  // NOLINT(modernize-avoid-c-arrays)

/// Only the members of an aggregate can be counted, and those of its bases if they are aggregates too.
template <class Struct, class... Listed>
constexpr void check_all_listed() {
  static_assert(
      std::is_aggregate_v<Struct>,
      "quorate: QUORATE_FIELDS cannot check a struct with a constructor, private members or virtual "
      "functions; make sure that the list is complete, and use QUORATE_SOME_FIELDS");
  if constexpr (std::is_aggregate_v<Struct>) {
    constexpr auto has_base = requires {
      Struct{any_base<Struct>{}};
    }
    &&!std::is_empty_v<Struct>;
    constexpr auto count = (initializer_count<Listed> + ... + empty_bases<Struct>());
    constexpr auto lists_all_members =
        !takes_initializers<Struct, any_member<Struct>>(std::make_index_sequence<count + 1>{}) &&
        (!has_base || takes_initializers<Struct, any_member<Struct>>(std::make_index_sequence<count>{}));
    static_assert(lists_all_members,
                  "quorate: QUORATE_FIELDS omits a member, whose value would be lost; list "
                  "it, also if it is a base's, or use QUORATE_SOME_FIELDS");
  }
}

/// Only the `inspect` of QUORATE_FIELDS has an overload for it, which returns the struct that has the list.
struct list_owner_probe {};

template <class T>
concept inherits_list = requires(T* value) {
  requires !std::is_same_v<decltype(quorate_list_owner(value)), T*>;
};

template <class T>
concept inspected_by_list = requires(list_owner_probe& probe, T& value) {
  typename decltype(inspect(probe, value))::type;
};

template <class T>
concept adds_members = requires {
  T{any_base<T>{}, any_member<T>{}};
};

/// Whether T would be stored by the list of a base, without members of its own.
template <class T>
constexpr bool loses_own_members() {
  if constexpr (inherits_list<T>)
    if constexpr (inspected_by_list<T>)
      return !std::is_aggregate_v<T> || adds_members<T>;
  return false;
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
    constexpr auto has_own_list = !loses_own_members<type>();
    static_assert(has_own_list,
                  "quorate: this struct has only the QUORATE_FIELDS of its base, so its own members "
                  "would be lost; give it a list with all members");
    return has_own_list;
  } else if constexpr (std::is_same_v<access, by::none>) {
    static_assert(!std::is_same_v<access, by::none>,
                  "quorate: this type has no encoding; write QUORATE_FIELDS(its name, its members...) in it");
    return false;
  } else {
    return check_parts<Inspector>(std::type_identity<type>{});
  }
}

}  // namespace quorate::detail
