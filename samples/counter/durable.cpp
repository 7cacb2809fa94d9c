// SPDX-License-Identifier: BSD-3-Clause
// Runs the counter on a durable node inside this program, and counts one visit.
#include "counter.hpp"

#include <iostream>

int main(int argc, char** argv) try {
  if (argc != 4) {
    std::cerr << "usage: durable_counter CONFIG_FILE NODE DATA_DIR\n";
    return 2;
  }
  caf::actor_system_config config;
  caf::actor_system system{config};
  const quorate::node_options options{
      .name = argv[2],
      .data_dir = argv[3],
      .level = quorate::log_level::warn,
      .on_log = [](quorate::log_level, std::string_view line) { std::cerr << line << "\n"; },
      .on_failure = [](const std::string& why) { std::cerr << "the node has stopped: " << why << "\n"; }};
  quorate::embedded_node node{system, argv[1], options, quorate::replicate<counter, Add, Get>("visits")};
  const auto total = node.call(node.actor<counter>("visits"), Add{"home", 1});
  std::cout << (total ? "visits: " + std::to_string(*total) : quorate::error_message(total.error())) << "\n";
  return total ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << "durable_counter: " << error.what() << "\n";
  return 2;
}
