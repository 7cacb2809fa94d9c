// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/test_cluster.hpp"

#include "actors/execution_scope.hpp"
#include "actors/handler_guard.hpp"
#include "actors/storage_failure.hpp"
#include "actors/terminate_scope.hpp"
#include "actors/wording.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/observe/program_figures.hpp"
#include "tests/harness/caf/deterministic_system.hpp"
#include "tests/harness/caf/replica_comparison.hpp"

#include <algorithm>
#include <cstdio>
#include <deque>
#include <stdexcept>

namespace quorate {

namespace {

/// Within this time, every replica executes what one of them has.
constexpr duration catch_up_time = std::chrono::milliseconds{200};

/// Joins the results of `inspect` for group 0 and each keyspace.
template <class Inspect>
auto of_all_groups(std::set<std::string> keyspaces, std::uint64_t seed, Inspect inspect) {
  keyspaces.insert("");
  std::remove_cvref_t<decltype(*inspect(""))> all;
  for (const auto& keyspace : keyspaces) {
    const auto found = inspect(keyspace);
    if (!found)
      throw std::runtime_error{"the actors cannot be inspected with seed " + std::to_string(seed) + ": " +
                               error_message(found.error())};
    all.insert(all.end(), found->begin(), found->end());
  }
  return all;
}

/// From `crash_in_handler` until its exception has reached the node.
thread_local bool is_crashing_on_purpose = false;

program_figures programs_of(const local_cluster& cluster, node_id node) {
  return program_figures::of(0, nullptr, cluster.figures(node).replica, cluster.shard_figures(node));
}

bool has_caught_up(const local_cluster& cluster, node_id node) {
  const auto own = cluster.figures(node).replica;
  const auto shards = cluster.shard_figures(node);
  if (!own.epoch || own.catching_up ||
      (shards.view && shards.replicas.size() < shards.view->map->held_by(node).size()))
    return false;
  return std::ranges::all_of(shards.replicas, [](const auto& one) {
    return one.second.replica.epoch && !one.second.replica.catching_up;
  });
}

void print_test_warning(const std::string& text) {
  std::fprintf(stderr, "quorate: warning: %s\n", printable(text).c_str());
}

}  // namespace

struct detail::simulation_owner::parts {
  using shard_name = std::pair<std::string, std::uint32_t>;

  explicit parts(std::uint64_t initial_seed) : seed(initial_seed), scheduler(initial_seed) {
    sender = scheduler.system().spawn([this](caf::event_based_actor* self) -> caf::behavior {
      return {[this, self](caf::tick_atom) {
        for (const auto& task : std::exchange(tasks, {}))
          task(self);
      }};
    });
  }

  [[nodiscard]] local_options node_options(bool has_probes) {
    local_options options;
    options.has_probes = has_probes;
    options.deterministic = true;
    options.seed = seed;
    options.logger = [this](severity level, node_id, std::string_view role, const std::string& line) {
      const auto reports_divergence =
          level == severity::error && (line.find("state diverged") != std::string::npos ||
                                       line.find("states differ") != std::string::npos);
      if (reports_divergence && failure.empty() && !repairs_replicas)
        failure = divergence_text(std::string{role} + ": " + line);
    };
    options.fatal = [this](node_id node, const std::string& why) {
      if (std::exchange(is_crashing_on_purpose, false))
        crashed.insert(node);
      if (failure.empty() && !crashed.contains(node))
        failure =
            "node " + std::to_string(node.value) + " failed with seed " + std::to_string(seed) + ": " + why;
    };
    options.between = [this](node_id, node_id, const role_address&, const caf::strong_actor_ptr& handle) {
      auto link = testing::spawn_faulty_link(scheduler, handle, faults);
      links.insert(link->id());
      return link;
    };
    options.wall_clock = [this](node_id node, time_point) { return calendar_time() + clock_offsets[node]; };
    options.may_follow_plan = [this](const shards::Shard& row, const wire::Epoch& current) {
      const shard_name shard{row.keyspace(), row.shard()};
      if (!upgrade_to.empty() && common_features(current) == upgrade_to)
        upgraded.insert(shard);
      return std::ranges::count(held, shard) == 0;
    };
    return options;
  }

  [[nodiscard]] std::string divergence_text(const std::string& detail) const {
    return "replicas differ with seed " + std::to_string(seed) + ", so a command of an actor" + actor_names +
           " is not deterministic; use state.now() and state.random(). " + detail;
  }

  /// While the result lives, a node that cannot continue with its state fails the test instead of ending the process.
  [[nodiscard]] storage_failure_scope contain_failures() {
    return storage_failure_scope{[this](const std::string& why) {
      if (failure.empty())
        failure = "a node failed with seed " + std::to_string(seed) + ": " + why;
    }};
  }

