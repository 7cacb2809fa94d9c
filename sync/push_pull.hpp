// SPDX-License-Identifier: BSD-3-Clause
// Sync by events where nodes are in touch, and by asking after a gap.
#pragma once

#include "sync/exchange.hpp"

namespace quorate::sync {

/// Without a vote it subscribes and is sent what is executed; who has a gap, member or not, asks for what it misses.
/// Right where nothing speaks for one of the others: copies are as new as with `push`, and nobody is sent what it did not want.
/// Messages a second: docs/reference/benchmarks.md.
/// Options: batch_ms and sources, as in `push`.
class push_pull : public exchange {
public:
  explicit push_pull(const sync_setup& setup);
};

}  // namespace quorate::sync
