// SPDX-License-Identifier: BSD-3-Clause
// Names and orders the histories of a cluster. A bootstrap, a restore and a forced recovery each begin one.
#pragma once

#include "actors/lineage_origin.hpp"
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

[[nodiscard]] bool has_origin(const wire::Lineage& lineage, std::string_view origin);

}  // namespace quorate
