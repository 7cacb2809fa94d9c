// SPDX-License-Identifier: BSD-3-Clause
// Declares a program's message types to CAF.
//
//   struct Add {
//     std::string page;
//     std::int64_t amount = 0;
//     QUORATE_FIELDS(Add, page, amount)
//   };
//   QUORATE_MESSAGES(Add, Get, Total)
//
// QUORATE_FIELDS defines CAF's `inspect` for a struct. Its fields are stored under their names. One that a stored value,
// a message or a client's JSON lacks keeps the member's default; see quorate/codec.hpp.
// It does not compile if a member is missing from the list; to leave one out on purpose, use QUORATE_SOME_FIELDS.
// QUORATE_ENUM(Colour), next to an enum and in its namespace, stores the enum as its number.
//
// Write QUORATE_MESSAGES once, at global scope, after the types and before their first use; usually in the header that defines
// them. List requests and responses, except those that CAF knows, such as integers and std::string. A type is a
// Protobuf message, or a default-constructible struct with CAF's `inspect`. A struct's name in the log is its
// spelling here (see quorate/codec.hpp), so keep that stable. The order may change.
//
// No other setup is needed: including this header registers the types of CAF and Quorate before `main`, and the
// macro registers yours. Independent parts of a program use QUORATE_MESSAGE_BLOCK(N, types...) with different
// numbers from 1 to 15. A block holds 256 types.
//
// A program with its own CAF type ID blocks may use those instead. Counted from caf::first_custom_type_id,
// Quorate reserves the IDs 900 to 999 and 9,100 to 14,095.
#pragma once

#include "runtime/framework/replicated/codec/inspected_type.hpp"
#include "runtime/framework/replicated/codec/type_checks.hpp"

#include <caf/detail/make_meta_object.hpp>
#include <caf/type_id.hpp>
#include <google/protobuf/message.h>

#include <initializer_list>
#include <string>

#define QUORATE_FIELDS(type, ...) QUORATE_DETAIL_INSPECT(true, type, __VA_ARGS__)
#define QUORATE_SOME_FIELDS(type, ...) QUORATE_DETAIL_INSPECT(false, type, __VA_ARGS__)

#define QUORATE_ENUM(type)                                                                                   \
  template <class Inspector>                                                                                 \
  bool inspect(Inspector& f, type& x) { /* NOLINT(bugprone-macro-parentheses) */                             \
    return ::quorate::detail::inspect_enum(f, x);                                                            \
  }

#define QUORATE_MESSAGES(...) QUORATE_MESSAGE_BLOCK(0, __VA_ARGS__)

