// SPDX-License-Identifier: BSD-3-Clause
// Counts a client port's writes for the node's metrics.
#pragma once

#include "runtime/ports/gateway/write_gaps.hpp"

#include <map>
#include <mutex>

namespace quorate {

/// `copy_to` is thread-safe; the other functions are for the port's thread.
class write_meter {
public:
  void begin(time_point now) {
    const std::lock_guard lock{mutex_};
    gaps_.begin(now);
  }

  void end(errc code, duration took) {
    ++(ends_write_gap(code) ? acknowledged_ : failed_);
    const std::lock_guard lock{mutex_};
    ++by_code_[code];
    // A quick refusal must not look like a fast write.
    if (ends_write_gap(code))
      took_.add(took);
  }

  /// The writes that have ended since the last call end one write gap together.
  void end_turn(time_point now) {
    if (acknowledged_ + failed_ == 0)
      return;
    const std::lock_guard lock{mutex_};
    gaps_.end(std::exchange(acknowledged_, 0), std::exchange(failed_, 0), now);
  }

  /// Sets the fields about writes of an `http_traffic` or `etcd_traffic`. `sample`: the longest write gap is
  /// set too, and starts over.
  template <class Traffic>
  void copy_to(Traffic& out, time_point now, bool sample) {
    const std::lock_guard lock{mutex_};
    out.commands = by_code_;
    out.writes = took_;
    out.gaps = gaps_.all();
    out.open_gap = gaps_.open(now);
    out.recent_gap = gaps_.recent(now);
    if (sample)
      out.longest_gap = gaps_.take_longest(now);
  }

private:
  std::size_t acknowledged_ = 0;
  std::size_t failed_ = 0;
  std::mutex mutex_;  ///< guards what follows
  std::map<errc, std::uint64_t> by_code_;
  time_counts took_;
  write_gaps gaps_;
};

}  // namespace quorate
