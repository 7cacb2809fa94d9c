// SPDX-License-Identifier: BSD-3-Clause
// Turns the list of QUORATE_FIELDS into a struct_description, and into CAF's `inspect`.
#pragma once

#include "runtime/framework/replicated/codec/type_shapes.hpp"

namespace quorate::detail {

/// One entry of the list. `Rules` applies the macros that name this member to a member_rules.
template <class Value, class Rules>
struct listed_member {
  std::string_view name;
  Value& value;
  Rules rules;
};
template <class Value, class Rules>
listed_member(std::string_view, Value&, Rules) -> listed_member<Value, Rules>;

template <class Member>
using member_value_t = std::remove_reference_t<decltype(Member::value)>;

template <class T>
concept vector_of_structs = is_instance<T, std::vector> && listed_struct<typename T::value_type>;

template <class Struct, class Visit>
bool with_member_addresses(Struct& value, Visit visit) {
  return quorate_members(std::type_identity<Struct>{}, value, [&](auto, auto... members) {
    const std::array<void*, sizeof...(members)> addresses{
        const_cast<void*>(static_cast<const void*>(std::addressof(members.value)))...};
    return visit(struct_description::member_addresses{addresses});
  });
}

// These two skip CAF for the most common types, which would have to find the sink or the source again.

template <class T>
bool save_part(struct_sink& out, T& value) {
  if constexpr (listed_struct<T>) {
    return with_member_addresses(value,
                                 [&](auto all) { return out.write_struct(describe_struct(value), all); });
  } else if constexpr (listed_enum<T>) {
    return out.write_enum(describe_enum<T>(), number_of(value));
  } else if constexpr (vector_of_structs<T>) {
    if (!out.begin_sequence(value.size()))
      return false;
    for (auto& element : value)
      if (!save_part(out, element))
        return false;
    return out.end_sequence();
  } else {
    return out.apply(value);
  }
}

template <class T>
bool load_part(struct_source& in, T& value) {
  if constexpr (listed_struct<T>) {
    return with_member_addresses(value,
                                 [&](auto all) { return in.read_struct(describe_struct(value), all); });
  } else if constexpr (listed_enum<T>) {
    auto number = number_of(value);
    const auto is_read = in.read_enum(describe_enum<T>(), number);
    value = enum_of<T>(number);
    return is_read;
  } else if constexpr (vector_of_structs<T>) {
    // The size comes from outside, and an element may be much larger than its encoding.
    constexpr std::size_t reserved_bytes_max = std::size_t{1} << 20;
    std::size_t size = 0;
    if (!in.begin_sequence(size))
      return false;
    value.clear();
    value.reserve(std::min(size, reserved_bytes_max / sizeof(typename T::value_type)));
    while (value.size() < size)
      if (!load_part(in, value.emplace_back()))
        return false;
    return in.end_sequence();
  } else {
    return in.apply(value);
  }
}

template <class T>
bool save_member(struct_sink& out, std::string_view name, const void* member) {
  auto& value = *static_cast<T*>(const_cast<void*>(member));
  const caf::string_view field{name.data(), name.size()};
  if constexpr (caf::detail::is_complete<caf::inspector_access<T>>)
    return caf::detail::save_field(static_cast<caf::serializer&>(out), field, value);
  else
    return out.begin_field(field) && save_part(out, value) && out.end_field();
}

template <class T>
bool load_member(struct_source& in, std::string_view name, void* member) {
  auto& value = *static_cast<T*>(member);
  const caf::string_view field{name.data(), name.size()};
  if constexpr (caf::detail::is_complete<caf::inspector_access<T>>)
    return in.field(field, value)(static_cast<caf::deserializer&>(in));
  else
    return in.begin_field(field) && load_part(in, value) && in.end_field();
}

/// Receives the macros that name a member of type T. `Get` is a lambda that returns the macro's further arguments.
template <class T>
struct member_rules {
  member_description& member;

  void rename(std::string_view name) const { member.name = name; }

  template <class Get>
  void keep_old_default(Get) const {
    member.set_old_default = [](void* to) { *static_cast<T*>(to) = Get{}(); };
  }

