// SPDX-License-Identifier: BSD-3-Clause
// Numbers the questions that a replica puts into its progress reports.
#pragma once

#include "actors/ids.hpp"

#include <cstdint>

/// A peer returns Applied::question as Applied::answer; 0 means neither. The ranges of the numbers may overlap, so each asker
/// is shown every answer, and looks for its own number. The fourth asker, majority_clock, sends the time of its question.
namespace quorate::question_numbers {

/// Asks for a report, which need not be recognized as the answer.
inline constexpr std::uint64_t any_report = UINT64_MAX;

/// For change_desk. `count` begins at 1 with each boot.
[[nodiscard]] constexpr std::uint64_t for_change(boot_id boot, std::uint64_t count) {
  return boot.value << 24 | count;
}

/// For shard_mover. A late answer to an earlier process, or to an erased replica of this one, must not count.
[[nodiscard]] constexpr std::uint64_t for_move(boot_id boot, std::uint64_t plan, std::uint64_t count) {
  return boot.value << 48 | (plan & 0xfffffff) << 20 | (count & 0xfffff);
}

}  // namespace quorate::question_numbers
