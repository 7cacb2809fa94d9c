// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/auto_compaction.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::auto_compaction_test {

// In these tests the revision is the number of minutes since the start, plus 1.
std::uint64_t due_at(etcd::auto_compaction& policy, std::uint64_t minute) {
  return policy.advance(time_point{} + std::chrono::minutes{minute}, minute + 1);
}

TEST_CASE("auto compaction: by age, it keeps the retention and at most one period more") {
  for (const std::uint64_t kept : {1U, 30U, 90U, 600U}) {
    etcd::auto_compaction policy{std::chrono::minutes{kept}, 0};
    for (std::uint64_t minute = 0; minute < 2'000; ++minute) {
      const auto age = minute + 1 - due_at(policy, minute);
      REQUIRE(age >= std::min(kept, minute + 1));
      REQUIRE(age <= kept + std::min<std::uint64_t>(kept, 60));
    }
  }
}

TEST_CASE("auto compaction: by revision it runs every five minutes, and without a retention never") {
  etcd::auto_compaction policy{{}, 8};
  etcd::auto_compaction off{{}, 0};
  for (std::uint64_t minute = 0; minute < 20; ++minute) {
    CHECK(due_at(policy, minute) == (minute < 10 ? 0 : minute < 15 ? 3 : 8));
    CHECK(due_at(off, minute) == 0);
  }
}

}  // namespace quorate::testing::auto_compaction_test
