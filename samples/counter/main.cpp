// SPDX-License-Identifier: BSD-3-Clause
// Runs the counter on three nodes in memory.
#include "counter.hpp"

#include <iostream>

int main() {
  caf::actor_system_config config;
  caf::actor_system system{config};
  quorate::cluster cluster{system, {.nodes = 3}, quorate::replicate<counter, Add, Get>("visits")};
  const auto total = cluster.call(cluster.actor<counter>("visits"), Add{"home", 1});
  std::cout << (total ? "visits: " + std::to_string(*total) : quorate::error_message(total.error())) << "\n";
  return total ? 0 : 1;
}
