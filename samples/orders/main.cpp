// SPDX-License-Identifier: BSD-3-Clause
// Places and pays an order in an in-memory cluster, and waits for the mailer.
#include "orders.hpp"

#include <caf/all.hpp>

#include <iostream>
#include <thread>

int main() {
  using namespace shop;
  caf::actor_system_config config;
  caf::actor_system system{config};
  quorate::cluster cluster{system, {}, actors()};
  const auto book = cluster.actor<orders>("orders");
  if (!cluster.call(cluster.actor<amounts>("stock"), Add{"lamp", 1}) ||
      !cluster.call(cluster.actor<amounts>("payments"), Add{"ada", 50}) ||
      !cluster.call(book, Place{"o1", "ada", "lamp", 30}))
    return 1;
  // An order can be paid once its item is reserved.
  for (auto attempt = 0; !cluster.call(book, Pay{"o1"}); ++attempt) {
    if (attempt == 500)
      return 1;
    std::this_thread::sleep_for(20ms);
  }

  // A worker may do I/O. It can see an event twice, so a mail service would get `info.id` as an idempotency key.
  const caf::scoped_actor mailer{system};
  if (!cluster.consume<orders, Paid>("orders", "mailer", caf::actor{mailer}))
    return 1;
  mailer->receive([](const Paid& paid, const quorate::event_info& info) {
    std::cout << "mail " << info.id << " to " << paid.customer << ": " << paid.order << " is paid\n";
  });
}
