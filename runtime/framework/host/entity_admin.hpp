// SPDX-License-Identifier: BSD-3-Clause
// Lists, shows and corrects the entities of one group.
#pragma once

#include "runtime/framework/effects/entity_requests.hpp"
#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// These two return the response to a request for an actor that is not enabled, or for an entity that cannot be in this group.
[[nodiscard]] std::optional<machine_answer> refuse_actor(const store_view& rows, const std::string& actor);
[[nodiscard]] std::optional<machine_answer>
refuse_entity(const store_view& rows, const effect_wire::Selection& entity, const group_location& at);

/// These two take the query after its tag. They read only the rows that they return, and skip those of other shards.
[[nodiscard]] machine_answer list_entities(std::string_view query, const store_view& rows,
                                           const group_location& at);
[[nodiscard]] machine_answer show_entity(std::string_view query, const store_view& rows,
                                         const group_location& at);
/// Takes a map's key, or its first element, for the key of a message, whether or not the map has a rule.
[[nodiscard]] machine_answer list_misplaced_rows(std::string_view query, const store_view& rows,
                                                 const group_location& at);

/// Changes one row if it has the expected version. No handler runs, so timers and fences stay as they are.
[[nodiscard]] machine_answer correct_entity(const effect_wire::Repair& request, machine_state& rows,
                                            const group_location& at, const replicated_actor* actor);

}  // namespace quorate
