// SPDX-License-Identifier: BSD-3-Clause
// How a cluster goes on with one disk where a majority of the others is gone.
#pragma once

#include "actors/journal.hpp"
#include "runtime/replica/replica.hpp"

#include <vector>

namespace quorate {

/// The epoch in which the disk of `self` goes on alone, from where its replica stands. \pre recovered
[[nodiscard]] wire::Epoch epoch_by_force(const replica& stopped, const member& self);

/// What its journal has to hold for that before the next start. `cluster`: what founding has saved there; `lineage`: a number that no
/// other history of this cluster has. `now_ms`, the wall clock, separates the revisions of two recoveries from one state.
[[nodiscard]] std::vector<journal_op> rows_by_force(wire::Epoch next, wire::Hello cluster,
                                                    std::uint64_t lineage, std::uint64_t now_ms = 0);

}  // namespace quorate
