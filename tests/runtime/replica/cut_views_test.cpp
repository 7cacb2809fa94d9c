// SPDX-License-Identifier: BSD-3-Clause
// How long a replica keeps the views of consistent cuts.
#include "runtime/replica/cut_views.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::cut_views_test {

using cuts::views;

TEST_CASE("the view of a cut lasts as long as it is renewed") {
  views kept;
  time_point now{};
  kept.add(1, {nullptr, log_index{1}, now});
  kept.add(2, {nullptr, log_index{2}, now});
  for (int i = 0; i < 5; ++i) {
    now += views::lifetime / 2;
    kept.expire(now);
    REQUIRE(kept.use(1, now) != nullptr);
  }
  CHECK(kept.use(2, now) == nullptr);
  kept.expire(now + views::lifetime);
  CHECK(kept.empty());
}

TEST_CASE("abandoned cuts do not displace the view of a running backup") {
  views kept;
  time_point now{};
  for (std::uint64_t id = 1; id <= 2 * views::count_max; ++id) {
    kept.add(id, {nullptr, log_index{id}, now});
    now += std::chrono::seconds{1};
    REQUIRE(kept.use(1, now) != nullptr);
  }
  CHECK(kept.use(views::count_max + 1, now) == nullptr);
  CHECK(kept.use(views::count_max + 2, now) != nullptr);
}

}  // namespace quorate::testing::cut_views_test
