// SPDX-License-Identifier: BSD-3-Clause
// Lists the messages of a protocol's roles at run time, for tools that know only the registry.
#pragma once

#include "actors/role_host.hpp"

#include <optional>
#include <span>
#include <typeinfo>
#include <utility>

namespace quorate {

/// The `out` and `handles` lists of a role class.
struct role_messages {
  std::span<const message_type* const> sends;
  std::span<const message_type* const> handles;
};

template <role_class R>
[[nodiscard]] role_messages messages_of() {
  return {types_of(typename R::out::sends{}), types_of(typename R::handles{})};
}

namespace detail {

/// A node in the list of role classes. The list is built during static initialization and only read afterwards.
struct listed_role {
  static inline const listed_role* first = nullptr;

  listed_role(const std::type_info& type, role_messages (*lists)()) noexcept
      : host(&type), messages(lists), next(std::exchange(first, this)) {}

  const std::type_info* host;
  role_messages (*messages)();
  const listed_role* next;
};

/// Taking this variable's address adds R to the list.
template <role_class R>
inline const listed_role listing_of{typeid(role_host<R>), &messages_of<R>};

}  // namespace detail

/// The lists of this role's class; nothing if no `roles_of` in the program names that class.
[[nodiscard]] inline std::optional<role_messages> find_messages_of(const any_role& role) {
  for (const auto* one = detail::listed_role::first; one != nullptr; one = one->next)
    if (*one->host == typeid(role))
      return one->messages();
  return std::nullopt;
}

}  // namespace quorate
