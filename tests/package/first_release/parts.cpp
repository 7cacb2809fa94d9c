// SPDX-License-Identifier: BSD-3-Clause
// Uses the first release's building blocks without linking the runtime.
#include "actors/state_machine.hpp"
#include "balancers/registry.hpp"
#include "protocols/barriers.hpp"
#include "protocols/mencius/command_queue.hpp"
#include "protocols/registry.hpp"
#include "sync/registry.hpp"

using namespace quorate;

namespace {

struct empty_state : machine_state {
  [[nodiscard]] std::optional<std::string> get(std::string_view /*key*/) const override { return {}; }
  void put(std::string /*key*/, std::string /*value*/) override {}
  void erase(std::string /*key*/) override {}
};

}  // namespace

int main() {
  ENSURE(find_protocol("mencius") && find_balancer("local") && !sync::all_strategies().empty(),
         "a registry is empty");
  ENSURE(!empty_state{}.get("key") && !memory_store{}.get("key"), "an empty state has a key");

  const journal_space space{group_id{0}, epoch_id{0}, port::desk};
  ENSURE(space.prefix().size() == journal_space::prefix_bytes, "a journal prefix has the wrong size");

  mencius::command_queue queue;
  const mencius::queued doubtful{{}, true};
  queue.push(doubtful);
  queue.push({{}, false});
  queue.erase_if([](const mencius::queued& one) { return one.in_doubt; });
  ENSURE(queue.list().size() == 1 && !queue.list().front().in_doubt, "the wrong command was erased");

  open_barriers barriers{majority{3}};
  ENSURE(barriers.open(std::nullopt, time_point{}).has_value(), "a barrier without a token was refused");
}
