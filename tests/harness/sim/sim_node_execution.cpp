// SPDX-License-Identifier: BSD-3-Clause
// A simulated node's executor threads.
#include "runtime/messages/execution_messages.hpp"
#include "tests/harness/sim/sim_node.hpp"

namespace quorate::testing {

/// The same batches are slow on all nodes, as with a slow handler, but each node takes its own time. The store changes
/// at some moment within that time. The cost of the batch's commands is added to it.
class sim_node::simulated_threads final : public execution_threads {
public:
  simulated_threads(sim_node& node, group_id group)
      : node_(node), replica_(lasting_role(role_kind::replica, group)) {}

  bool try_here(const std::function<void()>& work) override {
    const auto accepts = command_cost() == duration{0} && node_.prng_.below(4) == 0;
    if (accepts)
      work();
    return accepts;
  }

  void run_elsewhere(log_index index, std::function<void()> work) override {
    constexpr std::uint64_t slow_every = 5;
    const auto longest = index.value % slow_every == slow_every - 1 ? node_.around_.plan.execution_max
                                                                    : std::chrono::microseconds{200};
    const auto draw_half = [&] {
      return duration{node_.prng_.below(static_cast<std::uint64_t>(longest.count()) / 2 + 1)};
    };
    const auto written = draw_half();
    const auto find_replica = [&node = node_, at = replica_, serial = node_.find(replica_)->serial()] {
      return node.dying_ ? nullptr : node.find(at, serial);
    };
    const auto commands = std::make_shared<std::int64_t>();
    node_.later(written, [find_replica, &node = node_, at = replica_, commands, work = std::move(work)] {
      if (find_replica() == nullptr)
        return;
      static_cast<void>(node.begin_step(at));
      const auto before = node.around_.commands_applied;
      work();
      *commands = static_cast<std::int64_t>(node.around_.commands_applied - before);
    });
    const auto notify = [find_replica, &node = node_, index] {
      if (const auto* replica = find_replica())
        node.deliver(replica->identity().self, replica->identity().at, box::of(batch_executed{index}));
    };
    node_.later(written + draw_half() + duration{1},
                [notify, &node = node_, commands, cost = command_cost()] {
                  if (cost > duration{0})
                    node.later(*commands * cost, notify);
                  else
                    notify();
                });
  }

private:
  [[nodiscard]] duration command_cost() const {
    return node_.around_.plan.command_cost + node_.command_extra_;
  }

  sim_node& node_;
  role_address replica_;
};

bool sim_node::has_threads() const {
  const auto& plan = around_.plan;
  return plan.execution_max > duration{0} || plan.command_cost > duration{0} ||
         std::ranges::count(plan.faults, fault_kind::slow_executor, &fault::kind) > 0;
}

std::shared_ptr<execution_threads> sim_node::threads_of(group_id group) {
  return std::make_shared<simulated_threads>(*this, group);
}

}  // namespace quorate::testing
