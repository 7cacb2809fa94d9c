// SPDX-License-Identifier: BSD-3-Clause
// Texts and sizes of messages that are lists, for the .cpp files of their folders.
#pragma once

#include "actors/command.hpp"

#include <string>
#include <string_view>

namespace quorate {

inline std::string text_of(command_id x) {
  return text(x);
}
/// What stands in front of a command's id. A new kind that is missing here does not compile.
constexpr std::string_view word_of(command_kind kind) {
  switch (kind) {
  case command_kind::machine:
    return "";
  case command_kind::open_session:
    return "open ";
  case command_kind::change_cluster:
    return "change ";
  case command_kind::node:
    return "node's ";
  case command_kind::access:
    return "users ";
  case command_kind::shard_map:
    return "map ";
  case command_kind::cut:
    return "cut ";
  case command_kind::program:
    return "program ";
  case command_kind::key_expiry:
    return "expiry ";
  }
  return "unknown ";
}
inline std::string text_of(const command& x) {
  return std::string{word_of(x.kind)} + text(x.id) + "+" + std::to_string(x.body.size());
}

namespace detail {

template <class List>
std::string listed(std::string_view name, const List& list) {
  std::string out{name};
  out += '{';
  std::string_view separator;
  for (const auto& x : list) {
    out += separator;
    out += text_of(x);
    separator = ", ";
  }
  return out + "}";
}

template <class List>
std::size_t bytes_of(const List& list) {
  std::size_t sum = 64;
  for (const auto& x : list) {
    if constexpr (requires { x.body.size(); })
      sum += x.body.size();
    sum += 48;
  }
  return sum;
}

}  // namespace detail

}  // namespace quorate

#define QUORATE_TEXT_OF_LIST(type, field)                                                                    \
  std::string text(const type& m) {                                                                          \
    return detail::listed(type::name, m.field);                                                              \
  }                                                                                                          \
  std::size_t wire_size(const type& m) {                                                                     \
    return detail::bytes_of(m.field);                                                                        \
  }

#define QUORATE_TEXT_OF(type, expression)                                                                    \
  std::string text(const type& m) {                                                                          \
    static_cast<void>(m);                                                                                    \
    return std::string{type::name} + "{" + (expression) + "}";                                               \
  }                                                                                                          \
  std::size_t wire_size(const type&) {                                                                       \
    return 64;                                                                                               \
  }
