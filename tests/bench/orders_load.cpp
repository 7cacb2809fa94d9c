// SPDX-License-Identifier: BSD-3-Clause
// Measures the CPU time of an order in samples/orders, for typed.py. Each number on the standard input is a round of orders.
//
// Usage: orders_load PROTOCOL
#include "samples/orders/orders.hpp"
#include "tests/bench/parts/order_load.hpp"

namespace {

struct shop_of_actors {
  using book = shop::orders;
  using amounts = shop::amounts;
  using add = shop::Add;
  using place = shop::Place;
  using pay = shop::Pay;
  using reserved = shop::Reserved;
  using mail = shop::Paid;
  static constexpr const char* name = "orders";

  static caf::actor handle(quorate::cluster_access& cluster) {
    return caf::actor_cast<caf::actor>(cluster.actor<book>(name));
  }
  static void serve_mail(quorate::cluster_access& cluster, const caf::actor& worker,
                         const quorate::consumer_options& options) {
    cluster.consume_async<book, mail>(name, "mailer", worker, options);
  }
};

void measure(caf::actor_system& system, const std::vector<std::string>& words) {
  if (words.size() != 1)
    throw std::invalid_argument{"usage: orders_load PROTOCOL"};
  quorate::bench::measure_orders<shop_of_actors>(system, words[0]);
}

}  // namespace

int main(int argc, char** argv) {
  return quorate::bench::run_actor_load(argc, argv, shop::actors, measure);
}
