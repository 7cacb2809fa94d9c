// SPDX-License-Identifier: BSD-3-Clause
// What a replica needs in order to replace a damaged state.
#pragma once

#include "actors/journal.hpp"
#include "actors/messages.pb.h"
#include "actors/store.hpp"

#include <map>

/// A damaged state gives way to a *placeholder*: a store with only the members, the access rules and the index that it waits
/// for. A replica on a placeholder runs no protocol roles and leaves the journal alone. It fetches a peer's state, which
/// replaces the placeholder atomically.
/// Invariant: the result is a directory that a crash could have left, so the node keeps its votes and its disk ID.
namespace quorate::state_restore {

using rows = std::map<std::string, std::string, std::less<>>;

/// The lowest index of a state that the replica's journal can continue from. With 0, replaying the log is enough.
[[nodiscard]] log_index lowest_usable_index(const journal_view& replica_journal);

/// The key ranges that a placeholder takes over from the damaged state, if they can all be read.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> salvaged_ranges();

/// The newest epoch among `salvaged`, the replica's journal and the bootstrap record.
[[nodiscard]] wire::Epoch newest_epoch(const std::optional<rows>& salvaged,
                                       const journal_view& replica_journal, const wire::Hello& bootstrap);

/// The rows of a placeholder that waits for a state at `lowest` or later. Without salvaged access rules it has no
/// users, and enforces access if the cluster was bootstrapped so. \pre lowest > 0
[[nodiscard]] store_batch placeholder(log_index lowest, const wire::Epoch& epoch,
                                      const std::optional<rows>& salvaged);

/// The one write that turns a sound or diverged `state` at `next` into a placeholder, to make room for a snapshot.
/// \pre next > 0
[[nodiscard]] store_batch dropping(const store_view& state, log_index next, const wire::Epoch& epoch);

/// Whether the store is a placeholder that `dropping` has made.
[[nodiscard]] bool was_dropped(const store_view& state);

/// The index that a placeholder waits for; nothing for a real state.
[[nodiscard]] std::optional<log_index> awaited_index(const store_view& state);

/// Whether `salvaged` comes from a real state below `lowest`, which has therefore lost flushed writes.
[[nodiscard]] bool has_lost_writes(const rows& salvaged, log_index lowest);

}  // namespace quorate::state_restore
