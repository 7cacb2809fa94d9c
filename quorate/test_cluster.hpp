// SPDX-License-Identifier: BSD-3-Clause
// A test fixture: an in-memory cluster on CAF's deterministic coordinator. Link quorate::testing_core.
//
//   quorate::test_cluster cluster{{.seed = 7}, quorate::replicate<counter, Add, Get>("visits")};
//   auto visits = cluster.actor<counter>("visits");
//   auto reply = cluster.request(visits, Add{"home", 1});
//   cluster.crash(1);
//   CHECK(reply.get() == 1);
//
// Everything runs on the test's thread, in simulated time, and only inside `call`, `get`, `run_for` and
// `run_until`. The seed decides the order of all messages and timers, so a failure repeats with its seed. Actors
// that you spawn in `system()` take part; they must not be blocking or detached. It works with any test framework.
#pragma once

#include "quorate/cluster.hpp"

#include <caf/event_based_actor.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

namespace quorate {

struct test_options {
  int nodes = 3;
  std::string protocol = "mencius";
  handle_options handles = {};
  std::uint64_t seed = 1;
  std::uint32_t shards = 4;  ///< see cluster_options
  std::string balancer = "local";
  std::string sync = "push-pull";
  std::map<std::string, std::string> protocol_options = {};
  std::map<std::string, std::string> balancer_options = {};
  std::map<std::string, std::string> sync_options = {};
  /// Replicas that differ repair themselves, as those of real nodes do, and `handler_faults` names the cause. By default the
  /// test fails instead.
  bool repairs_replicas = false;
  /// After `crash_in_handler`, calls of that type are tried in a probe first, as under `run_process`. An `embedded_node` has none.
  bool has_probes = true;
};

/// A call that the cluster has suspended after a crash, or whose results have differed between replicas.
struct handler_fault {
  bool has_crashed = false;
  std::string actor;
  std::string message;
  std::string key;
  friend bool operator==(const handler_fault&, const handler_fault&) = default;
};

/// Faults of the messages between nodes.
struct network_faults {
  double loss_percent = 0;
  double duplicate_percent = 0;
  std::chrono::microseconds delay_max = {};  ///< delays are random, so they reorder messages
};

namespace detail {

/// Owns the actor system, which must outlive the `cluster` base of test_cluster.
class simulation_owner {
protected:
  struct parts;
  explicit simulation_owner(std::uint64_t seed);
  ~simulation_owner();

  std::unique_ptr<parts> parts_;
};

}  // namespace detail

/// `crash`, `restart`, `partition` and `heal` are those of `cluster`. If a node fails, for example on a broken
/// invariant, or replicas find that their states differ, the function that runs the cluster throws std::runtime_error.
class test_cluster : private detail::simulation_owner, public cluster {
public:
  /// The future response to `request`. It must not outlive the fixture.
  template <class Response>
  class reply {
  public:
    explicit reply(test_cluster& owner) : owner_(&owner) {}

    [[nodiscard]] bool ready() const { return result_->has_value(); }
    /// Runs the cluster until the response or error arrives, and returns it.
    caf::expected<Response> get() const {
      static_cast<void>(owner_->run_until([this] { return ready(); }, owner_->response_time_max_));
      return result_->value_or(caf::error{caf::sec::request_timeout});
    }

  private:
    friend test_cluster;
    test_cluster* owner_;
    std::shared_ptr<std::optional<caf::expected<Response>>> result_ =
        std::make_shared<std::optional<caf::expected<Response>>>();
  };

  /// Throws std::invalid_argument as `cluster` does.
  test_cluster(const test_options& options, std::vector<replicated_actor> actors);
  template <cluster_program_part... Parts>
  explicit test_cluster(const test_options& options = {}, Parts... parts)
      : test_cluster(std::in_place, make_program(std::move(parts)...), options) {}

  /// Compares the replicas, and throws std::runtime_error if they differ, as they do if a handler is not deterministic.
  ~test_cluster() noexcept(false);

  /// Queues a request without running the cluster. All requests of a fixture have the same sender.
  template <class Handle, class Message, class Response = detail::handle_response_t<Handle, Message>>
  reply<Response> request(const Handle& handle, Message message) {
    reply<Response> pending{*this};
    run_as_sender(
        [handle, message = std::move(message), result = pending.result_](caf::event_based_actor* self) {
          self->request(handle, caf::infinite, message)
              .then(detail::store_response<Response>(result),
                    [result](caf::error& error) { result->emplace(std::move(error)); });
        });
    return pending;
  }
  /// Sends a request, and runs the cluster until its response or error arrives.
  template <class Handle, class Message, class Response = detail::handle_response_t<Handle, Message>>
  caf::expected<Response> call(const Handle& handle, Message message) {
    return request(handle, std::move(message)).get();
  }

  template <class Handle, class Message, class Response = detail::handle_response_t<Handle, Message>>
  caf::expected<Response> call(const Handle& handle, Message message, request_options options) {
    return cluster::call(handle, std::move(message), std::move(options));
  }

