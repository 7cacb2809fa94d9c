// SPDX-License-Identifier: BSD-3-Clause
// What a planner is made from.
#pragma once

#include "protocols/contract.hpp"
#include "runtime/shards/shard_settings.hpp"

#include <functional>

namespace quorate {

struct planner_setup {
  node_id self;
  boot_id boot;
  shard_settings shards;
  duration replace_after{0};  ///< an unheard node loses its replicas after this long; 0: never
  /// Returns null for a protocol that this program does not have.
  std::function<const protocol*(std::string_view name)> find_protocol;
};

}  // namespace quorate
