// SPDX-License-Identifier: BSD-3-Clause
// A node offers only the disk space that leaves it well above its reserve.
#include "runtime/server/capacity_meter.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::capacity_meter_test {

TEST_CASE(
    "a copy of the size that a node offers does not make it full, and shedding its excess ends that state") {
  constexpr std::uint64_t mib = 1 << 20;
  for (const auto reserve : {8 * mib, 1'024 * mib})
    for (const auto state : {0 * mib, 20 * mib, 50'000 * mib})
      for (auto free = mib; free < 1'000'000 * mib; free += free / 2) {
        const auto log_bytes = reserve / 4;
        disk_gauge gauge;
        const auto level = gauge.measure(free, reserve, delete_headroom(state));
        const auto room = room_for_shards({level, {}, {free, 0, reserve}, state}, log_bytes);
        const auto copied = room.free_bytes.value();
        const auto left = free + room.excess_bytes.value_or(0) - copied - std::min(copied, log_bytes);
        INFO("reserve " << reserve << ", state " << state << ", free " << free);
        CHECK(room.excess_bytes.has_value() == (level >= disk_level::full));
        CHECK(gauge.measure(left, reserve, delete_headroom(state + copied)) < disk_level::full);
        if (free > 100 * reserve)
          CHECK(copied > free / 4 * 3);
      }
}

}  // namespace quorate::testing::capacity_meter_test