#define QUORATE_MESSAGE_BLOCK(number, ...)                                                                   \
  using quorate_message_block_##number = ::quorate::detail::message_list<__VA_ARGS__>;                       \
  QUORATE_DETAIL_BEGIN_BLOCK template <>                                                                     \
  struct quorate::detail::message_block<number> {                                                            \
    static_assert((number) < message_blocks_max, "quorate: message blocks are numbered from 0 to 15");       \
    using types = ::quorate_message_block_##number;                                                          \
  };                                                                                                         \
  QUORATE_DETAIL_END_BLOCK                                                                                   \
  QUORATE_DETAIL_RESCAN(QUORATE_DETAIL_TYPE_IDS(::quorate::detail::first_type_id(number), __VA_ARGS__))      \
  [[maybe_unused]] static const bool quorate_message_block_##number##_registered =                           \
      ::quorate::detail::register_block(number, quorate_message_block_##number{});

// The rest of this file implements the macros.

// A class sees the blocks that precede its first use. GCC would warn of a later block, which is for other classes.
#if __GNUC__ >= 16 && !defined(__clang__)
#define QUORATE_DETAIL_BEGIN_BLOCK                                                                           \
  _Pragma("GCC diagnostic push") _Pragma("GCC diagnostic ignored \"-Wsfinae-incomplete\"")
#define QUORATE_DETAIL_END_BLOCK _Pragma("GCC diagnostic pop")
#else
#define QUORATE_DETAIL_BEGIN_BLOCK
#define QUORATE_DETAIL_END_BLOCK
#endif

#define QUORATE_DETAIL_INSPECT(lists_all, type, ...)                                                         \
  template <class Inspector>                                                                                 \
  friend bool inspect(Inspector& f, type& x) { /* NOLINT(bugprone-macro-parentheses) */                      \
    return ::quorate::detail::inspect_fields<lists_all>(                                                     \
        f, x __VA_OPT__(, QUORATE_DETAIL_RESCAN(QUORATE_DETAIL_FIELDS(__VA_ARGS__))));                       \
  }
#define QUORATE_DETAIL_TYPE_IDS(id, type, ...)                                                               \
  template <>                                                                                                \
  struct caf::type_id<type> {                                                                                \
    static constexpr caf::type_id_t value = id;                                                              \
  };                                                                                                         \
  template <>                                                                                                \
  struct caf::type_name<type> {                                                                              \
    static constexpr caf::string_view value = #type;                                                         \
  };                                                                                                         \
  __VA_OPT__(QUORATE_DETAIL_TYPE_IDS_AGAIN QUORATE_DETAIL_CALL((id) + 1, __VA_ARGS__))
#define QUORATE_DETAIL_TYPE_IDS_AGAIN() QUORATE_DETAIL_TYPE_IDS
#define QUORATE_DETAIL_FIELDS(name, ...)                                                                     \
  f.field(#name, x.name) __VA_OPT__(, QUORATE_DETAIL_FIELDS_AGAIN QUORATE_DETAIL_CALL(__VA_ARGS__))
#define QUORATE_DETAIL_FIELDS_AGAIN() QUORATE_DETAIL_FIELDS
#define QUORATE_DETAIL_CALL ()
#define QUORATE_DETAIL_RESCAN(...)                                                                           \
  QUORATE_DETAIL_64(QUORATE_DETAIL_64(QUORATE_DETAIL_64(QUORATE_DETAIL_64(__VA_ARGS__))))
#define QUORATE_DETAIL_64(...)                                                                               \
  QUORATE_DETAIL_16(QUORATE_DETAIL_16(QUORATE_DETAIL_16(QUORATE_DETAIL_16(__VA_ARGS__))))
#define QUORATE_DETAIL_16(...)                                                                               \
  QUORATE_DETAIL_4(QUORATE_DETAIL_4(QUORATE_DETAIL_4(QUORATE_DETAIL_4(__VA_ARGS__))))
#define QUORATE_DETAIL_4(...)                                                                                \
  QUORATE_DETAIL_1(QUORATE_DETAIL_1(QUORATE_DETAIL_1(QUORATE_DETAIL_1(__VA_ARGS__))))
#define QUORATE_DETAIL_1(...) __VA_ARGS__

namespace quorate::detail {

template <bool ListsAll, class Inspector, class Struct, class... Fields>
bool inspect_fields(Inspector& f, Struct& x, Fields&&... fields) {
  if constexpr (ListsAll)
    check_all_listed<Struct, std::remove_pointer_t<decltype(fields.val)>...>();
  if constexpr (!(check_value_type<Inspector, std::remove_pointer_t<decltype(fields.val)>>() && ...))
    return false;
  else if constexpr (std::is_same_v<Inspector, caf::deserializer>)
    return f.begin_object(caf::type_id_or_invalid<Struct>(), caf::type_name_or_anonymous<Struct>()) &&
           ((json_omits(f, fields.field_name) || fields(f) || keeps_default(f, fields.field_name)) && ...) &&
           f.end_object();
  else
    return f.object(x).fields(std::forward<Fields>(fields)...);
}

template <class Inspector, class Enum>
bool inspect_enum(Inspector& f, Enum& x) {
  using underlying = std::underlying_type_t<Enum>;
  // The signedness of char depends on the platform.
  using number = std::conditional_t<std::is_same_v<underlying, char>, unsigned char, underlying>;
  auto value = static_cast<number>(x);
  if (!f.apply(value))
    return false;
  if constexpr (Inspector::is_loading)
    x = static_cast<Enum>(value);
  return true;
}

template <class... Messages>
struct message_list {};

template <int Number>
struct message_block;

inline constexpr int message_blocks_max = 16;
inline constexpr int message_block_size = 256;

[[nodiscard]] constexpr caf::type_id_t first_type_id(int block) {
  return static_cast<caf::type_id_t>(caf::first_custom_type_id + 10'000 + block * message_block_size);
}

/// Registers the types of CAF and Quorate, once.
bool register_builtin_types() noexcept;
inline const bool builtin_types_registered = register_builtin_types();

/// Ends the program with a message if the block was registered with other types.
void register_types(int block, std::initializer_list<caf::detail::meta_object> types) noexcept;

template <class... Messages>
bool register_block(int block, message_list<Messages...>) noexcept {
  static_assert(sizeof...(Messages) <= message_block_size, "quorate: a message block holds 256 types");
  register_types(block, {caf::detail::make_meta_object<Messages>(caf::type_name_v<Messages>)...});
  return true;
}

/// The deterministic wire format, or the text format.
[[nodiscard]] std::string inspected_bytes(const google::protobuf::Message& message, bool as_text);

}  // namespace quorate::detail

namespace caf {

/// Lets CAF carry any Protobuf message. An overload for the concrete type takes precedence.
template <class Inspector>
bool inspect(Inspector& f, google::protobuf::Message& message) {
  if constexpr (requires { quorate::detail::inspect_as_json(f, message); })
    if (const auto converted = quorate::detail::inspect_as_json(f, message))
      return *converted;
  std::string bytes;
  if constexpr (Inspector::is_loading) {
    return f.apply(bytes) && message.ParseFromString(bytes);
  } else {
    bytes = quorate::detail::inspected_bytes(message, f.has_human_readable_format());
    return f.apply(bytes);
  }
}

}  // namespace caf
