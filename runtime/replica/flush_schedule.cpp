// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/flush_schedule.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::uint64_t after_batches = 16'384;
constexpr std::size_t after_bytes = 64 * 1024 * 1024;
/// The least time between two flushes that no limit requires.
constexpr duration flush_pause = std::chrono::seconds{10};

}  // namespace

void flush_schedule::begin(log_index flushed, time_point now) {
  asked_ = flushed;
  asked_at_ = now;
}

void flush_schedule::ask(log_index next, time_point now) {
  begin(next, now);
  bytes_ = 0;
}

bool flush_schedule::frees_much(flush_advice advice) const {
  // The log keeps an eighth of its limit in any case; see replica_log::droppable.
  return advice == flush_advice::wanted || (advice != flush_advice::backlog && bytes_ > log_.bytes_max / 8);
}

bool flush_schedule::due(log_index next, log_index flushed, time_point now, flush_advice advice) {
  const auto much = next.value - flushed.value >= std::min(after_batches, log_.entries_max) ||
                    bytes_ >= std::min<std::uint64_t>(after_bytes, log_.bytes_max);
  const auto waited = now - asked_at_;
  const auto overdue = running(flushed) && next > flushed && advice != flush_advice::backlog;
  const auto soon = waited >= std::min(every_, flush_pause) && (overdue || frees_much(advice));
  const auto late = next > flushed && waited >= every_ && advice == flush_advice::cheap;
  if (!(much && !running(flushed)) && !soon && !late)
    return false;
  ask(next, now);
  return true;
}

bool flush_schedule::due_at_rest(log_index next, log_index flushed, time_point now, flush_advice advice) {
  if (flushed >= next || asked_ >= next || (advice != flush_advice::cheap && !frees_much(advice)))
    return false;
  ask(next, now);
  return true;
}

}  // namespace quorate
