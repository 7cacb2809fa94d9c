// SPDX-License-Identifier: BSD-3-Clause
// Declares the types of what an actor stores. A node then refuses a release that would misread it, and an administrator sees
// and corrects an entity as JSON.
//
//   struct cart {
//     using stored = quorate::stored_types<quorate::stored_value<"total", std::int64_t>,
//                                          quorate::stored_map<"items", std::string, Item>>;
//
//     void on(const Add& add, quorate::state& state) const { stored::get<"items">(state).put(add.sku, add.item); }
//   };
//
// `stored::get` has the declared type, so a handler cannot contradict it. A name and a type that are passed to
// `state.entity()` are compared with the list when the handler runs. docs/guides/versions.md says how the list may change.
#pragma once

#include "quorate/split.hpp"
#include "quorate/state.hpp"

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

template <class Value, auto Convert>
std::optional<std::string> converted_value(std::string_view bytes) {
  auto old = decode_compatible<old_type_of<decltype(Convert)>>(bytes);
  return old ? std::optional{encode_value<Value>(Convert(std::move(*old)))} : std::nullopt;
}

template <class Value, auto... Conversions>
std::uint32_t converted_shape_of(shape_builder& shapes) {
  if constexpr (sizeof...(Conversions) == 0)
    return checked_shape_of<Value>()(shapes);
  else
    return shapes.add(shape_builder::kind::converted,
                      {shape_of<old_type_of<decltype(Conversions)>>..., shape_of<Value>});
}

template <collection_name Name, bool IsOwn, class Key, class Value, auto... Conversions>
struct declared_collection {
  static constexpr auto name = Name;
  static constexpr auto is_map = !std::is_same_v<Key, no_key>;

  static void add_to(replicated_actor& actor) {
    auto& described = actor.stored.emplace_back(Name.text(), is_map);
    add_key_parts<Key>(described.key);
    described.type = describe<Value>();
    if constexpr (protobuf_message<Value>)
      described.prototype = &Value::default_instance();
    described.is_own = IsOwn;
    described.value = type_of<Value>;
    described.current = collection_type<Key, Value>();
    described.with_conversions =
        type_with_shape<collection_shape<Key, converted_shape_of<Value, Conversions...>>,
                        converted_value<Value, Conversions>...>;
  }

  template <class State>
  [[nodiscard]] static auto open(State& state) {
    const auto in = [](auto&& place) {
      if constexpr (is_map)
        return place.template map<Key, Value>(Name.view());
      else
        return place.template value<Value>(Name.view());
    };
    if constexpr (IsOwn)
      return in(state);
    else
      return in(state.entity());
  }
};

template <collection_name Name, class State>
void open_declared(State&) {
  static_assert(sizeof(State) == 0, "quorate: the class's `stored` has no map or value of this name");
}
template <collection_name Name, class State, class First, class... Rest>
auto open_declared(State& state) {
  if constexpr (requires { requires First::name.view() == Name.view(); })
    return First::open(state);
  else
    return open_declared<Name, State, Rest...>(state);
}

}  // namespace detail

/// A value of each entity. If it had other types, each of the Conversions is a function that takes one of them, oldest first,
/// and returns a Value. It is applied when the value is read.
template <detail::collection_name Name, class Value, auto... Conversions>
struct stored_value : detail::declared_collection<Name, false, detail::no_key, Value, Conversions...> {};

/// A map of each entity.
template <detail::collection_name Name, class Key, class Value, auto... Conversions>
struct stored_map : detail::declared_collection<Name, false, Key, Value, Conversions...> {};

/// The same for `state.value` and `state.map`, which belong to the actor as a whole.
template <detail::collection_name Name, class Value, auto... Conversions>
struct own_value : detail::declared_collection<Name, true, detail::no_key, Value, Conversions...> {};
template <detail::collection_name Name, class Key, class Value, auto... Conversions>
struct own_map : detail::declared_collection<Name, true, Key, Value, Conversions...> {};

/// A map or value that the class no longer uses. Its data stays where it is.
template <detail::collection_name Name>
struct stored_retired {
  static void add_to(replicated_actor& actor) { actor.retired.push_back(Name.text()); }
};

/// The type of the public member `stored` of an actor's class. A member of that name with another type is ignored.
template <class... Collections>
struct stored_types {
  static void add_to([[maybe_unused]] replicated_actor& actor) { (Collections::add_to(actor), ...); }

  /// Returns the first map or value of this name. It is read-only if `state` is const.
  template <detail::collection_name Name, class State>
  [[nodiscard]] static auto get(State& state) {
    return detail::open_declared<Name, State, Collections...>(state);
  }
};

}  // namespace quorate
