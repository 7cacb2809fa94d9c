// SPDX-License-Identifier: BSD-3-Clause
#define DOCTEST_CONFIG_IMPLEMENT
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <cstdlib>

std::string quorate::testing::source_dir() {
  return QUORATE_SOURCE_DIR;
}

int main(int argc, char** argv) {
  // What replays a failing seed of ours.
  ::setenv("QUORATE_REPLAY", "./tests/run.sh", 0);
  ::setenv("QUORATE_STALL_TOLERANT", "1", 0);
  return doctest::Context(argc, argv).run();
}
