// SPDX-License-Identifier: BSD-3-Clause
// A lock that survives the death of a node: start this twice, and once more; then kill a node.
//
//   build/release/samples/lock -K certs/curl.conf --endpoints 127.0.0.1:8101,127.0.0.1:8102

#include <quorate/client.hpp>

#include <CLI/CLI.hpp>

#include <iostream>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  CLI::App app{"Hold the lock samples/lock while working."};
  quorate::connection_settings settings;
  quorate::add_connection_flags(app, settings);
  app.add_option("peers", settings.nodes, "The same as --nodes");
  int steps = 10;
  app.add_option("--steps", steps, "Work for this many half seconds")->capture_default_str();
  CLI11_PARSE(app, argc, argv);
  quorate::client cluster{quorate::client_options::from(settings)};
  std::cout << "waiting for the lock" << std::endl;
  const quorate::kv_lock lock{cluster, "samples/lock"};
  std::cout << "lock acquired\nfencing token " << lock.token() << std::endl;
  for (int i = 0; i < steps && lock.held(); ++i) {
    std::cout << "working, step " << i << std::endl;
    if (lock.wait_lost(500ms))
      break;
  }
  if (!lock.held())
    throw std::runtime_error{"lock lost: " + lock.loss()};
  std::cout << "done; releasing the lock\n";
} catch (const std::exception& e) {
  std::cerr << "lock: " << e.what() << "\n";
  return 1;
}