  void drain() {
    const auto contained = contain_failures();
    scheduler.drain();
  }

  [[nodiscard]] duration calendar_time() const {
    constexpr std::chrono::sys_days start{std::chrono::year{2030} / 1 / 1};
    return start.time_since_epoch() + scheduler.passed() + skipped;
  }

  std::uint64_t seed;
  int uncaught_before = std::uncaught_exceptions();
  std::string actor_names;  ///< in parentheses, after a space
  bool has_later_release = false;
  bool repairs_replicas = false;
  std::uint64_t releases = 0;  ///< of `roll_out`
  std::set<node_id> crashed;   ///< by `crash_in_handler`, and not started again yet
  std::set<caf::actor_id> links;
  duration skipped{};
  std::map<node_id, duration> clock_offsets;
  // During `upgrade`:
  feature_set upgrade_to;
  std::vector<shard_name> held;
  std::set<shard_name> upgraded;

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
    parts_->drain();
    static_cast<void>(std::exchange(coordinator.clock().schedule, {}));
  } while (coordinator.has_job());
}

test_cluster::test_cluster(const test_options& options, std::vector<replicated_actor> actors)
    : test_cluster(std::in_place, cluster_program{std::move(actors)}, options) {}

test_cluster::test_cluster(std::in_place_t, const cluster_program& program, const test_options& options)
    : simulation_owner(options.seed),
      quorate::cluster(
          program, std::make_unique<local_options>(parts_->node_options(options.has_probes)).get(),
          parts_->scheduler.system(),
          {options.nodes, options.protocol, options.handles, options.shards, options.balancer, options.sync,
           options.protocol_options, options.balancer_options, options.sync_options}),
      response_time_max_(2 * options.handles.timeout + std::chrono::seconds{30}) {
  terminate_scope::install_handler();
  parts_->repairs_replicas = options.repairs_replicas;
  std::vector<std::string> names;
  names.reserve(program.actors.size());
  for (const auto& actor : program.actors)
    names.push_back(actor.name);
  parts_->actor_names = " (" + listed(names) + ")";
  drive_ = [this](const std::function<bool()>& done) { return run_until(done, response_time_max_); };
  finish_crashes_ = [this] { parts_->drain(); };
}

// NOLINTNEXTLINE(bugprone-exception-escape): it throws only if no other exception is on its way.
test_cluster::~test_cluster() noexcept(false) {
  // The test has been told of a failure already.
  if (!parts_->failure.empty() || parts_->repairs_replicas ||
      std::uncaught_exceptions() > parts_->uncaught_before)
    return;
  disconnect();
  auto difference = testing::differing_replicas(local_nodes());
  // The handlers of a later release may refer to variables that were declared after the cluster, and are gone.
  if (difference.empty() && !parts_->has_later_release) {
    const auto contained = parts_->contain_failures();
    testing::run_only_nodes(system(), parts_->links, catch_up_time);
    difference = testing::differing_replicas(local_nodes());
  }
  if (!difference.empty())
    throw std::runtime_error{parts_->divergence_text(difference)};
}

void test_cluster::restart(int node, std::vector<replicated_actor> actors) {
  set_program(node, std::move(actors));
  parts_->has_later_release = true;
  crash(node);
  restart(node);
}

void test_cluster::restart_with(int node, cluster_program program) {
  set_pools(node, program);
  restart(node, std::move(program.actors));
}

void test_cluster::stop(int node) {
  if (const auto host = local_nodes().host_of(id_of(node)); host && host->begin_pool_drain())
    static_cast<void>(
        run_until([&] { return host->pools()->is_drained(); }, host->pools()->drain_time_max()));
  // Its last messages are on their way.
  run_for(std::chrono::milliseconds{1});
  stop_cleanly(node);
}

void test_cluster::roll_out(const std::vector<replicated_actor>& actors,
                            const std::function<void()>& after_step) {
  const auto release = ++parts_->releases;
  parts_->has_later_release = true;
  for (auto node = 1; node <= node_count(); ++node) {
    set_program(node, actors, release);
    stop(node);
    restart(node);
    if (!run_until([&] { return has_caught_up(local_nodes(), id_of(node)); }))
      throw std::runtime_error{"node " + std::to_string(node) + " has not caught up with seed " +
                               std::to_string(parts_->seed) + "; check that all nodes run"};
    after_step();
  }
}

void test_cluster::crash_in_handler() {
  const auto* guard = handler_guard::current();
  is_crashing_on_purpose = guard == nullptr || !guard->is_probe();
  handler_guard::mark_crash();
  // Like a failed read, it ends the node even if the handler catches the exception.
  execution_scope::note_storage_failure();
  throw storage_failure{};
}