  /// Runs the cluster for this much simulated time.
  void run_for(std::chrono::nanoseconds time);
  /// Runs the cluster until `done` returns true. Returns false if `time_max` passes first.
  [[nodiscard]] bool run_until(const std::function<bool()>& done,
                               std::chrono::nanoseconds time_max = std::chrono::seconds{30});

  /// Runs the cluster until no message between actors is on its way and no timer is due. Throws std::runtime_error if
  /// that takes longer than `time_max`, or a group has no majority.
  void run_until_idle(std::chrono::nanoseconds time_max = std::chrono::seconds{60});

  /// The calendar time of a node whose clock is right. It begins at 2030-01-01 00:00 UTC.
  [[nodiscard]] std::chrono::sys_time<std::chrono::milliseconds> now() const;
  /// Sets a node's calendar clock ahead of `now()`, or behind it.
  void set_wall_clock(int node, std::chrono::milliseconds offset);
  /// Moves all calendar clocks forward at once, and calls `run_until_idle`. Timers run as after an outage of this length,
  /// so a periodic one runs once. Leases and timeouts are not affected.
  void skip(std::chrono::milliseconds time);

  using cluster::dead_letters;
  /// Those of all groups. Throws std::runtime_error if a group has no majority.
  [[nodiscard]] std::vector<dead_letter> dead_letters();

  using cluster::restart;
  /// Crashes the node and starts it with these actors, as in a rolling upgrade. It creates no keyspaces. If they lack one
  /// that the cluster has enabled, the node fails.
  void restart(int node, std::vector<replicated_actor> actors);
  template <std::derived_from<replicated_actor>... Actors>
  void restart(int node, replicated_actor first, Actors... more) {
    restart(node, std::vector<replicated_actor>{std::move(first), std::move(more)...});
  }
  /// The same with pools. The two above keep the node's pools.
  template <cluster_program_part... Parts>
  requires(!std::derived_from<Parts, replicated_actor> || ...) void restart(int node, Parts... parts) {
    restart_with(node, make_program(std::move(parts)...));
  }

  /// Stops a node as SIGTERM does: it finishes the calls of pools and hands its singletons over, and stores all that it has
  /// executed. `restart` starts it again.
  void stop(int node);

  /// Runs the cluster until an instance of this singleton runs, and returns its node. Throws std::runtime_error after 30 s.
  [[nodiscard]] int node_of(const std::string& singleton);
  /// The same for the node that has this key of virtual actors, whether or not the key has an instance.
  [[nodiscard]] int node_of(const std::string& virtual_actors, std::string_view key);

  /// Starts a successor of this singleton and leaves the old instance running, as after a freeze of its process. Calls go to
  /// the successor. It returns the old instance, with its timers and its stale token; requests to it show whether the
  /// replicated actors refuse it. Throws as `node_of` does.
  template <class Singleton>
  typename Singleton::handle duplicate_singleton(const std::string& name) {
    return caf::actor_cast<typename Singleton::handle>(duplicate_singleton(name));
  }
  caf::actor duplicate_singleton(const std::string& name);

  /// Upgrades the cluster while its timers and messages run. It restarts one node after the other with these actors, upon
  /// which group 0 enables their versions, and then lets one shard after the other follow, in an order that the seed decides.
  /// `after_step` is called after each node and shard; send requests there. Messages to a shard that has not followed wait,
  /// so do not call `run_until_idle` or `skip` in it. Throws std::runtime_error if a shard does not follow, or
  /// if a workflow replays one of its unfinished runs differently.
  void upgrade(
      const std::vector<replicated_actor>& actors, const std::function<void()>& after_step = [] {});
  /// Rolls out a release that may change results without a new version. It stops one node after the other, starts it with these
  /// actors and waits until it has caught up. `after_step` is called after each; send requests there. Throws std::runtime_error
  /// if a node does not catch up, or refuses the release because it would misread stored data.
  void roll_out(
      const std::vector<replicated_actor>& actors, const std::function<void()>& after_step = [] {});

  /// Call it in a command's handler in place of a real crash. The node ends, and is started again as by a supervisor.
  [[noreturn]] static void crash_in_handler();
  /// The suspensions and disputes that the running nodes know of.
  [[nodiscard]] std::vector<handler_fault> handler_faults();
  /// Ends them, as `quorate program resume` does. Throws std::runtime_error if a group has no majority.
  void resume_handlers();

  /// Adds a node with the actors that were given last, runs the cluster until it votes, and returns its number. Shards move
  /// to it as the cluster runs on. Handles connect only to the first nodes. Throws std::runtime_error without a majority.
  using cluster::add_node;

  /// Applies these faults from now on; `{}` ends them.
  void set_network_faults(const network_faults& faults);

private:
  test_cluster(std::in_place_t, const cluster_program& program, const test_options& options);

  void restart_with(int node, cluster_program program);
  void restart_crashed_nodes();
  void check_replays(const replicated_actor& workflow);
  void run_as_sender(std::function<void(caf::event_based_actor*)> task);

  std::chrono::nanoseconds response_time_max_;
};

}  // namespace quorate
