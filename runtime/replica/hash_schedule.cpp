// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/hash_schedule.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace quorate {

namespace {

constexpr std::int64_t share = 100;  // of one core's time
// A state that gets little more than steps of the lease clock is hashed less often, as long as that is still often.
constexpr duration quiet_batch_interval = std::chrono::milliseconds{100};
constexpr std::int64_t quiet_share = 1'000;
constexpr duration quiet_pause_max = std::chrono::minutes{1};
constexpr duration at_rest_after = std::chrono::seconds{1};
constexpr std::uint64_t again_ms = 10'000;  // disks forget, too
constexpr std::uint64_t step_max = std::uint64_t{1} << 40;

}  // namespace

hash_schedule::hash_schedule(const role_limits& memory)
    : step_min_(std::bit_ceil(memory.of("replica.hash_every", 64))),
      again_(std::chrono::milliseconds{memory.of("replica.hash_again_ms", again_ms)}), step_(step_min_) {}

bool hash_schedule::begin(log_index at, time_point now) {
  hashing_ = at;
  id_ = id_.next();
  began_ = now;
  urgent_ = false;
  return true;
}

bool hash_schedule::due(log_index next, time_point now) {
  return !hashing_ && next.value % step_ == 0 && begin(next, now);
}

bool hash_schedule::due_at_rest(log_index next, time_point now) {
  if (next != stands_) {
    stands_ = next;
    stands_since_ = now;
  }
  const auto has_paused = (urgent_ && last_ != next) || now - ended_ >= took_ * share;
  return !hashing_ && next > log_index{0} && now - stands_since_ >= at_rest_after &&
         (last_ != next || now - ended_ >= again_) && has_paused && begin(next, now);
}

void hash_schedule::set_disputed(bool disputed) {
  urgent_ = disputed && (urgent_ || !disputed_);
  disputed_ = disputed;
}

void hash_schedule::replaced() {
  hashing_.reset();
  last_.reset();
}

bool hash_schedule::done(token id, time_point now, duration rested) {
  if (!hashing_ || id != id_)
    return false;
  const auto at = *std::exchange(hashing_, std::nullopt);
  took_ = std::max(now - began_ - rested, duration{0});
  // As many batches as are applied in a hundred times as long.
  if (last_ && at > *last_ && now > ended_) {
    const auto pace =
        static_cast<double>(at.value - last_->value) / static_cast<double>((now - ended_).count());
    auto pause = took_ * share;
    if (pace * static_cast<double>(quiet_batch_interval.count()) < 1)
      pause = std::max(pause, std::min(took_ * quiet_share, quiet_pause_max));
    const auto wanted = pace * static_cast<double>(pause.count());
    step_ =
        std::clamp(std::bit_ceil(static_cast<std::uint64_t>(std::min(wanted, 1e12))), step_min_, step_max);
  }
  last_ = at;
  ended_ = now;
  return true;
}

}  // namespace quorate
