// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/test_cluster.hpp"

#include "runtime/embed/local_cluster.hpp"
#include "tests/harness/caf/deterministic_system.hpp"

#include <deque>
#include <stdexcept>

namespace quorate {

struct detail::simulation_owner::parts {
  explicit parts(std::uint64_t initial_seed) : seed(initial_seed), scheduler(initial_seed) {
    sender = scheduler.system().spawn([this](caf::event_based_actor* self) -> caf::behavior {
      return {[this, self](caf::tick_atom) {
        for (const auto& task : std::exchange(tasks, {}))
          task(self);
      }};
    });
  }

  [[nodiscard]] local_options node_options() {
    local_options options;
    options.deterministic = true;
    options.seed = seed;
    options.logger = [](severity, node_id, std::string_view, const std::string&) {};
    options.fatal = [this](node_id node, const std::string& why) {
      if (failure.empty())
        failure =
            "node " + std::to_string(node.value) + " failed with seed " + std::to_string(seed) + ": " + why;
    };
    options.between = [this](node_id, node_id, const role_address&, const caf::strong_actor_ptr& handle) {
      return testing::spawn_faulty_link(scheduler, handle, faults);
    };
    return options;
  }

  std::uint64_t seed;
  std::string failure;  ///< of the first node that failed
  std::shared_ptr<testing::link_faults> faults = std::make_shared<testing::link_faults>();
  testing::deterministic_system scheduler;
  std::deque<std::function<void(caf::event_based_actor*)>> tasks;
  caf::actor sender;
};

detail::simulation_owner::simulation_owner(std::uint64_t seed) : parts_(std::make_unique<parts>(seed)) {}

detail::simulation_owner::~simulation_owner() {
  parts_->tasks.clear();
  caf::anon_send_exit(std::exchange(parts_->sender, nullptr), caf::exit_reason::user_shutdown);
  // A test's own actors may still be alive, or keep setting timers. Neither may hang the test.
  auto& system = parts_->scheduler.system();
  system.await_actors_before_shutdown(false);
  auto& coordinator = dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler());
  do {
    parts_->scheduler.drain();
    static_cast<void>(std::exchange(coordinator.clock().schedule, {}));
  } while (coordinator.has_job());
}

test_cluster::test_cluster(const test_options& options, std::vector<replicated_actor> actors)
    : simulation_owner(options.seed), quorate::cluster(
                                          parts_->node_options(), parts_->scheduler.system(),
                                          {options.nodes, options.protocol, options.handles, options.shards},
                                          std::move(actors)),
      response_time_max_(2 * options.handles.timeout + std::chrono::seconds{30}) {
  drive_ = [this](const std::function<bool()>& done) { return run_until(done, response_time_max_); };
}

void test_cluster::run_for(std::chrono::nanoseconds time) {
  static_cast<void>(run_until([] { return false; }, time));
}

bool test_cluster::run_until(const std::function<bool()>& done, std::chrono::nanoseconds time_max) {
  const auto reached =
      parts_->scheduler.run_until([&] { return !parts_->failure.empty() || done(); }, time_max);
  if (!parts_->failure.empty())
    throw std::runtime_error{parts_->failure};
  return reached;
}

void test_cluster::set_network_faults(const network_faults& faults) {
  *parts_->faults = {faults.loss_percent, faults.duplicate_percent, faults.delay_max};
}

void test_cluster::run_as_sender(std::function<void(caf::event_based_actor*)> task) {
  parts_->tasks.push_back(std::move(task));
  caf::anon_send(parts_->sender, caf::tick_atom_v);
}

}  // namespace quorate
