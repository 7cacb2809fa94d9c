// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/core/store_difference.hpp"

#include "actors/wording.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <map>

namespace quorate::testing {

namespace {

std::optional<store_difference> difference_in(const store_view& one, const store_view& other,
                                              std::string_view from, std::string_view to) {
  std::map<std::string, std::string> rows;
  one.scan(from, to, [&](std::string_view key, std::string_view value) {
    rows.emplace(key, value);
    return true;
  });
  std::optional<store_difference> found;
  auto at = rows.begin();
  other.scan(from, to, [&](std::string_view key, std::string_view value) {
    if (at == rows.end() || at->first > key)
      found = {std::string{key}, std::nullopt, std::string{value}};
    else if (at->first < key)
      found = {at->first, at->second, std::nullopt};
    else if (at->second != value)
      found = {at->first, at->second, std::string{value}};
    else
      ++at;
    return !found;
  });
  if (!found && at != rows.end())
    found = {at->first, at->second, std::nullopt};
  return found;
}

/// In quotes; as hexadecimal numbers where it is no text.
std::string shown(std::string_view bytes) {
  if (std::ranges::all_of(bytes, [](char c) { return c >= ' ' && c <= '~'; }))
    return quorate::quoted(bytes);
  constexpr std::size_t bytes_max = 32;
  std::string out{"0x"};
  for (const char c : bytes.substr(0, bytes_max))
    for (const auto digit : {static_cast<unsigned char>(c) >> 4, c & 15})
      out += "0123456789abcdef"[digit];
  return out + (bytes.size() > bytes_max ? "..." : "");
}

}  // namespace

std::optional<store_difference> first_difference(const store_view& one, const store_view& other) {
  // The replica's own rows have sums of all that was executed: they differ wherever the machine's do, and say less.
  auto found = difference_in(one, other, store_keys::machine, store_keys::end_of(store_keys::machine));
  return found ? found : difference_in(one, other, "", "");
}

std::string text(const store_difference& found, node_id one, node_id other) {
  const auto machines = found.key.starts_with(store_keys::machine);
  const auto said = [](const std::optional<std::string>& value) { return value ? shown(*value) : "missing"; };
  return std::string{machines ? "the machine's" : "the replica's own"} + " key " +
         shown(machines ? std::string_view{found.key}.substr(store_keys::machine.size()) : found.key) +
         " is " + said(found.one) + " on " + quorate::text(one) + " and " + said(found.other) + " on " +
         quorate::text(other);
}

}  // namespace quorate::testing
