// SPDX-License-Identifier: BSD-3-Clause
// The store's processes: durable nodes, and a client that connects to QUORATE_ENDPOINTS.
#include "checkout.hpp"

#include <quorate/process.hpp>

#include <array>
#include <iostream>

using namespace store;
using namespace std::chrono_literals;

template <class Response>
Response checked(const caf::expected<Response>& response) {
  if (!response)
    throw std::runtime_error{quorate::error_message(response.error())};
  if constexpr (!std::is_void_v<Response>)
    return *response;
}

/// Runs one of the client's commands, and returns what it prints.
std::string run_client(quorate::cluster_access& cluster, const std::vector<std::string>& args) {
  const auto orders = cluster.workflow<checkout>("checkout");
  const auto is = [&](std::string_view verb, std::size_t size) {
    return args.size() == size && args[0] == verb;
  };
  if (is("stock", 3) || is("payments", 3))
    return std::to_string(
        checked(cluster.call(cluster.actor<amounts>(args[0]), Add{args[1], std::stoll(args[2])})));
  if (is("place", 6)) {
    const Place place{args[1], args[2], args[3], std::stoll(args[4]), std::stoll(args[5])};
    return checked(cluster.call(orders, place)) ? "placed" : "placed before";
  }
  if (is("pay", 2)) {
    checked(cluster.call(orders, Pay{args[1]}, {.idempotency_key = "pay " + args[1]}));
    return "accepted";
  }
  if (is("result", 2))
    return checked(cluster.call(orders, quorate::await_run{args[1], 30s}));
  if (is("status", 2))
    return checked(cluster.call(orders, quorate::show_run{args[1]})).status_text;
  if (is("cancel", 2))
    return to_string(checked(cluster.call(orders, quorate::cancel_run{args[1]})).status);
  throw std::invalid_argument{"usage: checkout node CONFIG NAME DIR | stock ITEM N | payments NAME N |"
                              " place ORDER NAME ITEM PRICE SECONDS | pay|cancel|status|result ORDER"};
}

/// Runs a node until SIGTERM. `arguments` are its config file, name and data directory.
int run_node(const char* program, char** arguments) {
  quorate::begin_process();
  const std::array<const char*, 7> words{program,      "--config-file", arguments[0], "--node",
                                         arguments[1], "--data-dir",    arguments[2]};
  return quorate::run_process(words.size(), words.data(), {.actors = actors()});
}

int main(int argc, char** argv) try {
  const std::vector<std::string> args(argv + 1, argv + argc);
  if (args.size() == 4 && args[0] == "node")
    return run_node(argv[0], argv + 2);
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  quorate::remote_cluster cluster{system};
  std::cout << run_client(cluster, args) << "\n";
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
