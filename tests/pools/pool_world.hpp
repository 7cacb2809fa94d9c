// SPDX-License-Identifier: BSD-3-Clause
// A seeded simulation of pools: the real roles, instance groups, clients, lease table and fences, on a faulty network.
// Consensus is abstract: a command takes effect atomically after a delay, once its node reaches a majority.
#pragma once

#include "actors/no_rows.hpp"
#include "runtime/client/client_pools.hpp"
#include "runtime/framework/pools/instance_group.hpp"
#include "runtime/framework/pools/key_group.hpp"
#include "runtime/framework/pools/pool_router.hpp"
#include "runtime/framework/pools/pool_service.hpp"
#include "runtime/state/machine_view.hpp"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>

namespace pools_test {

using namespace quorate;

enum class scenario : std::uint8_t {
  chaos,           ///< crashes, freezes, splits, failing instances, full queues and clocks of different rates
  stopped_clocks,  ///< the same, but a frozen process does not notice, so only the fences hold
  rolling_restart,
  backups,  ///< pauses of the log, and wrong calendar clocks
  restores,
  // One node has bad instances:
  failing_node,        ///< its calls fail at once
  hanging_node,        ///< they never end
  stuck_singleton,     ///< its handlers block for good
  slow_starts,         ///< of all instances, in a rolling restart that obeys the probes
  blocking_singleton,  ///< it handles one call at a time, and gets ten times as many
};

/// Each is planted between the parts, by changing their messages or their time.
enum class mutant : std::uint8_t {
  none,
  validity_from_response,
  no_margin,
  own_duration,
  no_version_check,
  calendar_expiry,
  release_before_exit,
  no_check_of_responses,
  no_fence,
  token_reused,
  load_by_query,
  no_token_floor,
  no_deduplication,
  any_boot,
  silence_taken_for_refusal,
  calls_reordered,
  router_does_not_wait,
  client_does_not_wait,
  exit_before_routers_know,
  failure_taken_for_rejection,
  stall_not_reported,
  stuck_node_keeps_lease,
  probe_ignores_pools,
  mailbox_not_probed,
  idle_successor_does_not_wait,
  key_in_wrong_partition,
  want_ignored,
  cancellation_sent_once,
  cancelled_while_running,
  broadcast_repeated,
};

/// What a scenario has besides the pool.
enum class variant : std::uint8_t {
  singleton,
  virtual_actors,  ///< in place of the singleton, with few seats and a short idle time
  cancellations,   ///< the singleton, and callers that cancel and broadcast
};

/// Its text names the invariant.
struct violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class pool_world {
public:
  /// Three voters and a node without a vote.
  static constexpr std::uint32_t node_count = 4;

  struct totals {
    std::uint64_t calls = 0;
    std::uint64_t repeats = 0;
    std::uint64_t instances = 0;
    std::uint64_t stale_writes_refused = 0;
    std::map<errc, std::uint64_t> results = {};
  };

  pool_world(std::uint64_t seed, scenario kind, mutant planted = mutant::none,
             variant with = variant::singleton);
  ~pool_world();
  pool_world(const pool_world&) = delete;
  pool_world& operator=(const pool_world&) = delete;

  /// Runs the scenario. Throws `violation`.
  totals run();
  /// Returns the time without a singleton after its node has crashed, frozen, been cut off or stopped.
  duration pause_after(std::string_view fault);

private:
  struct process;
  struct instance;
  struct term;
  struct client;
  using process_ptr = std::shared_ptr<process>;
  using action = std::function<void()>;

  struct call_record {
    std::size_t client = 0;
    bool is_ordered = false;
    bool is_idempotent = false;
    time_point sent{};
    std::vector<std::uint64_t> runs = {};  ///< positions among all executions
    std::optional<errc> result = {};
    std::string key = {};  ///< of a virtual actor
    bool is_broadcast = false;
    std::vector<std::uint32_t> nodes = {};  ///< of `runs`
    std::optional<time_point> cancelled_at = {};
  };

  // Time and the network.
  void later(duration delay, action what);
  void later_at(const process_ptr& at, duration delay, action what);
  void run_for(duration time);
  [[nodiscard]] bool chance(unsigned percent) { return random_.below(100) < percent; }
  [[nodiscard]] duration up_to(duration most);
  [[nodiscard]] duration delay();
  [[nodiscard]] bool is_hostile() const { return kind_ <= scenario::stopped_clocks; }
  [[nodiscard]] bool has_bad_instances() const {
    return kind_ >= scenario::failing_node && kind_ != scenario::slow_starts;
  }
  [[nodiscard]] bool has_keys() const { return with_ == variant::virtual_actors; }
  [[nodiscard]] bool has_majority(std::uint32_t node) const;
  void transmit(const process_ptr& from, node_id to, const box& message);
  [[nodiscard]] channel_calls tampered(const process& at, node_id& from, channel_calls calls, bool is_copy);

  // Nodes.
  void boot(std::uint32_t node);
  void end(const process_ptr& node);
  void publish_view(const process_ptr& node);
  template <class Role, class... Arguments>
  void step(const process_ptr& node, Role& role, const Arguments&... arguments);
  void deliver(const process_ptr& node, node_id from, const box& message);
  void inject_fault();

  // Group 0.
  void order(const process_ptr& from, std::function<void()> execute, action done);
  void request_lease(const process_ptr& from, const client_request& request);
  [[nodiscard]] std::string leases_seen_by(const process& node) const;

  // Instances.
  void take_orders(const process_ptr& node, instance_orders orders);
  void supervise(const process_ptr& node, const std::shared_ptr<term>& of);
  void start_instance(const process_ptr& node, const std::shared_ptr<term>& of,
                      const instance_set::start& start);
  void keep_writing(const process_ptr& node, const std::shared_ptr<instance>& one,
                    std::optional<std::uint64_t> base);
  void execute(const process_ptr& node, const std::shared_ptr<instance>& one, std::uint64_t call);
  void exit_instance(const process_ptr& node, const std::shared_ptr<instance>& one);

  // Clients.
  void tick_client(std::size_t index);
  void flush_client(std::size_t index);
  void send_to_client(const process_ptr& from, std::size_t index, action what);
  void check_calls(time_point healed_at);
  void check_broadcast(const call_record& call, const payload& response) const;
  void check_balance() const;
  void restart_nodes();
  void check_progress(time_point from);

  prng random_;
  scenario kind_;
  mutant planted_;
  variant with_;
  time_point now_{};
  std::multimap<time_point, action> events_;
  bool is_faulty_ = true;
  bool is_calling_ = true;
  std::set<std::uint32_t> side_;
  std::set<std::pair<std::uint32_t, std::uint32_t>> cut_;
  std::uint32_t phantoms_ = 100;
  std::uint32_t bad_node_ = 0;

  std::map<std::uint32_t, process_ptr> nodes_;
  std::uint64_t boots_ = 0;
  std::vector<std::unique_ptr<client>> clients_;
  std::vector<call_record> calls_;

  no_rows empty_;
  batch_state rows_{&empty_};
  time_point held_until_{};
  std::uint64_t history_ = 0;  ///< counts the restores
  std::shared_ptr<const wire::Epoch> record_;
  std::map<std::string, std::uint64_t>
      stored_versions_;  ///< behind the fences, by key; the singleton's is empty

  std::vector<std::shared_ptr<instance>> singletons_;   ///< that have not exited
  std::map<std::string, std::uint64_t> newest_tokens_;  ///< likewise
  std::vector<std::pair<time_point, std::uint32_t>> starts_;
  std::uint64_t executions_ = 0;
  totals totals_;
};

}  // namespace pools_test
