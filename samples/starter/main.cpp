// SPDX-License-Identifier: BSD-3-Clause
// A node of the cluster. It has the options, signals and log of node_runtime.
#include "starter.hpp"

#include <quorate/process.hpp>

int main(int argc, char** argv) {
  quorate::begin_process();
  quorate::program_parts parts;
  parts.actors = actors();
  return quorate::run_process(argc, argv, std::move(parts));
}
