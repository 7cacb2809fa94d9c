// SPDX-License-Identifier: BSD-3-Clause
// The rows of a state that go into a snapshot file.
#pragma once

#include "actors/messages.pb.h"
#include "actors/store.hpp"

namespace quorate {

/// Adds about `bytes` of rows to `rows`, from the key `from` on. Returns the key at which to continue, which is empty at the
/// end. Sessions and cuts are left out, because a restore begins another history.
[[nodiscard]] std::string read_snapshot_rows(const store_view& state, std::string_view from,
                                             std::size_t bytes, wire::SnapshotRows& rows);

}  // namespace quorate
