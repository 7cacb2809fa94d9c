// SPDX-License-Identifier: BSD-3-Clause
#include "tests/tier.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>

namespace quorate::testing {

namespace {

constexpr std::uint64_t full_run_seed_factor = 4;

bool is_set(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' && std::string_view{value} != "0";
}

}  // namespace

bool full_run() {
  return is_set("QUORATE_FULL") || seed_search();
}

bool seed_search() {
  return is_set("QUORATE_SEEDS");
}

std::uint64_t seeds_for_tier(std::uint64_t seeds, std::uint64_t divisor) {
  if (seed_search())
    return seeds;
  const auto by_default = (seeds + divisor - 1) / divisor;
  return full_run() ? std::min(seeds, full_run_seed_factor * by_default) : by_default;
}

void report_skip(std::string_view test, std::string_view reason) {
  std::cout << "SKIPPED: " << test << ": " << reason << std::endl;
}

}  // namespace quorate::testing