void test_cluster::restart_crashed_nodes() {
  while (!parts_->crashed.empty()) {
    const auto node = *parts_->crashed.begin();
    crash(static_cast<int>(node.value));
    parts_->drain();
    parts_->crashed.erase(node);
    restart(static_cast<int>(node.value));
  }
}

std::vector<handler_fault> test_cluster::handler_faults() {
  // The nodes report at this interval.
  run_for(node_timings{}.applied_every);
  std::vector<handler_fault> faults;
  const auto add = [&faults](const wire::HandlerCall& call, bool has_crashed) {
    if (const handler_fault fault{has_crashed, call.actor(), call.message(), call.key()};
        std::ranges::count(faults, fault) == 0)
      faults.push_back(fault);
  };
  for (const auto node : local_nodes().nodes())
    for (const auto& group : programs_of(local_nodes(), node).groups) {
      for (const auto& call : group.status->state->suspensions())
        add(call, true);
      for (const auto& crash : group.status->state->crashes())
        add(crash.call(), true);
      for (const auto& call : group.status->state->disputes())
        add(call, false);
    }
  return faults;
}

void test_cluster::resume_handlers() {
  for (const auto deadline = parts_->scheduler.passed() + std::chrono::seconds{30};
       !handler_faults().empty();) {
    if (parts_->scheduler.passed() > deadline)
      throw std::runtime_error{"the handlers cannot be resumed with seed " + std::to_string(parts_->seed) +
                               "; check that each group has a majority"};
    for (const auto node : local_nodes().nodes())
      if (const auto host = local_nodes().host_of(node))
        host->repair_programs({program_request::kind::resume});
  }
}

int test_cluster::node_of(const std::string& singleton) {
  auto holder = 0;
  const auto is_found = [&] {
    for (holder = node_count(); holder > 0; --holder)
      if (const auto host = local_nodes().host_of(id_of(holder)))
        if (const auto own = host->figures_of_pools().hosted[singleton]; own.is_singleton && own.running > 0)
          return true;
    return false;
  };
  if (!run_until(is_found))
    throw std::runtime_error{"no instance of a singleton " + quorate::quoted(singleton) + " runs with seed " +
                             std::to_string(parts_->seed) + "; check its name, and that a majority is up"};
  return holder;
}

int test_cluster::node_of(const std::string& virtual_actors, std::string_view key) {
  auto holder = 0;
  const auto is_found = [&] {
    for (holder = node_count(); holder > 0; --holder)
      if (const auto host = local_nodes().host_of(id_of(holder)))
        if ((host->figures_of_pools().hosted[virtual_actors].partitions >> partition_of_key(key) & 1U) != 0)
          return true;
    return false;
  };
  if (!run_until(is_found))
    throw std::runtime_error{"no node has this key of the virtual actors " + quorate::quoted(virtual_actors) +
                             " with seed " + std::to_string(parts_->seed) +
                             "; check their name, and that a majority is up"};
  return holder;
}

caf::actor test_cluster::duplicate_singleton(const std::string& name) {
  const auto host = local_nodes().host_of(id_of(node_of(name)));
  const auto leases_before = host->figures_of_pools().hosted[name].leases;
  const auto stale = std::make_shared<std::optional<caf::actor>>();
  host->pools()->abandon(name, [stale](caf::actor instance) { *stale = std::move(instance); });
  const auto has_let_go = [&] {
    const auto own = host->figures_of_pools().hosted[name];
    return stale->has_value() && (own.running == 0 || own.leases > leases_before);
  };
  if (!run_until(has_let_go) || !**stale)
    throw std::runtime_error{"the instance of " + quorate::quoted(name) + " has ended by itself with seed " +
                             std::to_string(parts_->seed)};
  static_cast<void>(node_of(name));
  return **stale;
}

