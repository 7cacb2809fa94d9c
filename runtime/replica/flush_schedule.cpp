// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/flush_schedule.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::uint64_t after_batches = 16'384;
constexpr std::size_t after_bytes = 64 * 1024 * 1024;

}  // namespace

void flush_schedule::begin(log_index flushed, time_point now) {
  asked_ = flushed;
  asked_at_ = now;
}

bool flush_schedule::due(log_index next, log_index flushed, time_point now) {
  const auto much = next.value - flushed.value >= std::min(after_batches, log_.entries_max) ||
                    bytes_ >= std::min<std::uint64_t>(after_bytes, log_.bytes_max);
  const auto late = next > flushed && now - asked_at_ >= every_;
  if (!(much && flushed >= asked_) && !late)
    return false;
  asked_ = next;
  asked_at_ = now;
  bytes_ = 0;
  return true;
}

bool flush_schedule::due_at_rest(log_index next, log_index flushed, time_point now) {
  if (flushed >= next || asked_ >= next)
    return false;
  begin(next, now);
  bytes_ = 0;
  return true;
}

}  // namespace quorate
