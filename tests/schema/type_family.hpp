// SPDX-License-Identifier: BSD-3-Clause
// Types that differ as releases do, random values of them, and what such a value means.
#pragma once

#include "actors/prng.hpp"
#include "quorate/codec.hpp"
#include "quorate/messages.hpp"

#include <cmath>
#include <format>
#include <map>
#include <set>

namespace schema_test::family {

enum class stage { ordered, shipped, cancelled };
enum class appended_stage { ordered, shipped, cancelled, returned };
enum class inserted_stage { ordered, packed, shipped, cancelled };
enum class respelt_stage : std::uint8_t { ordered, shipped, canceled };
QUORATE_ENUM(stage)
QUORATE_ENUM(appended_stage)
QUORATE_ENUM(inserted_stage)
QUORATE_ENUM(respelt_stage, {respelt_stage::canceled, "cancelled"})

inline std::vector<std::string> words_of(stage) {
  return {"ordered", "shipped", "cancelled"};
}
inline std::vector<std::string> words_of(appended_stage) {
  return {"ordered", "shipped", "cancelled", "returned"};
}
inline std::vector<std::string> words_of(inserted_stage) {
  return {"ordered", "packed", "shipped", "cancelled"};
}
inline std::vector<std::string> words_of(respelt_stage) {
  return words_of(stage{});
}

struct Credit {
  std::int32_t value = 0;
  QUORATE_FIELDS(Credit, value)
};
struct Debit {
  std::int32_t value = 0;
  QUORATE_FIELDS(Debit, value)
};

}  // namespace schema_test::family

QUORATE_MESSAGE_BLOCK(1, schema_test::family::Credit, schema_test::family::Debit)

