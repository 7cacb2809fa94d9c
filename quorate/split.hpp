// SPDX-License-Identifier: BSD-3-Clause
// Declares what happens to an actor's own maps and values when its keyspace gets more shards.
//
//   struct bank {
//     using split = quorate::split_rules<quorate::split_by_key<"balances">, quorate::split_copied<"rates">,
//                                        quorate::split_first<"totals">>;
//   };
//
// Entities, timers, messages, events and workflows need no rule. In a keyspace, a handler cannot write a map or value
// that has none. A rule can be added at any time. Once all members' programs have it, it cannot be changed or removed.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <string>
#include <vector>

namespace quorate {

namespace detail {

/// A string literal as a template argument.
template <std::size_t Size>
struct collection_name {
  // NOLINTNEXTLINE(google-explicit-constructor,modernize-avoid-c-arrays): it converts a literal
  constexpr collection_name(const char (&literal)[Size]) { std::copy_n(literal, Size, bytes.begin()); }
  [[nodiscard]] constexpr std::string_view view() const { return {bytes.data(), Size - 1}; }
  [[nodiscard]] std::string text() const { return std::string{view()}; }

  std::array<char, Size> bytes{};
};

}  // namespace detail

/// Each entry of the map goes to the shard of its key. That key, or the first element of its tuple, must be the key of
/// the messages that use the entry; any other is rejected. Key is its type.
template <detail::collection_name Name, class Key = std::string>
struct split_by_key {
  static_assert(std::same_as<Key, std::string> || std::integral<Key>,
                "quorate: the key of a message is a std::string or an integer");
  [[nodiscard]] static detail::collection_split rule() {
    using split = detail::collection_split;
    return {Name.text(), split::method::by_key,
            std::integral<Key> ? split::key_form::integer : split::key_form::string};
  }
};

/// Every new shard gets all of the map or value. It suits settings and caches.
template <detail::collection_name Name>
struct split_copied {
  [[nodiscard]] static detail::collection_split rule() {
    return {Name.text(), detail::collection_split::method::copied};
  }
};

/// The first of a shard's successors gets the map or value, and it is empty in the others. It suits sums that a client adds
/// up over all shards.
template <detail::collection_name Name>
struct split_first {
  [[nodiscard]] static detail::collection_split rule() {
    return {Name.text(), detail::collection_split::method::first};
  }
};

/// The type of the public member `split` of an actor's class. A member of that name with another type is ignored.
template <class... Rules>
struct split_rules {
  [[nodiscard]] static std::vector<detail::collection_split> rules() { return {Rules::rule()...}; }
};

}  // namespace quorate
