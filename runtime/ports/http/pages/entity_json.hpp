// SPDX-License-Identifier: BSD-3-Clause
// Converts the values and maps of entities from and to JSON, by the types that their class declares.
#pragma once

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"

#include <nlohmann/json_fwd.hpp>

namespace quorate::pages {

/// Also true if the type has no JSON form.
[[nodiscard]] bool fits_stored_type(const detail::stored_collection& declared, std::string_view encoded);

/// Appends an object. What has no declared type, or does not have that type, is in the fields that end in _base64.
void append_entity_row(std::string& out, const effect_wire::EntityRow& row, const replicated_actor& actor);

/// These two return the encoded form. They throw std::invalid_argument with the reason.
[[nodiscard]] std::string stored_key_from_json(const detail::stored_collection& declared,
                                               const nlohmann::json& key);
[[nodiscard]] std::string stored_value_from_json(const detail::stored_collection& declared,
                                                 const nlohmann::json& value);

/// Returns a `row_version` as the HTTP interface writes it.
[[nodiscard]] std::string version_text(std::uint64_t version);

}  // namespace quorate::pages
