// SPDX-License-Identifier: BSD-3-Clause
#include "actors/spelling.hpp"

#include <algorithm>
#include <charconv>
#include <span>

namespace quorate::spelling {

namespace {

struct unit {
  std::string_view names;  ///< in lower case, each between spaces
  std::int64_t factor;
};

constexpr std::int64_t second = 1'000'000'000;

constexpr unit duration_units[] = {{" ns ", 1},
                                   {" us \xc2\xb5s \xce\xbcs ", 1'000},
                                   {" ms msec ", 1'000'000},
                                   {" s sec secs second seconds ", second},
                                   {" m min mins minute minutes ", 60 * second},
                                   {" h hr hour hours ", 3'600 * second},
                                   {" d day days ", 86'400 * second}};

constexpr unit size_units[] = {{" b byte bytes ", 1},   {" kib ki ", 1LL << 10}, {" mib mi ", 1LL << 20},
                               {" gib gi ", 1LL << 30}, {" tib ti ", 1LL << 40}, {" kb ", 1'000},
                               {" mb ", 1'000'000},     {" gb ", 1'000'000'000}, {" tb ", 1'000'000'000'000}};

constexpr std::string_view decimal_digits = "0123456789";

char fold(char c) {
  if (c >= 'A' && c <= 'Z')
    return static_cast<char>(c - 'A' + 'a');
  return c == '-' ? '_' : c;
}

/// Removes and returns the text before `end`, which may be npos.
std::string_view take_until(std::string_view& text, std::size_t end) {
  const auto front = text.substr(0, end);
  text.remove_prefix(front.size());
  return front;
}

/// Removes a decimal number and its unit from the front of `text`, and returns their product.
std::optional<std::int64_t> take_quantity(std::string_view& text, std::span<const unit> units) {
  const auto whole = take_until(text, text.find_first_not_of(decimal_digits));
  std::string_view fraction;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    fraction = take_until(text, text.find_first_not_of(decimal_digits));
    if (fraction.empty())
      return std::nullopt;
  }
  take_until(text, text.find_first_not_of(" \t"));
  const auto name = take_until(text, text.find_first_of("0123456789 \t"));
  const auto wanted = " " + folded(name) + " ";
  const auto found =
      std::ranges::find_if(units, [&](const unit& u) { return u.names.find(wanted) != u.names.npos; });
  std::int64_t number = 0;
  if (found == units.end() || name == "M" ||
      std::from_chars(whole.data(), whole.data() + whole.size(), number).ec != std::errc{})
    return std::nullopt;
  // Integer arithmetic from the last digit keeps 0.1s exact.
  std::int64_t part = 0;
  for (auto digit = fraction.rbegin(); digit != fraction.rend(); ++digit)
    part = (part + (*digit - '0') * found->factor) / 10;
  if (number > (INT64_MAX - part) / found->factor)
    return std::nullopt;
  return number * found->factor + part;
}

}  // namespace

std::string folded(std::string_view name) {
  std::string out{name};
  std::ranges::transform(out, out.begin(), fold);
  return out;
}

bool same_name(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, fold, fold);
}

std::optional<bool> parse_flag(std::string_view text) {
  if (text == "1" || same_name(text, "true"))
    return true;
  if (text == "0" || same_name(text, "false"))
    return false;
  return std::nullopt;
}

std::optional<std::int64_t> parse_size(std::string_view text) {
  const auto bytes = take_quantity(text, size_units);
  return text.empty() ? bytes : std::nullopt;
}

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  std::int64_t total = 0;
  do {
    const auto part = take_quantity(text, duration_units);
    if (!part || *part > INT64_MAX - total)
      return std::nullopt;
    total += *part;
  } while (!text.empty());
  return std::chrono::nanoseconds{total};
}

std::optional<std::uint64_t> parse_milliseconds(std::string_view name, std::string_view text) {
  constexpr std::chrono::milliseconds one{1};
  const auto time = name.ends_with("_ms") ? parse_duration(text) : std::nullopt;
  if (!time || (*time % one).count() != 0)
    return std::nullopt;
  return static_cast<std::uint64_t>(*time / one);
}

option_map respell_options(const option_map& given, const std::function<bool(const option_map&)>& is_valid) {
  if (is_valid(given))
    return given;
  option_map out;
  for (const auto& [name, value] : given) {
    const auto plain = folded(name);
    const auto milliseconds = parse_milliseconds(plain, value);
    if (!out.emplace(plain, milliseconds ? std::to_string(*milliseconds) : value).second)
      return given;
  }
  return out;
}

}  // namespace quorate::spelling
