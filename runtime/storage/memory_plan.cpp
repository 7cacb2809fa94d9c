// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/memory_plan.hpp"

#include "actors/ensure.hpp"
#include "runtime/storage/rocks_options.hpp"

#include <algorithm>

namespace quorate {

memory_plan memory_plan::of(std::uint64_t configured, std::uint64_t usable) {
  constexpr std::uint64_t total_min = 24U << 20;
  // Beyond this, most is for rows: a cached row saves a whole lookup, but a cached block only a copy from the page cache.
  constexpr std::uint64_t base_max = 192U << 20;
  memory_plan plan;
  plan.total = configured != 0 ? configured : std::max(usable / 8, total_min);
  const auto base = std::min(plan.total, base_max);
  const auto more_blocks = (plan.total - base) / 128;
  plan.memtable = base / 2 / memtables_max;
  // A crash loses the memtables, so larger ones would prolong the next start.
  plan.memtable_max =
      std::min<std::uint64_t>(plan.memtable + (plan.total - base) / 8 / memtables_max, 128U << 20);
  plan.blocks = base / 4 + more_blocks;
  plan.shard_memtables = base / 3 * 2;
  plan.shard_blocks = base / 3 + more_blocks;
  const auto used = memtables_max * plan.memtable_max + plan.blocks;
  ENSURE(used <= plan.total, "memtables and blocks exceed the store's memory");
  plan.rows = plan.total - used;
  return plan;
}

}  // namespace quorate
