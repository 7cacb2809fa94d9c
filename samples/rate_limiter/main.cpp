// SPDX-License-Identifier: BSD-3-Clause
// A node with the rate limiter. It takes the options of node_runtime, so `quorate dev --program` can run it.
#include "rate_limiter.hpp"

#include <quorate/process.hpp>

int main(int argc, char** argv) {
  quorate::begin_process();
  quorate::program_parts parts;
  parts.pools = {limiters()};
  return quorate::run_process(argc, argv, std::move(parts));
}
