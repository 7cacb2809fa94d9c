// SPDX-License-Identifier: BSD-3-Clause
#include "tests/tier.hpp"

#include <cstdlib>
#include <iostream>

namespace quorate::testing {

bool full_run() {
  const auto is_set = [](const char* name) {
    const char* value = std::getenv(name);
    return value != nullptr && *value != '\0' && std::string_view{value} != "0";
  };
  return is_set("QUORATE_FULL") || is_set("QUORATE_SEEDS");
}

std::uint64_t seeds_for_tier(std::uint64_t seeds, std::uint64_t divisor) {
  return full_run() ? seeds : (seeds + divisor - 1) / divisor;
}

void report_skip(std::string_view test, std::string_view reason) {
  std::cout << "SKIPPED: " << test << ": " << reason << std::endl;
}

}  // namespace quorate::testing
