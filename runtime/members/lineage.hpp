// SPDX-License-Identifier: BSD-3-Clause
// Names and orders the histories of a cluster. A bootstrap, a restore and a forced recovery each begin one.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/members/history.pb.h"

#include <string_view>

namespace quorate {

[[nodiscard]] wire::Lineage lineage_of(const wire::Founding& record);

/// Differs between any two histories, also of different clusters.
[[nodiscard]] inline std::uint64_t history_key(const wire::Lineage& lineage) {
  return lineage.bootstrap() ^ lineage.id();
}

/// Whether both are histories of one cluster, and `one` was begun after `other`. Exactly one of two such histories is
/// the later one.
[[nodiscard]] bool is_later_lineage(const wire::Lineage& one, const wire::Lineage& other);

/// The origin of a history that --restore-if-empty has begun. That of --force-new-epoch-once is the flag's value.
inline constexpr std::string_view automatic_restore = "restore-if-empty";

/// Returns a lineage ID that records `origin`: 40 bits of `random`, and 24 bits of a hash of both. The origin has no field
/// in the bootstrap record, because older releases would take a record with an unknown field for another cluster's.
[[nodiscard]] std::uint64_t lineage_id_for(std::string_view origin, std::uint64_t random);
[[nodiscard]] bool has_origin(const wire::Lineage& lineage, std::string_view origin);

}  // namespace quorate
