// SPDX-License-Identifier: BSD-3-Clause
// Decides which of the timers, letters and events that a shard has inherited in a split are its own.
#pragma once

#include "runtime/framework/effects/effect_rows.hpp"

namespace quorate {

/// Records that the tables of `head` are a copy of the shard that had the keys of `shard` when there were `earlier_shards`.
void add_ancestor(effect_wire::Head& head, std::uint32_t shard, std::uint32_t shards,
                  std::uint32_t earlier_shards);

// A row with a key belongs to the shard of that key. One without belongs to the first descendant of the shard that has
// written it. Nothing is foreign in a shard that was never split.

/// `number` is that of the row in `table`, and `to` is its letter's address. No letter of the outbox is foreign.
[[nodiscard]] bool is_foreign_letter(const effect_wire::Head& head, effect_wire::Selection::Table table,
                                     std::uint64_t number, const effect_wire::Address& to);
[[nodiscard]] bool is_foreign_event(const effect_wire::Head& head, const effect_wire::Event& event);

/// Whether letters wait that were in the inbox at the last split. Their senders may now be in another shard, whose
/// Deliver would overtake them.
[[nodiscard]] bool has_inherited_inbox(const effect_wire::Head& head);

/// Returns the shard that has published the event at `position`. \pre the shard was split
[[nodiscard]] effect_wire::Origin origin_of_event(const effect_wire::Head& head, std::uint64_t position);

}  // namespace quorate
