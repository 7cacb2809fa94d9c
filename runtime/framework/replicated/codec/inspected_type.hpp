// SPDX-License-Identifier: BSD-3-Clause
// Describes a program's types at run time, so that the conversion from and to JSON is compiled once, in the library.
#pragma once

#include "runtime/framework/replicated/codec/type_description.hpp"

#include <caf/inspector_access.hpp>

#include <cstddef>
#include <new>
#include <optional>
#include <string>
#include <type_traits>

namespace quorate::detail {

struct inspected_type {
  std::size_t size;
  void (*construct)(void*);
  void (*destroy)(void*);
  bool (*save)(caf::serializer&, const void*);
  bool (*load)(caf::deserializer&, void*);
};

template <class T>
bool save_inspected(caf::serializer& out, const void* from) {
  return out.apply(*static_cast<const T*>(from));
}
template <class T>
bool load_inspected(caf::deserializer& in, void* to) {
  return in.apply(*static_cast<T*>(to));
}

/// A response or an event may have a type that can only be written. Such a program must still compile.
template <class T>
constexpr bool can_be_read_back() {
  using by = caf::inspector_access_type;
  using loading = decltype(caf::inspect_access_type<caf::deserializer, T>());
  using saving = decltype(caf::inspect_access_type<caf::serializer, T>());
  constexpr auto is_taken_apart = !std::is_same_v<loading, by::inspect>;
  if constexpr (!std::is_default_constructible_v<T> || !std::is_move_assignable_v<T> ||
                std::is_same_v<loading, by::none> || std::is_same_v<saving, by::none>)
    return false;
  else if constexpr (std::is_same_v<loading, by::map>)
    return can_be_read_back<typename T::key_type>() && can_be_read_back<typename T::mapped_type>();
  else if constexpr (is_taken_apart && requires { requires !std::is_same_v<typename T::value_type, T>; })
    return can_be_read_back<typename T::value_type>();
  else
    return true;
}

template <class T>
inline constexpr inspected_type description_of{sizeof(T), [](void* at) { ::new (at) T(); },
                                               [](void* at) { static_cast<T*>(at)->~T(); }, save_inspected<T>,
                                               load_inspected<T>};

/// Returns null for void, for a Protobuf message, and for a type that cannot be read back.
template <class T>
constexpr const inspected_type* describe() {
  if constexpr (!std::is_void_v<T> && !protobuf_message<T>)
    if constexpr (can_be_read_back<T>())
      return &description_of<T>;
  return nullptr;
}

/// Records a stored type. `name` is called later, because it may depend on other static objects.
bool register_message_name(std::string (*name)(), const inspected_type* type) noexcept;

}  // namespace quorate::detail
