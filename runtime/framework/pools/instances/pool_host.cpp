// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instances/pool_host.hpp"

#include "actors/command_headers.hpp"
#include "runtime/client/replaceable_backend.hpp"
#include "runtime/framework/handles/worker_tracker.hpp"
#include "runtime/framework/pools/instances/supervisor.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>

#include <condition_variable>
#include <ctime>
#include <thread>

namespace quorate {

namespace {

/// For the release of leases, and for telling routers and clients.
constexpr std::chrono::milliseconds drain_margin{1'500};

class instance_session final : public replaceable_backend, public worker_tracker {
public:
  explicit instance_session(std::function<void(const caf::actor&)> on_worker)
      : on_worker_(std::move(on_worker)) {}
  void track(const caf::actor& reader) override { on_worker_(reader); }

private:
  std::function<void(const caf::actor&)> on_worker_;
};

/// Runs the instances of a program that has no actor system. It is never destroyed: the program may keep a context or a
/// handle for as long as it likes, and the destructor would wait for stuck instances and for every thread that has used one.
caf::actor_system& process_instance_system() {
  struct config : caf::actor_system_config {
    config() {
      set("caf.scheduler.policy", "sharing");
      // One handler that computes for long must leave a thread for the supervisor.
      set("caf.scheduler.max-threads", std::max(std::thread::hardware_concurrency(), 2U));
    }
  };
  static auto* const system = new caf::actor_system{*new config};
  return *system;
}

}  // namespace

/// The roles, the supervisor and the instances may all outlive the host.
struct pool_host::shared_state {
  std::atomic<bool> is_closed = false;
  std::atomic<bool> has_fences = false;

  std::mutex links_mutex;  ///< guards the next two, and is held while the links are used
  pool_node_links links;
  std::vector<std::shared_ptr<backend>> sessions;

  std::mutex mutex;  ///< guards the rest
  std::condition_variable changed;
  /// Detached pools have a supervisor with a thread, so that handlers which occupy the scheduler do not hold them up. Each is null
  /// without such pools, and once closed.
  supervisor_inbox scheduled;
  supervisor_inbox detached;
  bool is_drained = false;
  pool_figures figures;

  std::vector<bool> is_detached;  ///< by pool; constant

  /// Returns whether there is such a supervisor.
  bool tell(bool to_detached, supervisor_event event) {
    std::unique_lock lock{mutex};
    const auto to = to_detached ? detached : scheduled;
    lock.unlock();
    if (to.supervisor)
      to.push(std::move(event));
    return static_cast<bool>(to.supervisor);
  }

  void pass_on(instance_orders orders) {
    instance_orders others;
    const auto move_detached = [this](auto& from, auto& to) {
      const auto is_moved = [this](const auto& order) { return static_cast<bool>(is_detached[order.pool]); };
      if (std::ranges::all_of(from, is_moved))
        return from.swap(to);
      std::ranges::copy_if(from, std::back_inserter(to), is_moved);
      std::erase_if(from, is_moved);
    };
    move_detached(orders.changes, others.changes);
    move_detached(orders.calls, others.calls);
    move_detached(orders.cancellations, others.cancellations);
    if (!orders.empty())
      tell(false, std::move(orders));
    if (!others.empty())
      tell(true, std::move(others));
  }

