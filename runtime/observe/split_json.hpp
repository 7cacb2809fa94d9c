// SPDX-License-Identifier: BSD-3-Clause
// What the status endpoints and the console show of a keyspace's splits.
#pragma once

#include "runtime/shards/keyspace_status.hpp"

#include <nlohmann/json.hpp>

namespace quorate {

/// Adds `auto_shards`, `split`, `split_refusal` and `parents_kept_for` to a keyspace's description, each only if it applies.
inline void add_split_json(const keyspace_status& keyspace, nlohmann::ordered_json& out) {
  if (keyspace.auto_shards)
    out["auto_shards"] = true;
  if (const auto& split = keyspace.split; split.shards != 0)
    out["split"] = {{"shards", split.shards}, {"why", split.why}, {"blocked", split.blocked}};
  if (!keyspace.split_refusal.empty())
    out["split_refusal"] = keyspace.split_refusal;
  if (!keyspace.parents_kept_for.empty())
    out["parents_kept_for"] = keyspace.parents_kept_for;
}

}  // namespace quorate
