// SPDX-License-Identifier: BSD-3-Clause
// A durable node of the chat. Browsers use its HTTP API, so there is no other server code.
#include "chat.hpp"

#include <iostream>
#include <unistd.h>

int main(int argc, char** argv) try {
  if (argc != 4)
    throw std::invalid_argument{"usage: chat CONFIG NAME DIR"};
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  const auto log = [](quorate::log_level, std::string_view line) { std::cerr << line << "\n"; };
  const quorate::embedded_node node{
      system, argv[1], {.name = argv[2], .data_dir = argv[3], .on_log = log}, chat::actors()};
  while (!node.fatal_error())
    sleep(1);
  return 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
