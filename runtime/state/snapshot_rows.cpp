// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/state/snapshot_rows.hpp"

#include "runtime/state/store_keys.hpp"

namespace quorate {

std::string read_snapshot_rows(const store_view& state, std::string_view from, std::size_t bytes,
                               wire::SnapshotRows& rows) {
  std::string next;
  std::size_t added = 0;
  state.scan(from, {}, [&](std::string_view key, std::string_view value) {
    if (added >= bytes) {
      next = key;
      return false;
    }
    if (!key.starts_with(store_keys::session) && !key.starts_with(store_keys::outcome) &&
        key != store_keys::cut && key != store_keys::programs) {
      rows.add_keys(std::string{key});
      rows.add_values(std::string{value});
      added += key.size() + value.size();
    }
    return true;
  });
  return next;
}

}  // namespace quorate
