// SPDX-License-Identifier: BSD-3-Clause
// Prepares the timers and messages of a group that is being restored.
#pragma once

#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/recovery/snapshot_loader.hpp"

namespace quorate {

/// Pauses the group if asked, and records its original if `keyspace` is a new name. The other replicas copy the result, so
/// only `isolates`, which holds such a copy's messages to other keyspaces, needs a feature level. A group without actors stays as it is.
[[nodiscard]] inline snapshot_edit restored_effects(std::string keyspace, bool paused,
                                                    bool isolates = false) {
  return [keyspace = std::move(keyspace), paused, isolates](const wire::SnapshotHead& snapshot,
                                                            const store_view& state) {
    store_batch writes;
    if (snapshot.founding().machine() != actor_machine_name || common_features(snapshot.epoch()).empty() ||
        snapshot.epoch().level() < actor_effects_level)
      return writes;
    auto head = read_effects_head(actor_service_rows{state});
    head.set_paused(head.paused() || paused);
    // `doctor` and `actor resume` pass over a group without a time.
    if (paused && head.now_ms() == 0)
      head.set_now_ms(1);
    // They differ if a recovery has set the group aside under another name.
    for (const auto& original : {snapshot.keyspace(), head.keyspace()})
      if (!original.empty() && original != keyspace && !is_copy_of(head, original))
        head.add_originals(original);
    if (isolates && !snapshot.keyspace().empty() && snapshot.keyspace() != keyspace)
      head.set_is_isolated(true);
    if (paused || !head.originals().empty())
      writes.put(key_in_store(effect_rows::head), head.SerializeAsString());
    return writes;
  };
}

}  // namespace quorate
