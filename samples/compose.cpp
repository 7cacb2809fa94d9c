// SPDX-License-Identifier: BSD-3-Clause
// Three nodes inside one program, with two state machines beside each other: the log that comes with Quorate, and one of our own,
// a counter per key.
#include "runtime/embed/local_cluster.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/services.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <charconv>
#include <iostream>

using namespace quorate;

/// Adds the number in each command to the counter of its key; answers with the sum. What is no number is refused.
struct counter : state_machine {
  std::string_view name() const override { return "counter"; }

  void apply(log_index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands) {
      std::int32_t more = 0;
      const auto [end, error] = std::from_chars(c.body.data(), c.body.data() + c.body.size(), more);
      if (error != std::errc{} || end != c.body.data() + c.body.size()) {
        answers.push_back({errc::invalid_command, "a command must be a number"});
        continue;
      }
      const auto sum = std::stoll(state.get(c.key).value_or("0")) + more;
      state.put(std::string{c.key}, std::to_string(sum));
      answers.push_back({errc::ok, std::to_string(sum)});
    }
  }

  machine_answer query(std::string_view key, const store_view& view) const override {
    return {errc::ok, view.get(key).value_or("0")};
  }
};

constexpr service_id counters = own_services_from;

/// What is for one of them begins with its number.
std::string for_counters(std::string_view text) {
  return std::string{to_service(counters, text).view()};
}

int main() {
  initialize();
  caf::actor_system_config config;
  caf::actor_system system{config};

  local_options options;
  options.make_machine = [] {
    services::list both;
    both.emplace(append_log_service, std::make_unique<append_log>());
    both.emplace(counters, std::make_unique<counter>());
    return std::make_unique<services>(std::move(both));
  };
  local_cluster cluster{system, local_spec("services", 3), options};

  // Any node takes any command; a linearizable read at any node sees all of them.
  for (std::uint32_t i = 0; i < 30; ++i)
    if (const auto reply = cluster.write(node_id{1 + i % 3}, "visits", for_counters("1")).get();
        reply.code != errc::ok)
      std::cerr << "increment failed: " << reply.body.view() << "\n";
  std::cout << "n2 counts " << cluster.read(node_id{2}, for_counters("visits")).get().body.view()
            << " visits\n";

  std::cout << "\"abc\" is refused: "
            << cluster.write(node_id{1}, "visits", for_counters("abc")).get().body.view() << "\n";

  const auto entry =
      cluster.write(node_id{3}, "k", std::string{to_service(append_log_service, "30 visits").view()}).get();
  std::cout << "the log has it at index " << decode_index(entry.body.view()).value_or(99) << "\n";

  cluster.crash(node_id{1});
  std::cout << "n1 is down; n3 adds one: "
            << cluster.write(node_id{3}, "visits", for_counters("1")).get().body.view() << "\n";
  cluster.restart(node_id{1});
  std::cout << "n1 is back and counts " << cluster.read(node_id{1}, for_counters("visits")).get().body.view()
            << "\n";
}
