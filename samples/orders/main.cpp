// SPDX-License-Identifier: BSD-3-Clause
// The shop's processes: durable nodes, the mailer, and a client. The last two connect to QUORATE_ENDPOINTS.
#include "orders.hpp"

#include <quorate/process.hpp>

#include <array>
#include <atomic>
#include <csignal>
#include <iostream>
#include <unistd.h>

using namespace shop;
using namespace std::chrono_literals;

/// A worker may do I/O. It can see an event twice, so a mail service would get `info.id` as an idempotency key.
int run_mailer(quorate::cluster_access& cluster) {
  static std::atomic<bool> is_stopping = false;
  for (const auto signal : {SIGTERM, SIGINT})
    std::signal(signal, [](int) { is_stopping = true; });
  std::cout << std::unitbuf;
  const caf::scoped_actor self{cluster.system()};
  const auto start = [&] { return cluster.consume<orders, Paid>("orders", "mailer", caf::actor{self}); };
  for (auto started = start(); !started && !is_stopping; sleep(1), started = start())
    std::cerr << quorate::error_message(started.error()) << "\n";
  while (!is_stopping)
    self->receive(
        [](const Paid& paid, const quorate::event_info& info) {
          std::cout << "mail " + info.id + " to " + paid.customer + ": " + paid.order + " is paid\n";
        },
        [](const quorate::subscription_ended& end) {
          throw std::runtime_error{quorate::error_message(end.reason)};
        },
        caf::after(100ms) >> [] {});
  return 0;
}

/// Places and pays an order, and returns how it has ended. The idempotency keys make it safe to run again.
caf::expected<std::string> buy(quorate::cluster_access& cluster, const Place& place) {
  const auto book = cluster.actor<orders>("orders");
  const auto& id = place.order;
  auto event = cluster.call_and_wait(book, place, quorate::wait_for<Reserved, Failed>(30s, "place " + id));
  if (event && event->get_if<Reserved>() != nullptr)
    event = cluster.call_and_wait(book, Pay{id}, quorate::wait_for<Paid, Failed>(30s, "pay " + id));
  if (!event)
    return event.error();
  const auto* failed = event->get_if<Failed>();
  return failed != nullptr ? failed->reason : "paid";
}

template <class Response>
int print(const caf::expected<Response>& response) {
  if (!response)
    throw std::runtime_error{quorate::error_message(response.error())};
  if constexpr (!std::is_void_v<Response>)
    std::cout << *response << "\n";
  return 0;
}

/// Runs a node until SIGTERM. `arguments` are its config file, name and data directory.
int run_node(const char* program, char** arguments) {
  quorate::begin_process();
  const std::array<const char*, 7> words{program,      "--config-file", arguments[0], "--node",
                                         arguments[1], "--data-dir",    arguments[2]};
  return quorate::run_process(words.size(), words.data(), {.actors = actors()});
}

int main(int argc, char** argv) try {
  const std::string_view verb = argc > 1 ? argv[1] : "";
  if (verb == "node" && argc == 5)
    return run_node(argv[0], argv + 2);
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  quorate::remote_cluster cluster{system};
  const auto book = cluster.actor<orders>("orders");
  const auto number = [&](int index) { return std::stoll(argv[index]); };
  if (verb == "mailer" && argc == 2)
    return run_mailer(cluster);
  if ((verb == "stock" || verb == "payments") && argc == 4)
    return print(cluster.call(cluster.actor<amounts>(argv[1]), Add{argv[2], number(3)}));
  if (verb == "place" && argc == 7)
    return print(cluster.call(book, Place{argv[2], argv[3], argv[4], number(5), number(6)}));
  if (verb == "buy" && argc == 6)
    return print(buy(cluster, Place{argv[2], argv[3], argv[4], number(5)}));
  if ((verb == "pay" || verb == "status") && argc == 3)
    return verb == "pay" ? print(cluster.call(book, Pay{argv[2]}))
                         : print(cluster.call(book, Status{argv[2]}));
  throw std::invalid_argument{"usage: orders node CONFIG NAME DIR | mailer | stock ITEM N | payments NAME N |"
                              " place ORDER NAME ITEM PRICE SECONDS | pay ORDER | status ORDER |"
                              " buy ORDER NAME ITEM PRICE"};
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
