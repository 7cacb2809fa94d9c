// SPDX-License-Identifier: BSD-3-Clause
// Declares the types of what an actor keeps in `state.entity()`, so that an administrator sees and corrects it as JSON.
//
//   struct cart {
//     using stored = quorate::stored_types<quorate::stored_value<"total", std::int64_t>,
//                                          quorate::stored_map<"items", std::string, Item>>;
//   };
//
// The list changes nothing that is stored, so a release may change it freely. Data that it does not describe is shown as bytes.
#pragma once

#include "quorate/codec.hpp"
#include "quorate/split.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"

namespace quorate {

namespace detail {

template <class Key>
void add_key_parts(std::vector<stored_collection::key_part>& parts) {
  if constexpr (std::is_enum_v<Key>) {
    add_key_parts<std::underlying_type_t<Key>>(parts);
  } else if constexpr (std::integral<Key>) {
    using range = std::numeric_limits<std::conditional_t<std::same_as<Key, char>, unsigned char, Key>>;
    parts.push_back(
        {false, static_cast<std::int64_t>(range::min()), static_cast<std::uint64_t>(range::max())});
  } else if constexpr (composite_key<Key>) {
    std::apply([&]<class... Parts>(const Parts&...) { (add_key_parts<Parts>(parts), ...); }, Key{});
  } else {
    static_assert(std::same_as<Key, std::string>,
                  "quorate: a key is a std::string, an integer, an enum, or a tuple of these");
    parts.emplace_back();
  }
}

template <class Value>
[[nodiscard]] stored_collection describe_collection(std::string name, bool is_map) {
  stored_collection described{std::move(name), is_map, {}, describe<Value>()};
  if constexpr (protobuf_message<Value>)
    described.prototype = &Value::default_instance();
  return described;
}

}  // namespace detail

template <detail::collection_name Name, class Value>
struct stored_value {
  [[nodiscard]] static detail::stored_collection describe() {
    return detail::describe_collection<Value>(Name.text(), false);
  }
};

template <detail::collection_name Name, class Key, class Value>
struct stored_map {
  [[nodiscard]] static detail::stored_collection describe() {
    auto described = detail::describe_collection<Value>(Name.text(), true);
    detail::add_key_parts<Key>(described.key);
    return described;
  }
};

/// The type of the public member `stored` of an actor's class. A member of that name with another type is ignored.
template <class... Collections>
struct stored_types {
  [[nodiscard]] static std::vector<detail::stored_collection> describe() {
    return {Collections::describe()...};
  }
};

}  // namespace quorate
