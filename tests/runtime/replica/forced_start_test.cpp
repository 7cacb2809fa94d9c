// SPDX-License-Identifier: BSD-3-Clause
// The order of a cluster's histories, given their bootstrap records.
#include "runtime/replica/forced_start.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::forced_start_test {

namespace {

wire::Founding history(std::uint64_t lineage, std::uint32_t recoveries, std::uint64_t begun_ms) {
  wire::Founding record;
  record.set_cluster("one");
  record.set_lineage(lineage);
  record.set_forced(recoveries);
  record.set_forced_ms(begun_ms);
  return record;
}

}  // namespace

TEST_CASE("histories are ordered by their time, their number of recoveries, and then their ID") {
  const std::pair<wire::Founding, wire::Founding> later_and_earlier[] = {
      {history(1, 1, 200), history(2, 2, 100)},
      {history(1, 2, 100), history(2, 1, 100)},
      {history(2, 1, 100), history(1, 1, 100)},
  };
  for (const auto& [later, earlier] : later_and_earlier) {
    const auto is_ordered = is_later_history(later, earlier) && !is_later_history(earlier, later);
    CHECK(is_ordered);
  }
}

TEST_CASE("a history is not later than itself, or than one of another cluster") {
  CHECK(!is_later_history(history(1, 1, 100), history(1, 1, 100)));
  auto foreign = history(2, 2, 200);
  foreign.set_cluster("another");
  CHECK(!is_later_history(foreign, history(1, 1, 100)));
}

}  // namespace quorate::testing::forced_start_test