  template <class Get>
  void convert(Get) const {
    add_conversions<Get>(std::make_index_sequence<std::tuple_size_v<decltype(Get{}())>>{});
  }

private:
  template <class Get, std::size_t... Index>
  void add_conversions(std::index_sequence<Index...>) const {
    (add_conversion<Get, Index, old_type_of<std::tuple_element_t<Index, decltype(Get{}())>>>(), ...);
  }
  template <class Get, std::size_t Index, class Old>
  void add_conversion() const {
    const auto load = [](struct_source& in, std::string_view name, void* to) {
      Old old{};
      if (!load_member<Old>(in, name, &old))
        return false;
      *static_cast<T*>(to) = std::get<Index>(Get{}())(std::move(old));
      return true;
    };
    member.conversions.push_back({field_shape_of<Old>, load, optional_member<Old>});
  }
};

/// Receives QUORATE_DEFAULTS and QUORATE_RETIRED.
struct struct_rules {
  std::string_view defaulted;
  std::vector<std::string_view> retired;
};

/// A member that cannot be created on its own can still be read in place, if its struct can be created.
template <class Value, class Struct>
concept readable_member = !std::is_const_v<Value> && (listed_struct<Value> || can_be_read_back<Struct>() ||
                                                      can_be_read_back<std::remove_all_extents_t<Value>>());

template <bool IsRead, class Value, class Rules>
[[nodiscard]] member_description describe_member(const listed_member<Value, Rules>& listed) {
  using T = std::remove_const_t<Value>;
  member_description member{listed.name, listed.name, optional_member<T>};
  if constexpr (optional_member<T>)
    member.is_variant = is_instance<typename caf::optional_inspector_traits<T>::value_type, std::variant>;
  else
    member.is_variant = is_instance<T, std::variant> || is_instance<T, caf::variant>;
  member.save = save_member<T>;
  member.shape = field_shape_of<T>;
  if constexpr (IsRead)
    member.load = load_member<T>;
  else
    member.load = [](struct_source&, std::string_view, void*) { return false; };
  listed.rules(member_rules<T>{member});
  return member;
}

template <class Struct>
concept constant_when_new = requires {
  typename std::bool_constant<(static_cast<void>(Struct()), true)>;
};

template <class Struct>
[[nodiscard]] struct_description make_struct_description(Struct& any) {
  struct_description type;
  struct_rules rules;
  type.id = caf::type_id_or_invalid<Struct>();
  quorate_members(std::type_identity<Struct>{}, any, [&](auto apply_rules, auto... members) {
    constexpr auto is_read = (readable_member<member_value_t<decltype(members)>, Struct> && ...);
    type.members = {describe_member<is_read>(members)...};
    apply_rules(rules);
    return true;
  });
  if constexpr (std::is_default_constructible_v<Struct>) {
    type.is_constant = constant_when_new<Struct>;
    type.with_new = [](const std::function<void(struct_description::member_addresses)>& visit) {
      with_member_addresses(*std::make_unique<Struct>(), [&](auto all) { return visit(all), true; });
    };
  }
  type.retired = std::move(rules.retired);
  type.finish(rules.defaulted);
  return type;
}

template <listed_struct Struct>
const struct_description& describe_struct(Struct& any) {
  // Never destroyed, because the destructor of a global may send a message.
  static const auto& described = *new struct_description{make_struct_description(any)};
  return described;
}

/// The `inspect` of a struct or an enum for the library's own formats. Nothing if `f` is another inspector.
template <class Inspector, class T>
std::optional<bool> inspect_described([[maybe_unused]] Inspector& f, [[maybe_unused]] T& value) {
  if constexpr (std::is_same_v<Inspector, caf::serializer>) {
    if (auto* out = dynamic_cast<struct_sink*>(&f))
      return save_part(*out, value);
  } else if constexpr (std::is_same_v<Inspector, caf::deserializer>) {
    if (auto* in = dynamic_cast<struct_source*>(&f))
      return load_part(*in, value);
  }
  return std::nullopt;
}

template <bool ListsAll, class Inspector, class Struct>
bool inspect_fields(Inspector& f, Struct& x) {
  return quorate_members(std::type_identity<Struct>{}, x, [&](auto, auto... members) {
    if constexpr (ListsAll)
      check_all_listed<Struct, member_value_t<decltype(members)>...>();
    if constexpr (!(check_value_type<Inspector, member_value_t<decltype(members)>>() && ...))
      return false;
    else if (const auto result = inspect_described(f, x))
      return *result;
    else
      return f.object(x).fields(f.field({members.name.data(), members.name.size()}, members.value)...);
  });
}

template <class Inspector, class Enum>
bool inspect_enum(Inspector& f, Enum& x) {
  if (const auto result = inspect_described(f, x))
    return *result;
  auto value = static_cast<enum_number<Enum>>(x);
  if (!f.apply(value))
    return false;
  if constexpr (Inspector::is_loading)
    x = static_cast<Enum>(value);
  return true;
}

}  // namespace quorate::detail
