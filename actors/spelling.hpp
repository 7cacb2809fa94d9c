// SPDX-License-Identifier: BSD-3-Clause
// Parses names, booleans, sizes and durations as people type them, for config files and requests alike.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::spelling {

/// Returns `name` in lower case, with underscores for dashes.
[[nodiscard]] std::string folded(std::string_view name);

/// Whether two names differ at most in case and in dashes versus underscores.
[[nodiscard]] bool same_name(std::string_view a, std::string_view b);

/// Returns the name in `known` that `name` stands for: the identical one, or else the only one that is the
/// `same_name`. Otherwise returns `name`. `name_of` extracts the name from an element of `known`.
template <class Range, class NameOf = std::identity>
[[nodiscard]] std::string_view resolve(std::string_view name, const Range& known, NameOf name_of = {}) {
  auto match = name;
  std::size_t matches = 0;
  for (const auto& element : known) {
    const std::string_view candidate = std::invoke(name_of, element);
    if (candidate == name)
      return candidate;
    if (same_name(candidate, name)) {
      match = candidate;
      ++matches;
    }
  }
  return matches == 1 ? match : name;
}

/// Parses `true` or `false` in any case, `1` or `0`.
[[nodiscard]] std::optional<bool> parse_flag(std::string_view text);

/// Parses a size such as `256MiB`, `1.5 GB` or `512B` into whole bytes, rounding down. Returns nothing if the
/// unit is missing or ambiguous (`256M`), or if the result exceeds INT64_MAX.
[[nodiscard]] std::optional<std::int64_t> parse_size(std::string_view text);

/// Parses a duration such as `1.5s`, `100 ms` or `1h30m`. Returns nothing if a unit is missing or the result
/// overflows. `m` means minutes; `M` is refused because it could also be a size.
[[nodiscard]] std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);

/// Parses the value of a setting whose name ends in `_ms` if it has a unit and is a whole number of
/// milliseconds. Returns nothing for other settings and values.
[[nodiscard]] std::optional<std::uint64_t> parse_milliseconds(std::string_view name, std::string_view text);

using option_map = std::map<std::string, std::string>;

/// Returns a plug-in's options in the spelling that it accepts. A plug-in does not list its options, so they
/// are kept if `is_valid` accepts them. Otherwise names are `folded` and `_ms` values become plain numbers,
/// unless that would merge two options.
[[nodiscard]] option_map respell_options(const option_map& given,
                                         const std::function<bool(const option_map&)>& is_valid);

}  // namespace quorate::spelling
