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
// QUORATE_FIELDS defines CAF's `inspect` for a struct. Its fields are stored under their names, and one that a stored value
// lacks keeps the member's default; see quorate/codec.hpp. It does not compile if a member is missing from the list, or if
// the struct is no aggregate. To leave one out on purpose, or to vouch for the list, use QUORATE_SOME_FIELDS.
// QUORATE_ENUM(Colour), next to an enum and in its namespace, stores the enum as its number, and shows it by its name.
//
// Further macros in the struct say how it has changed; see docs/guides/versions.md.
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

#include "runtime/framework/replicated/codec/struct_members.hpp"
#include "runtime/framework/replicated/message_list.hpp"

#include <caf/detail/make_meta_object.hpp>
#include <caf/type_id.hpp>
#include <google/protobuf/message.h>

#include <initializer_list>
#include <string>

#define QUORATE_FIELDS(type, ...) QUORATE_DETAIL_INSPECT(true, type, __VA_ARGS__)
#define QUORATE_SOME_FIELDS(type, ...) QUORATE_DETAIL_INSPECT(false, type, __VA_ARGS__)

/// Clients may omit these members, which then have their defaults. JSON needs all others, except for a std::optional.
#define QUORATE_DEFAULTS(...)                                                                                \
  using quorate_defaulted_members = decltype(std::tie(__VA_ARGS__));                                         \
  static constexpr std::string_view quorate_defaults = #__VA_ARGS__;

/// The member keeps the field `old_name`, a string, in stored data and in JSON. Clients may also send its new name.
#define QUORATE_RENAMED(member, old_name)                                                                    \
  using quorate_renamed_type_##member = decltype(member);                                                    \
  static constexpr std::string_view quorate_renamed_##member = old_name;

/// The struct no longer has the fields with these names, which are strings. Their data is ignored, and dropped by a write.
#define QUORATE_RETIRED(...)                                                                                 \
  static constexpr auto quorate_retired = std::to_array<std::string_view>({__VA_ARGS__});

/// The member had other types. Each function takes one of them, oldest first, and returns the member's current type.
#define QUORATE_CONVERTED(member, ...)                                                                       \
  using quorate_converted_type_##member = decltype(member);                                                  \
  static auto quorate_converted_##member() {                                                                 \
    return std::make_tuple(__VA_ARGS__);                                                                     \
  }

/// The member had this default, and keeps it in data that lacks the field. Its initializer is for new objects and JSON.
#define QUORATE_OLD_DEFAULT(member, ...)                                                                     \
  static decltype(member) quorate_old_default_##member() {                                                   \
    return __VA_ARGS__;                                                                                      \
  }

