// SPDX-License-Identifier: BSD-3-Clause
// node_runtime with three plug-ins, which afternoon.conf selects.
#include "plugins.hpp"

#include <quorate/process.hpp>

int main(int argc, char** argv) {
  quorate::begin_process();
  return quorate::run_process(argc, argv,
                              {.protocols = {afternoon::plug()},
                               .balancers = {afternoon::spill_policy()},
                               .strategies = {afternoon::paced_strategy()}});
}
