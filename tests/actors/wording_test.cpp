// SPDX-License-Identifier: BSD-3-Clause
#include "actors/wording.hpp"

#include <doctest/doctest.h>

#include <iomanip>

namespace quorate::testing::wording_test {

TEST_CASE("quoted returns a string for every kind of argument while std::quoted is visible") {
  std::string name = "n1";
  const std::vector<std::string> results{quoted(name), quoted(std::string{name}), quoted("n1"),
                                         quoted(std::string_view{name}), quoted({name.data(), 2})};
  for (const auto& result : results)
    CHECK(result == R"("n1")");
}

}  // namespace quorate::testing::wording_test