/// The compiler names the values from -16 to 512, and the powers of two. A further argument, such as
/// `{Colour::grey, "gray"}`, names another value, or keeps the name of one that was renamed or removed.
#define QUORATE_ENUM(type, ...)                                                                              \
  template <class Inspector>                                                                                 \
  bool inspect(Inspector& f, type& x) { /* NOLINT(bugprone-macro-parentheses) */                             \
    return ::quorate::detail::inspect_enum(f, x);                                                            \
  }                                                                                                          \
  template <class = void>                                                                                    \
  std::vector<::quorate::enum_name<type>> quorate_enum_names(std::type_identity<type>) {                     \
    return {__VA_ARGS__};                                                                                    \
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

// NOLINTBEGIN(bugprone-macro-parentheses): `type` is a type
#define QUORATE_DETAIL_INSPECT(lists_all, type, ...)                                                         \
  template <class QuorateSelf, class QuorateVisit>                                                           \
  friend bool quorate_members(std::type_identity<type>, [[maybe_unused]] QuorateSelf& quorate_self,          \
                              QuorateVisit quorate_visit) {                                                  \
    return quorate_visit([]([[maybe_unused]] auto& quorate_rules) {                                          \
      if constexpr (requires { QuorateSelf::quorate_defaults; })                                             \
        quorate_rules.defaulted = QuorateSelf::quorate_defaults;                                             \
      if constexpr (requires { QuorateSelf::quorate_retired; })                                              \
        quorate_rules.retired.assign_range(QuorateSelf::quorate_retired);                                    \
    } __VA_OPT__(, QUORATE_DETAIL_RESCAN(QUORATE_DETAIL_FIELDS(__VA_ARGS__))));                              \
  }                                                                                                          \
  template <class = void>                                                                                    \
  friend type* quorate_list_owner(type* x) {                                                                 \
    return x;                                                                                                \
  }                                                                                                          \
  template <class Inspector>                                                                                 \
  friend std::conditional_t<std::is_same_v<Inspector, ::quorate::detail::list_owner_probe>,                  \
                            std::type_identity<type>, bool>                                                  \
  inspect(Inspector& f, type& x) {                                                                           \
    return ::quorate::detail::inspect_fields<lists_all>(f, x);                                               \
  }
// NOLINTEND(bugprone-macro-parentheses)
#define QUORATE_DETAIL_MEMBER(name)                                                                          \
  ::quorate::detail::listed_member(#name, quorate_self.name, []([[maybe_unused]] auto quorate_rules) {       \
    if constexpr (requires { QuorateSelf::quorate_renamed_##name; })                                         \
      quorate_rules.rename(QuorateSelf::quorate_renamed_##name);                                             \
    if constexpr (requires { QuorateSelf::quorate_converted_##name(); })                                     \
      quorate_rules.convert([] { return QuorateSelf::quorate_converted_##name(); });                         \
    if constexpr (requires { QuorateSelf::quorate_old_default_##name(); })                                   \
      quorate_rules.keep_old_default([] { return QuorateSelf::quorate_old_default_##name(); });              \
  })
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
  QUORATE_DETAIL_MEMBER(name) __VA_OPT__(, QUORATE_DETAIL_FIELDS_AGAIN QUORATE_DETAIL_CALL(__VA_ARGS__))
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

namespace quorate {

/// A double that a client's JSON may also give as "Infinity", "-Infinity" or "NaN". It is stored like a double.
struct extended_double {
  double value = 0;

  template <class Inspector>
  friend bool inspect(Inspector& f, extended_double& x) {
    if constexpr (std::is_same_v<Inspector, caf::deserializer>)
      if (auto* in = dynamic_cast<detail::struct_source*>(&f))
        return in->read_extended(x.value);
    return f.apply(x.value);
  }
};

}  // namespace quorate

namespace quorate::detail {

inline constexpr int message_block_size = 256;

[[nodiscard]] constexpr caf::type_id_t first_type_id(int block) {
  return static_cast<caf::type_id_t>(caf::first_custom_type_id + 10'000 + block * message_block_size);
}

/// Registers the types of CAF and Quorate, once.
bool register_builtin_types() noexcept;
inline const bool builtin_types_registered = register_builtin_types();

/// Ends the program with a message if the block was registered with other types.
void register_types(int block, std::initializer_list<caf::detail::meta_object> types) noexcept;

/// A type without an encoding gets one error, instead of one for each of CAF's inspectors.
template <class Message>
caf::detail::meta_object meta_object_of() {
  if constexpr (check_value_type<caf::serializer, Message>())
    return caf::detail::make_meta_object<Message>(caf::type_name_v<Message>);
  else
    return {};
}

template <class... Messages>
bool register_block(int block, message_list<Messages...>) noexcept {
  static_assert(sizeof...(Messages) <= message_block_size, "quorate: a message block holds 256 types");
  register_types(block, {meta_object_of<Messages>()...});
  return true;
}

}  // namespace quorate::detail

namespace caf {

/// Lets CAF carry any Protobuf message. An overload for the concrete type takes precedence.
template <class Inspector>
bool inspect(Inspector& f, google::protobuf::Message& message) {
  if constexpr (std::is_same_v<Inspector, caf::serializer>) {
    if (auto* out = dynamic_cast<quorate::detail::struct_sink*>(&f))
      return out->write_message(message);
  } else if constexpr (std::is_same_v<Inspector, caf::deserializer>) {
    if (auto* in = dynamic_cast<quorate::detail::struct_source*>(&f))
      return in->read_message(message);
  }
  std::string bytes;
  if constexpr (Inspector::is_loading) {
    return f.apply(bytes) && message.ParseFromString(bytes);
  } else {
    bytes = quorate::detail::inspected_bytes(message, f.has_human_readable_format());
    return f.apply(bytes);
  }
}

}  // namespace caf