namespace schema_test::family {

// `each_member` says what the members mean, apart from the codec.

template <class T>
struct plain {
  T value{};
  QUORATE_FIELDS(plain, value)
  void each_member(const auto& visit) { visit("value", value); }
};
template <class T>
struct extended {
  T value{};
  std::int32_t limit = 7;
  QUORATE_FIELDS(extended, limit, value)
  void each_member(const auto& visit) { visit("value", value), visit("limit", limit); }
};
template <class T>
struct misnamed {
  std::optional<T> other;
  QUORATE_FIELDS(misnamed, other)
  void each_member(const auto& visit) { visit("value", other); }
};
template <class T>
struct renamed {
  T other{};
  QUORATE_FIELDS(renamed, other)
  QUORATE_RENAMED(other, "value")
  void each_member(const auto& visit) { visit("value", other); }
};
struct converted {
  double value = 0;
  QUORATE_FIELDS(converted, value)
  QUORATE_CONVERTED(value, [](std::int32_t old) { return static_cast<double>(old); })
  void each_member(const auto& visit) { visit("value", value); }
};

/// Maps the path of each part to a text.
using meaning = std::map<std::string, std::string>;

template <class T>
void randomize(T& value, quorate::prng& random) {
  const auto bits = random.next() >> (random.next() % 64);
  if constexpr (std::is_same_v<T, bool>) {
    value = bits % 2 == 1;
  } else if constexpr (std::is_integral_v<T>) {
    value = static_cast<T>(random.next() % 2 == 0 ? bits : ~bits);
  } else if constexpr (std::is_floating_point_v<T>) {
    const std::array special{0.0,      -0.0,      0.1,          1e300,
                             HUGE_VAL, -HUGE_VAL, std::nan(""), std::bit_cast<double>(random.next())};
    value = static_cast<T>(random.next() % 2 == 0 ? static_cast<double>(bits % 1'000) / 4
                                                  : special.at(bits % special.size()));
  } else if constexpr (std::is_enum_v<T>) {
    value = static_cast<T>(bits % words_of(value).size());
  } else if constexpr (std::is_same_v<T, std::string>) {
    const std::array<std::string, 7> texts{
        "", "1", "NaN", "shipped", "zoë \"\\\n", {"\0\xff", 2}, std::string(200, 'x')};
    value = texts.at(bits % texts.size());
  } else if constexpr (requires { typename T::period; }) {
    value = T{static_cast<typename T::rep>(bits % 100'000)};
  } else if constexpr (requires { value.each_member([](auto&&...) {}); }) {
    value.each_member([&](const char*, auto& member) { randomize(member, random); });
  } else if constexpr (requires { value.index(); }) {
    [&]<class... Types>(std::variant<Types...>&) {
      value = std::array<T, sizeof...(Types)>{Types{}...}.at(bits % sizeof...(Types));
    }(value);
    std::visit([&](auto& held) { randomize(held, random); }, value);
  } else if constexpr (requires { value.has_value(); }) {
    if (value.reset(); bits % 3 != 0)
      randomize(value.emplace(), random);
  } else if constexpr (requires { typename T::mapped_type; }) {
    for (auto left = bits % 5; left > 0; --left) {
      typename T::mapped_type mapped{};
      randomize(mapped, random);
      value.emplace(static_cast<int>(random.next() % 2), mapped);
    }
  } else if constexpr (requires { value.begin(); }) {
    for (auto left = bits % 4; left > 0; --left) {
      typename T::value_type element{};
      randomize(element, random);
      value.insert(value.end(), element);
    }
  } else {
    randomize(value.value, random);
  }
}

template <class Qualified>
void explain(Qualified& value, const std::string& path, meaning& out) {
  using T = std::remove_const_t<Qualified>;
  if constexpr (std::is_same_v<T, bool>) {
    out[path] = value ? "yes" : "no";
  } else if constexpr (std::is_arithmetic_v<T>) {
    std::array<char, 64> text{};
    const auto wide = static_cast<long double>(value);
    out[path] = std::isnan(wide)
                    ? "nan"
                    : std::string{text.data(), std::to_chars(text.begin(), text.end(), wide).ptr};
  } else if constexpr (std::is_enum_v<T>) {
    const auto words = words_of(value);
    out[path] =
        static_cast<std::size_t>(value) < words.size() ? words[static_cast<std::size_t>(value)] : "no name";
  } else if constexpr (std::is_same_v<T, std::string>) {
    out[path] = "text " + value;
  } else if constexpr (requires { typename T::period; }) {
    // 64 bits do not hold every value in nanoseconds.
    out[path] = std::format("{} ns", std::chrono::duration<__int128, std::nano>{value}.count());
  } else if constexpr (requires { value.each_member([](auto&&...) {}); }) {
    value.each_member([&](const char* name, auto& member) { explain(member, path + "." + name, out); });
  } else if constexpr (requires { value.index(); }) {
    std::visit([&](auto& held) { explain(held, path + ":" + typeid(held).name(), out); }, value);
  } else if constexpr (requires { value.has_value(); }) {
    value.has_value() ? explain(*value, path, out) : static_cast<void>(out[path] = "empty");
  } else if constexpr (requires { value.first; }) {
    explain(value.first, path + ".key", out);
    explain(value.second, path, out);
  } else if constexpr (requires { value.begin(); }) {
    out[path] = std::to_string(value.size()) + " elements";
    for (std::size_t index = 0;
         typename T::value_type element : value)  // NOLINT(*-range-copy): a set's are const
      explain(element, path + "/" + std::to_string(index++), out);
  } else {
    explain(value.value, path, out);
  }
}

struct any_type {
  std::string name;
  quorate::type_getter stored;
  const quorate::detail::inspected_type* inspected;
  std::string (*make)(quorate::prng&);
  /// Returns nothing if it refuses the bytes.
  std::optional<meaning> (*read)(std::string_view);
  /// Decodes and encodes.
  std::string (*rewrite)(std::string_view);
};

template <class T>
any_type erased() {
  using namespace quorate;
  return {detail::source_name(typeid(T)),
          detail::type_of<T>,
          detail::describe<T>(),
          [](prng& random) {
            T value{};
            randomize(value, random);
            return encode_value(value);
          },
          [](std::string_view bytes) {
            return detail::decode_compatible<T>(bytes).transform([](T&& value) {
              meaning out;
              // One that is no member is stored as the member "value".
              explain(
                  value, requires { value.index(); } || requires { value.has_value(); } ? ".value" : "", out);
              return out;
            });
          },
          [](std::string_view bytes) { return encode_value(detail::decode_compatible<T>(bytes).value()); }};
}

template <class... Leaves>
std::vector<any_type> family_of() {
  return {erased<Leaves>()...,
          erased<plain<Leaves>>()...,
          erased<extended<Leaves>>()...,
          erased<std::vector<extended<Leaves>>>()...,
          erased<std::vector<plain<Leaves>>>()...,
          erased<renamed<Leaves>>()...};
}

inline const std::vector<any_type>& all_types() {
  static const auto types = [] {
    using std::chrono::milliseconds, std::chrono::seconds;
    auto all = family_of<bool, std::int32_t, std::int64_t, std::uint32_t, float, double, std::string, seconds,
                         milliseconds, stage, appended_stage, inserted_stage, respelt_stage,
                         std::variant<Credit, Debit>, std::variant<Debit, Credit>,
                         std::variant<Credit, Debit, std::string, double, std::int64_t>>();
    all.append_range(
        std::array{erased<std::int8_t>(), erased<std::uint64_t>(), erased<std::set<std::int32_t>>(),
                   erased<std::vector<std::int32_t>>(), erased<std::map<int, std::string>>(),
                   erased<std::multimap<int, std::string>>(), erased<std::map<int, plain<float>>>(),
                   erased<std::map<int, extended<double>>>(), erased<std::optional<double>>(),
                   erased<plain<std::optional<std::int32_t>>>(), erased<plain<std::optional<std::int64_t>>>(),
                   erased<misnamed<std::int32_t>>(), erased<plain<plain<stage>>>(),
                   erased<extended<extended<appended_stage>>>(), erased<converted>()});
    return all;
  }();
  return types;
}

}  // namespace schema_test::family
