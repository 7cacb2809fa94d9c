// SPDX-License-Identifier: BSD-3-Clause
// A program that contains a node with the three plug-ins. It serves until it is killed or the node fails.
#include "plugins.hpp"

#include <quorate/quorate.hpp>

#include <future>
#include <iostream>

int main(int argc, char** argv) try {
  if (argc != 4) {
    std::cerr << "usage: afternoon_embedded CONFIG_FILE NODE DATA_DIR\n";
    return 2;
  }
  afternoon::add_plugins();
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  caf::actor_system system{config};
  std::promise<std::string> failure;
  const quorate::node_options options{
      .name = argv[2],
      .data_dir = argv[3],
      .on_log = [](quorate::log_level, std::string_view line) { std::cerr << line << "\n"; },
      .on_failure = [&](const std::string& why) { failure.set_value(why); }};
  const quorate::embedded_node node{system, argv[1], options};
  std::cerr << failure.get_future().get() << "\n";
  return 1;
} catch (const std::exception& error) {
  std::cerr << "afternoon_embedded: " << error.what() << "\n";
  return 2;
}