  std::shared_ptr<backend> connect(const std::string& principal,
                                   std::function<void(const caf::actor&)> track) {
    const std::lock_guard lock{links_mutex};
    // An instance may keep its session for longer than the node's actor system lives.
    const auto session = std::make_shared<instance_session>(std::move(track));
    if (is_closed)
      session->close();
    else
      session->attach(links.connect(principal));
    return sessions.emplace_back(session);
  }
};

pool_host::pool_host(pool_host_setup setup)
    : setup_(std::move(setup)), shared_(std::make_shared<shared_state>()) {
  for (const auto& pool : setup_.roles.pools) {
    shared_->figures.routed.try_emplace(pool.name);
    shared_->is_detached.push_back(setup_.has_threads && pool.options.detached);
  }
  if (std::ranges::none_of(setup_.roles.pools, &known_pool::is_hosted))
    return;
  uses_process_system_ = setup_.system == nullptr;
  if (uses_process_system_)
    setup_.system = &process_instance_system();
  supervisor_setup own{setup_.roles.pools,
                       setup_.definitions,
                       setup_.node,
                       setup_.has_threads,
                       setup_.roles.lease_clock,
                       {},
                       {},
                       {},
                       {shared_, &shared_->is_closed},
                       setup_.keyspace,
                       setup_.seed};
  own.report = [shared = shared_](instance_reports reports) {
    if (const std::lock_guard lock{shared->links_mutex}; !shared->is_closed)
      shared->links.report(std::move(reports));
  };
  own.warn = [shared = shared_](const std::string& warning) {
    if (const std::lock_guard lock{shared->links_mutex}; !shared->is_closed)
      shared->links.warn(warning);
  };
  own.is_refused = [shared = shared_](const std::string& principal) {
    const std::lock_guard lock{shared->links_mutex};
    return !shared->is_closed && shared->links.is_refused(principal);
  };
  own.may_see_failures = [shared = shared_](const std::string& principal) {
    const std::lock_guard lock{shared->links_mutex};
    return !shared->is_closed && shared->links.may_see_failures(principal);
  };
  own.has_fences = [shared = shared_] {
    if (!shared->has_fences) {
      const std::lock_guard lock{shared->links_mutex};
      shared->has_fences = !shared->is_closed && shared->links.level() >= fences_level;
    }
    return shared->has_fences.load();
  };
  own.outlet = setup_.outlet;
  own.crashes = setup_.crashes;
  own.connect = std::bind_front(&shared_state::connect, shared_);
  for (std::size_t pool = 0; pool < own.pools.size(); ++pool)
    if (auto& supervisor = shared_->is_detached[pool] ? shared_->detached : shared_->scheduled;
        own.pools[pool].is_hosted && !supervisor.supervisor)
      supervisor = spawn_supervisor(*setup_.system, own, shared_->is_detached[pool]);
}

pool_host::~pool_host() {
  close();
  if (!uses_process_system_)
    return;
  // So that the instances' destructors run, unless one is stuck in a handler.
  const auto& actors = setup_.system->registry();
  for (auto waits = 0; actors.running() > 0 && waits < 100; ++waits)
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
}

std::shared_ptr<const pool_setup> pool_host::attach(pool_node_links links) {
  {
    const std::lock_guard lock{shared_->links_mutex};
    shared_->links = std::move(links);
  }
  auto roles = setup_.roles;
  roles.order = [shared = shared_](instance_orders orders) { shared->pass_on(std::move(orders)); };
  roles.show_routed = [shared = shared_](auto figures) {
    const std::lock_guard lock{shared->mutex};
    shared->figures.routed = std::move(figures);
  };
  roles.show_hosted = [shared = shared_](auto figures) {
    const std::lock_guard lock{shared->mutex};
    shared->figures.hosted = std::move(figures);
  };
  roles.drained = [shared = shared_] {
    const std::lock_guard lock{shared->mutex};
    shared->is_drained = true;
    shared->changed.notify_all();
  };
  return std::make_shared<const pool_setup>(std::move(roles));
}

std::chrono::milliseconds pool_host::drain_time_max() const {
  const auto& pools = setup_.roles.pools;
  auto longest = pools.empty() ? pool_options{}.drain : std::chrono::milliseconds{0};
  for (const auto& pool : pools)
    longest = std::max(longest, pool.options.drain);
  return longest + drain_margin;
}

void pool_host::await_drain(std::chrono::milliseconds limit) {
  std::unique_lock lock{shared_->mutex};
  // A node without pools must not wait for roles that may hang.
  shared_->changed.wait_for(lock, std::min(limit, drain_time_max()),
                            [this] { return shared_->is_drained || shared_->figures.routed.empty(); });
}

bool pool_host::is_drained() const {
  const std::lock_guard lock{shared_->mutex};
  return shared_->is_drained;
}

void pool_host::close() {
  std::unique_lock links_lock{shared_->links_mutex};
  shared_->is_closed = true;
  shared_->links = {};
  const auto sessions = std::exchange(shared_->sessions, {});
  links_lock.unlock();
  for (const auto& session : sessions)
    session->close();
  for (const auto is_detached : {false, true})
    shared_->tell(is_detached, wake_supervisor{});
  const std::lock_guard lock{shared_->mutex};
  shared_->scheduled = shared_->detached = {};
}

pool_figures pool_host::figures() const {
  const std::lock_guard lock{shared_->mutex};
  return shared_->figures;
}

const pool_interface* pool_host::find(std::string_view name) const {
  if (!setup_.definitions)
    return nullptr;
  const auto found = std::ranges::find(*setup_.definitions, name, &pool_definition::name);
  return found == setup_.definitions->end() ? nullptr : &*found;
}

std::vector<std::string> pool_host::names() const {
  std::vector<std::string> names;
  if (setup_.definitions)
    for (const auto& pool : *setup_.definitions)
      names.push_back(pool.name());
  return names;
}

void pool_host::abandon(std::string_view singleton, std::function<void(caf::actor)> done) {
  const auto& pools = setup_.roles.pools;
  const auto found = std::ranges::find(pools, singleton, &known_pool::name);
  const abandon_instance event{static_cast<std::size_t>(found - pools.begin()), std::move(done)};
  if (found == pools.end() || !shared_->tell(shared_->is_detached[event.pool], event))
    event.done(nullptr);
}

time_point time_since_boot(time_point) {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
}

}  // namespace quorate
