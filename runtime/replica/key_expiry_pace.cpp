// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/key_expiry_pace.hpp"

namespace quorate {

std::optional<key_expiry::step> key_expiry_pace::next_step(const idempotency_table& keys, log_index executed,
                                                           std::size_t turn, time_point now,
                                                           std::uint64_t wall_ms) {
  using std::chrono::milliseconds;
  constexpr duration delay_per_turn = std::chrono::seconds{1};
  constexpr duration pause_between_steps = milliseconds{100};

  if (seen_ms_ != keys.clock_ms() || !keys.has_keys()) {
    seen_ms_ = keys.clock_ms();
    seen_since_ = now;
  }
  expired_since_ = keys.has_expired_keys() ? std::optional{expired_since_.value_or(now)} : std::nullopt;
  const auto delay = delay_per_turn * static_cast<std::int64_t>(turn);
  const auto moves = now - seen_since_ >= step_interval + delay;
  const auto erases = expired_since_ && now - *expired_since_ >= delay;
  // Without a majority, steps would pile up in the proposer.
  const auto pause = executed == proposed_after_ ? step_interval : pause_between_steps + delay;
  if ((!moves && !erases) || now < proposed_at_ + pause)
    return std::nullopt;
  proposed_at_ = now;
  proposed_after_ = executed;
  const auto by_ms = moves ? static_cast<std::uint64_t>((now - seen_since_) / milliseconds{1}) : 0;
  return key_expiry::step{keys.clock_ms(), by_ms, wall_ms};
}

}  // namespace quorate
