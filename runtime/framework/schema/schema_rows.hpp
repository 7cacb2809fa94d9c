// SPDX-License-Identifier: BSD-3-Clause
// The rows with recorded types, within the service that hosts replicated actors. They lie among those of effect_rows.hpp.
#pragma once

#include "actors/joined_key.hpp"

namespace quorate::schema_rows {

inline constexpr std::string_view part = "\1w";  ///< + an actor's name: a Part
inline constexpr std::string_view type =
    "\1y";  ///< + place + actor + a zero byte + name: the hash of an Entry
inline constexpr std::string_view entry = "\1z";  ///< + its hash: an Entry

[[nodiscard]] inline joined_key type_of(std::string_view actor, char place, std::string_view name) {
  const joined_key table{type, {&place, 1}};
  const joined_key owner{actor, {"\0", 1}};
  return {joined_key{table.view(), owner.view()}.view(), name};
}

}  // namespace quorate::schema_rows
