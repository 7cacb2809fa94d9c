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

/// The first node ID that the history `lineage` gives out after `record`. It leaves room for the IDs that the lost history has
/// given, because their nodes can return with them.
[[nodiscard]] std::uint32_t first_node_after(const wire::Epoch& record, std::uint64_t lineage);

/// Whether `theirs` is a history of the same cluster as `ours`, begun by a later restore or forced recovery. The
/// lineage ID breaks a tie.
[[nodiscard]] bool is_later_history(const wire::Founding& theirs, const wire::Founding& ours);

/// The changes of the journal that move a node to the history of `welcome`: it forgets its log and its votes in group 0, and
/// does not vote there before the next epoch. Group 0's store must be emptied too. \pre `welcome` lists it as an observer
[[nodiscard]] std::vector<journal_op> rows_for_return(const wire::Hello& welcome);

}  // namespace quorate
