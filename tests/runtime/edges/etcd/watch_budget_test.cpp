// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_budget.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace quorate::testing::watch_budget_test {

using namespace quorate::etcd;

namespace {

/// Reserves watchers until one is refused, and returns the reason.
std::string exhaust(watch_budget& budget, std::string_view user, const watched_range& range,
                    std::vector<watch_budget::reservation>& held) {
  for (;;) {
    auto result = budget.reserve(user, range);
    if (const auto* reason = std::get_if<std::string>(&result))
      return *reason;
    held.push_back(std::get<watch_budget::reservation>(std::move(result)));
  }
}

}  // namespace

TEST_CASE("one user cannot take all watchers, and a cancelled watcher makes room") {
  watch_budget budget{640};
  std::vector<watch_budget::reservation> held;
  CHECK(exhaust(budget, "user/a", {"a", "b"}, held).starts_with("quorate: this user has reached its share"));
  CHECK(held.size() == 560);
  exhaust(budget, "user/b", {"a", "b"}, held);
  CHECK(held.size() == 570);
  held.clear();
  CHECK(exhaust(budget, "", {"a", "b"}, held).find("its limit of 640 watchers") != std::string::npos);
  CHECK(held.size() == 640);
}

TEST_CASE("the keys of watchers count against a budget of bytes") {
  watch_budget budget{640, 10'000};
  std::vector<watch_budget::reservation> held;
  const watched_range large{std::string(600, 'a'), std::string(400, 'b')};
  CHECK(exhaust(budget, "", large, held).find("10000 bytes of watched keys") != std::string::npos);
  CHECK(held.size() == 10);
}

}  // namespace quorate::testing::watch_budget_test
