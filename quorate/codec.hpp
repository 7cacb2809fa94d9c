// SPDX-License-Identifier: BSD-3-Clause
// How messages, responses and stored values are named and encoded.
//
// Three kinds of types are supported:
// - Protobuf messages. They keep their wire format, with map entries in key order.
// - Structs with a CAF `inspect` overload. Fields are stored by name, so their order does not matter. Unknown
//   fields are skipped. A missing field needs a default: that of its member in a struct with QUORATE_FIELDS, a
//   `fallback`, or an empty std::optional. A member's default does not apply if the value also has an unknown
//   field, because a renamed member would lose its data unnoticed.
// - Basic types: bool, integers, float, double, std::string, and standard containers of these and of structs.
//
// The encoding depends neither on CAF type IDs nor on the platform. std::unordered_set does not compile, because its
// order differs between processes. docs/guides/versions.md says how types may change.
#pragma once

#include "runtime/framework/replicated/codec/struct_members.hpp"
#include "runtime/framework/schema/program_types.hpp"

#include <caf/detail/type_traits.hpp>
#include <caf/inspector_access.hpp>
#include <caf/type_id.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

template <class T>
[[nodiscard]] std::string message_name();

namespace detail {
/// Any use of a type's name registers it before `main`, so a node can show events that it has not published itself.
template <class T>
inline const bool is_name_registered = register_message_name(message_name<T>, describe<T>());
}  // namespace detail

/// Returns the name that identifies the message type T in the log. It is the first of these that exists:
/// 1. a member `static constexpr std::string_view message_name`, which lets you rename the C++ type;
/// 2. the full name of a Protobuf message, such as "shop.Add";
/// 3. the name as it is spelled in QUORATE_MESSAGES or CAF_ADD_TYPE_ID.
template <class T>
[[nodiscard]] std::string message_name() {
  static_cast<void>(&detail::is_name_registered<T>);
  if constexpr (requires { std::string_view{T::message_name}; }) {
    return std::string{T::message_name};
  } else if constexpr (detail::protobuf_message<T>) {
    return std::string{T::descriptor()->full_name()};
  } else if constexpr (caf::detail::is_complete<caf::type_name<T>>) {
    return {caf::type_name<T>::value.data(), caf::type_name<T>::value.size()};
  } else {
    static_assert(sizeof(T) == 0,
                  "quorate: list this message in QUORATE_MESSAGES, or give it a static `message_name`");
    return {};
  }
}

namespace detail {
/// Caches `message_name`. The string is never destroyed, because the destructor of a global may send a message.
template <class T>
[[nodiscard]] std::string_view cached_message_name() {
  static const auto& name = *new std::string{message_name<T>()};
  return name;
}

/// Adds a type that is stored under its `message_name` to the program's schema, and returns it.
template <class T>
type_getter recorded_event_type() {
  static_cast<void>(is_program_type<true, message_name<T>, type_of<T>>);
  return type_of<T>;
}
}  // namespace detail

/// Encodes a value. Throws std::invalid_argument if its `inspect` fails, if it is nested more than 100 levels
/// deep, or if a Protobuf message lacks a required field.
template <class T>
[[nodiscard]] std::string encode_value(const T& value) {
  if constexpr (detail::protobuf_message<T>)
    return detail::encode_protobuf(value);
  else if constexpr (!detail::check_value_type<caf::serializer, T>())
    return {};
  else
    return detail::encode_inspected(detail::save_inspected<T>, &value);
}

namespace detail {
/// Like `decode_value`, for bytes that an earlier release of the program may have written.
template <class T>
[[nodiscard]] std::optional<T> decode_compatible(std::string_view bytes, const decode_options& options = {}) {
  std::optional<T> value{std::in_place};
  auto decoded = false;
  if constexpr (detail::protobuf_message<T>)
    decoded = detail::decode_protobuf(bytes, *value, options);
  else if constexpr (detail::check_value_type<caf::serializer, T>())
    decoded = detail::decode_inspected(bytes, detail::load_inspected<T>, &*value, options);
  if (!decoded)
    value.reset();
  return value;
}

/// For a client's message. A later release's field must not be ignored, as `dry_run` shows.
inline constexpr decode_options known_fields_only{.refuses_later_values = true,
                                                  .refuses_unknown_fields = true};

/// Encodes a client's message, so that a program which lacks a new field accepts it while that has its default.
template <class T>
[[nodiscard]] std::string encode_for_any_release(const T& message) {
  const encoding_scope sparse{omission::marked_defaults};
  return encode_value(message);
}
}  // namespace detail

/// Decodes a value, or returns nothing if the bytes are malformed. Unlike a handler, it does not accept a member's default
/// for a missing field. Any input is safe: nesting is limited to 100 levels, and a container cannot have more elements
/// than the input has bytes.
template <class T>
[[nodiscard]] std::optional<T> decode_value(std::string_view bytes) {
  return detail::decode_compatible<T>(bytes, {.allows_missing_fields = false});
}

}  // namespace quorate
