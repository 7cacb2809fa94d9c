// SPDX-License-Identifier: BSD-3-Clause
// The limits and encodings of the requests that list, show and correct an actor's entities.
#pragma once

#include "runtime/framework/effects/effect_rows.hpp"

#include <span>

namespace quorate {

/// The feature level of corrections, and from which every node answers the queries.
inline constexpr std::uint32_t entity_admin_level = 9;

namespace limits {
inline constexpr std::uint32_t listed_entities_max = 1'000;
}

/// Identifies a row's value for a compare-and-set. 0 stands for an absent row. It is compared in `apply`, so it never changes.
[[nodiscard]] std::uint64_t row_version(std::optional<std::string_view> value);

/// Returns the correction in a command without its service byte, if it is one.
[[nodiscard]] std::optional<effect_wire::Repair> correction_in(std::string_view command);
/// Returns the rights for a query with an EntityList. Nothing for any other query.
[[nodiscard]] std::optional<std::vector<access_need>> entity_list_needs(std::string_view query);

/// Joins the encoded pages of all shards into one of at most `limit` keys. Nothing if one is malformed.
[[nodiscard]] std::optional<effect_wire::EntityKeys>
merge_entity_keys(std::span<const std::string_view> pages, std::uint32_t limit);

}  // namespace quorate
