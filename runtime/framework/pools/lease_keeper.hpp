// SPDX-License-Identifier: BSD-3-Clause
// Acquires, renews and releases the leases of a node's singletons, and of its partitions of virtual actors.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/pools/pool_setup.hpp"

#include <map>
#include <optional>
#include <vector>

namespace quorate {

/// A node takes a lease that is free, or whose version it has seen for the lease's duration. The holder counts a shorter time, and
/// from before each version was written. All times are those of pool_setup::lease_clock.
/// Invariant: at most one node has a valid lease of one name, if the clocks' rates differ by less than 25 %.
/// Source: C. Gray and D. Cheriton, "Leases" (1989).
class lease_keeper {
public:
  /// How often `step` should be called.
  static constexpr duration interval = std::chrono::milliseconds{100};

  /// This node's lease has begun, was renewed, or has ended.
  struct change {
    std::size_t unit = 0;
    std::uint64_t token = 0;
    time_point valid_until{};
    bool is_new = false;
    bool has_ended = false;
    bool is_wanted = false;  ///< by another node, to which this one should hand it over
  };
  struct output {
    std::vector<client_request> requests;  ///< for group 0
    std::vector<change> changes;
  };

  /// `setup` outlives it.
  explicit lease_keeper(const pool_role_setup& setup) : setup_(setup) {}

  /// A *unit* is what has one lease. The partitions of a pool are added in order, with consecutive units.
  void add(std::size_t unit, const known_pool& pool, std::size_t partition);
  /// Whether to acquire leases. `token_floor`: see lease_wire::Request.
  void seek(bool is_seeking, std::uint32_t level, std::uint64_t token_floor);
  /// The other reachable nodes that may run this unit. Those with fewer leases acquire it first.
  void set_nodes(std::size_t unit, std::vector<node_id> nodes) { leases_.at(unit).nodes = std::move(nodes); }
  /// A singleton is not acquired while another node runs an earlier release, in which it is a pool.
  void set_waits(std::size_t unit, bool waits) { leases_.at(unit).waits = waits; }
  /// While an instance cannot start here, the lease is left to other nodes.
  void set_stuck(std::size_t unit, bool is_stuck) { leases_.at(unit).is_stuck = is_stuck; }
  void step(time_point now);
  void on(const client_reply& reply, time_point now);
  /// The instance is stopping. Its lease is renewed only for the pool's `drain`.
  void close(std::size_t unit, time_point now);
  /// No instance is valid any more.
  void release(std::size_t unit, time_point now);
  [[nodiscard]] output take() { return std::exchange(output_, {}); }

  [[nodiscard]] bool has_leases() const { return !leases_.empty(); }
  /// Whether it has no lease, and is neither acquiring nor releasing one.
  [[nodiscard]] bool is_idle() const;

private:
  struct held_lease {
    std::uint64_t token = 0;
    time_point valid_until{};
    time_point renewed_until = time_point::max();
  };
  struct known_lease {
    const known_pool* pool = nullptr;
    std::string name;
    lease_wire::Lease seen = {};
    std::optional<time_point> seen_since = {};  ///< unset until the first read
    std::optional<held_lease> held = {};
    time_point not_before = long_ago;  ///< of the next acquisition or release
    time_point acquired_at = long_ago;
    duration pause = {};  ///< after its last release
    std::vector<node_id> nodes = {};
    bool waits = false;
    node_id last_holder = {};
    bool is_stuck = false;

    /// Takes a row that may be outdated.
    void see(const lease_wire::Lease& row, time_point now);
    /// \pre it has been read
    [[nodiscard]] time_point free_since() const;
  };
  struct sent_request {
    std::optional<lease_wire::Request> command;  ///< unset for a read
    time_point sent_at{};
    time_point deadline{};
  };

  void send(std::optional<lease_wire::Request> command, duration timeout, time_point now);
  void send_release(known_lease& one, std::uint64_t token, time_point now);
  [[nodiscard]] bool awaits(std::optional<lease_wire::Request::Action> action) const;
  void expire(time_point now);
  void lose(std::size_t unit, time_point now);
  void renew(time_point now);
  /// How long this node leaves a free lease to those that have fewer.
  [[nodiscard]] duration courtesy(const known_lease& free) const;
  void add_acquisition(known_lease& one, lease_wire::Request& command, time_point now) const;
  void acquire(time_point now);
  /// For the pool whose first partition is this unit.
  void take_partitions(std::size_t first, time_point now);
  void observe(const lease_wire::Leases& rows, time_point now);
  void take_result(const lease_wire::Request& command, const lease_wire::Leases& changed, time_point sent_at,
                   time_point now);

  const pool_role_setup& setup_;
  std::map<std::size_t, known_lease> leases_;  ///< by unit
  std::vector<std::size_t> first_partitions_;
  bool is_seeking_ = false;
  std::uint32_t level_ = 0;
  std::uint64_t token_floor_ = 0;
  std::map<token, sent_request> sent_;
  std::uint64_t requests_ = 0;
  time_point renew_at_ = long_ago;
  time_point acquired_at_ = long_ago;  ///< of any lease
  output output_;
};

}  // namespace quorate
