// SPDX-License-Identifier: BSD-3-Clause
// A durable node of the chat. Browsers use its HTTP API, so there is no other server code.
#include "chat.hpp"

#include <quorate/process.hpp>

#include <array>
#include <iostream>

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: chat CONFIG NAME DIR\n";
    return 1;
  }
  quorate::begin_process();
  const std::array<const char*, 7> words{argv[0], "--config-file", argv[1], "--node",
                                         argv[2], "--data-dir",    argv[3]};
  return quorate::run_process(words.size(), words.data(), {.actors = chat::actors()});
}
