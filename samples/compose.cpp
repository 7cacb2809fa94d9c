// SPDX-License-Identifier: BSD-3-Clause
// Composes a cluster in one program: a replicated counter, the built-in log, and an actor that uses both.
#include <quorate/quorate.hpp>

#include <iostream>

struct Add {
  std::int64_t amount = 0;
  QUORATE_FIELDS(Add, amount)
};
struct Get {
  QUORATE_FIELDS(Get)
};
QUORATE_MESSAGES(Add, Get)

struct counter {
  std::int64_t on(const Add& add, quorate::state& state) const {
    if (add.amount < 0)
      throw quorate::rejection{"the amount must not be negative"};
    auto total = state.value<std::int64_t>("total");
    total.put(total.get_or(0) + add.amount);
    return total.get_or(0);
  }
  std::int64_t on(const Get&, const quorate::state& state) const {
    return state.value<std::int64_t>("total").get_or(0);
  }
};

namespace {

/// Sends 30 commands and a query without waiting in between, and appends the total to the log.
void visitor(caf::event_based_actor* self, const quorate::actor_handle<counter>& visits,
             const quorate::log_actor& log) {
  for (int i = 0; i < 30; ++i)
    self->request(visits, caf::infinite, Add{1}).then([](std::int64_t) {});
  self->request(visits, caf::infinite, Get{}).then([self, log](std::int64_t total) {
    self->request(log, caf::infinite, quorate::log_append{"report", std::to_string(total) + " visits"})
        .then([](quorate::log_position) {});
  });
}

std::string text_of(const caf::expected<std::int64_t>& total) {
  return total ? std::to_string(*total) : quorate::error_message(total.error());
}

}  // namespace

int main() {
  caf::actor_system_config config;
  caf::actor_system system{config};
  quorate::cluster cluster{system, {.nodes = 3}, quorate::replicate<counter, Add, Get>("visits")};
  const auto visits = cluster.actor<counter>("visits");

  const caf::scoped_actor self{system};
  self->request(cluster.log(), caf::infinite, quorate::log_subscribe{})
      .receive([](const quorate::subscription&) {},
               [](const caf::error& error) { std::cerr << to_string(error) << "\n"; });
  system.spawn(visitor, visits, cluster.log());
  self->receive(
      [](const quorate::log_changes& log) {
        std::cout << "log entry " << log.records[0].index << ": " << log.records[0].value << "\n";
      },
      caf::after(std::chrono::seconds{30}) >> [] { std::cerr << "no report arrived\n"; });

  std::cout << "-1 is rejected: " << text_of(cluster.call(visits, Add{-1})) << "\n";
  cluster.crash(1);
  std::cout << "n1 is down; one more makes " << text_of(cluster.call(visits, Add{1})) << "\n";
  cluster.restart(1);
  cluster.crash(2);
  std::cout << "n1 is back and counts " << text_of(cluster.call(visits, Get{})) << " with n3\n";
}