void test_cluster::upgrade(const std::vector<replicated_actor>& actors,
                           const std::function<void()>& after_step) {
  if (const auto failed = check_actors(actors))
    throw std::invalid_argument{failed->message};
  const auto shards_of = [&](const std::string& keyspace) {
    const auto groups = backlog(keyspace);
    if (!groups)
      throw std::runtime_error{"the upgrade cannot continue with seed " + std::to_string(parts_->seed) +
                               ": " + error_message(groups.error())};
    return groups->size();
  };
  // Also if `after_step` throws.
  const std::shared_ptr<void> release_all{nullptr, [this](void*) {
                                            parts_->upgrade_to.clear();
                                            parts_->held.clear();
                                            parts_->upgraded.clear();
                                          }};
  auto& held = parts_->held;
  for (const auto& keyspace : keyspaces())
    for (auto shard = shards_of(keyspace); shard-- > 0;)
      held.emplace_back(keyspace, shard);
  const auto machine = actor_machine(actors)();
  parts_->upgrade_to = program_features::of(*machine)->features();
  for (auto node = 1; node <= node_count(); ++node) {
    static_cast<void>(shards_of(""));  // waits until group 0 serves
    restart(node, actors);
    run_for(std::chrono::seconds{2});
    after_step();
  }
  while (!held.empty()) {
    std::swap(held[parts_->scheduler.random().below(held.size())], held.back());
    const auto next = held.back();
    held.pop_back();
    if (!run_until([&] { return parts_->upgraded.contains(next); }))
      throw std::runtime_error{"shard " + std::to_string(next.second) + " of the keyspace " + next.first +
                               " was not upgraded with seed " + std::to_string(parts_->seed) +
                               "; check that all nodes run"};
    after_step();
  }
  for (const auto& actor : actors)
    if (actor.workflow)
      check_replays(actor);
}

void test_cluster::check_replays(const replicated_actor& workflow) {
  auto has_warned = false;
  for (std::optional<std::string> from{""}; from;) {
    const auto found = list_runs(workflow.name, workflow.keyspace.value_or(default_keyspace()),
                                 {.check = true, .from = *from});
    if (!found)
      throw std::runtime_error{"the runs of the workflow " + workflow.name +
                               " cannot be checked: " + error_message(found.error())};
    for (const auto& run : found->runs) {
      const auto text = "the run \"" + run.key + "\" of the workflow " + workflow.name + ": " + run.problem;
      if (!run.continues)
        throw std::runtime_error{"the new release cannot continue " + text};
      if (!std::exchange(has_warned, true))
        print_test_warning(text);
    }
    from = found->next;
  }
}

void test_cluster::run_for(std::chrono::nanoseconds time) {
  static_cast<void>(run_until([] { return false; }, time));
}

bool test_cluster::run_until(const std::function<bool()>& done, std::chrono::nanoseconds time_max) {
  const auto contained = parts_->contain_failures();
  const auto began = parts_->scheduler.passed();
  for (;; restart_crashed_nodes()) {
    const auto reached = parts_->scheduler.run_until(
        [&] { return !parts_->failure.empty() || !parts_->crashed.empty() || done(); },
        std::max<duration>(time_max - (parts_->scheduler.passed() - began), {}));
    if (!parts_->failure.empty())
      throw std::runtime_error{parts_->failure};
    if (parts_->crashed.empty())
      return reached;
  }
}

void test_cluster::run_until_idle(std::chrono::nanoseconds time_max) {
  const auto deadline = parts_->scheduler.passed() + time_max;
  // The groups are read one after the other, so only two equal results show one moment.
  for (std::vector<actor_backlog> before;; run_for(std::chrono::milliseconds{20})) {
    auto groups = of_all_groups(keyspaces(), parts_->seed,
                                [&](const std::string& keyspace) { return backlog(keyspace); });
    const auto has_work = [&](const actor_backlog& group) {
      return group.messages > 0 || (group.next_timer && *group.next_timer <= now());
    };
    if (groups == before && std::ranges::none_of(groups, has_work))
      return;
    if (parts_->scheduler.passed() > deadline)
      throw std::runtime_error{"the actors still have messages or due timers with seed " +
                               std::to_string(parts_->seed)};
    before = std::move(groups);
  }
}

std::chrono::sys_time<std::chrono::milliseconds> test_cluster::now() const {
  return std::chrono::sys_time<std::chrono::milliseconds>{
      std::chrono::floor<std::chrono::milliseconds>(parts_->calendar_time())};
}

void test_cluster::set_wall_clock(int node, std::chrono::milliseconds offset) {
  parts_->clock_offsets[id_of(node)] = offset;
}

void test_cluster::skip(std::chrono::milliseconds time) {
  parts_->skipped += time;
  run_until_idle();
}

std::vector<dead_letter> test_cluster::dead_letters() {
  return of_all_groups(keyspaces(), parts_->seed,
                       [&](const std::string& keyspace) { return dead_letters(keyspace); });
}

void test_cluster::set_network_faults(const network_faults& faults) {
  *parts_->faults = {faults.loss_percent, faults.duplicate_percent, faults.delay_max};
}

void test_cluster::run_as_sender(std::function<void(caf::event_based_actor*)> task) {
  parts_->tasks.push_back(std::move(task));
  caf::anon_send(parts_->sender, caf::tick_atom_v);
}

}  // namespace quorate
