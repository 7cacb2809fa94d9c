// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/copy_space.hpp"

#include <algorithm>

namespace quorate::copy_space {

namespace {

constexpr std::uint64_t floor_bytes_max = std::uint64_t{512} << 20;
/// With less room than this, staging would stop at once.
constexpr std::uint64_t step_bytes_min = std::uint64_t{4} << 20;

std::uint64_t excess(std::uint64_t bytes, std::uint64_t over) {
  return bytes - std::min(bytes, over);
}

}  // namespace

std::uint64_t preferred_floor(const disk_space& space, std::uint64_t state_bytes) {
  // The headroom for deletes grows with the state; see disk_gauge.hpp.
  constexpr std::uint64_t headroom_max = std::uint64_t{128} << 20;
  return space.reserve + space.reserve / 8 + 2 * std::min(state_bytes, headroom_max / 2) + step_bytes_min;
}

std::uint64_t floor_of(const disk_space& space, bool optional_replica) {
  return optional_replica ? space.reserve : std::min(space.reserve / 2, floor_bytes_max);
}

verdict judge(const disk_space& space, const request& wanted) {
  const auto size = wanted.disk_bytes > 0 ? wanted.disk_bytes : space.state;
  const auto rest = std::max({excess(size, space.staged), wanted.ran_out ? size / 8 : 0, step_bytes_min});
  const auto room = excess(space.free, wanted.floor);
  const auto least = rest - rest / 3;
  // A state that is small beside the snapshot is not worth losing.
  const auto needs_own = rest > room && least <= excess(space.free + space.state, wanted.floor_alone) &&
                         (least > room || space.state >= rest / 8);
  return {least <= room, needs_own, excess(rest, room)};
}

bool may_spool(const disk_space& space, std::uint64_t disk_bytes) {
  return space.journal_free > space.reserve &&
         excess(space.free, space.reserve) > excess(disk_bytes, space.staged);
}

bool may_hold_log(const disk_space& space) {
  return space.journal_free > space.reserve + space.reserve / 4 + space.headroom;
}

}  // namespace quorate::copy_space
