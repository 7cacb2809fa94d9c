// SPDX-License-Identifier: BSD-3-Clause
// Sync by polling.
#pragma once

#include "sync/exchange.hpp"

namespace quorate::sync {

/// Asks for what is newer: without a vote once in an interval, and always when its replica knows that it is behind. Nobody
/// remembers who follows.
/// Right for copies far away or on thin links, which may be some seconds old, and where there are many of them: what a copy
/// costs does not grow with the load, but for the batches themselves. Messages a second: docs/reference/benchmarks.md.
/// Options: interval (a duration), jitter_percent, sources (names; these are asked first).
class pull : public exchange {
public:
  explicit pull(const sync_setup& setup);
  void start(out& o);
  void on(timer_tag tag, out& o);
  using exchange::on;

private:
  void wait_to_ask(out& o) const;
  duration interval_{};
  std::uint64_t jitter_percent_ = 0;
};

}  // namespace quorate::sync
