// SPDX-License-Identifier: BSD-3-Clause
// Does the protocol keep its promises?
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "plug.hpp"

#include <quorate/conformance.hpp>

#include <doctest/doctest.h>

#include <cstdlib>
#include <iostream>

using namespace quorate;
using namespace quorate::testing;

// QUORATE_SEED=11 QUORATE_MEMBERS=3 QUORATE_TRACE=steps afternoon_test
TEST_CASE("one run again, with every step of every role") {
  if (const auto seen = replay_if_asked({}, afternoon::plug())) {
    CHECK(seen->ok);
    std::exit(seen->ok ? 0 : 1);
  }
}

TEST_CASE("the protocol conforms") {
  conformance_options how;
  how.protocol_options = {{}, {{"patience_ms", "10"}}};
  how.tell = [](const std::string& line) { std::cout << line << "\n"; };
  // Keep the default numbers of seeds for your own protocol. This one rarely changes, so a short run is enough.
  const auto wanted = run_options_of_environment();
  how.first = wanted.first;
  if (wanted.counted || std::getenv("QUORATE_FULL") == nullptr)
    how.simulated_seeds = how.local_seeds = wanted.counted ? wanted.seeds : 10;
  for (const auto& failure : conformance(afternoon::plug(), how))
    FAIL_CHECK(failure);
}
