// SPDX-License-Identifier: BSD-3-Clause
// What a node's pool roles are made from.
#pragma once

#include "actors/link_account.hpp"
#include "actors/wording.hpp"
#include "balancers/contract.hpp"
#include "runtime/framework/pools/key_partitions.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/messages/edge_limits.hpp"
#include "runtime/messages/pool_channel_messages.hpp"
#include "runtime/messages/pool_figures.hpp"
#include "runtime/messages/pool_messages.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Deadlines that are closer together share a scan of all calls.
inline constexpr duration deadline_resolution = std::chrono::milliseconds{2};

/// A pool of this node's program or config file.
struct known_pool {
  std::string name;
  std::optional<bool> is_singleton = {};  ///< unset if the program lacks it
  bool is_hosted = false;                 ///< this node is to run instances
  pool_options options = {};              ///< with the config file's, and a `concurrency` that is not 0
  balancers::chosen_policy policy = {};   ///< without `make`, the nodes that run the pool name the policy
  bool is_virtual = false;

  /// The name under which a node lists it among its protocols, and in its status.
  [[nodiscard]] std::string listed_name() const { return is_virtual ? name + partition_mark : name; }
};

/// The functions are called on the roles' thread, and do not block.
struct pool_setup {
  std::vector<known_pool> pools = {};
  std::size_t link_bytes = std::size_t{16} << 20;
  /// Returns the policy of this name with its default options, or else any.
  std::function<balancers::chosen_policy(const std::string& name)> find_policy = {};
  /// Converts a role's time to that of leases, which must also pass while the machine is suspended. Thread-safe.
  std::function<time_point(time_point)> lease_clock = [](time_point now) { return now; };
  /// Passes orders to the supervisor, which responds with `instance_reports`.
  std::function<void(instance_orders)> order = {};
  std::function<void(std::map<std::string, routed_pool_figures>)> show_routed = [](const auto&) {};
  std::function<void(std::map<std::string, hosted_pool_figures>)> show_hosted = [](const auto&) {};
  /// After `drain_pools`: the node can stop without failing a call.
  std::function<void()> drained = [] {};
};

struct pool_role_setup {
  node_id self;
  boot_id boot;
  std::string name;
  std::shared_ptr<const pool_setup> shared;
  edge_limits limits = {};
  duration suspect_after = std::chrono::seconds{1};
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();

  /// The bytes of calls, and likewise of results, that may be unacknowledged on one link. A link drops messages
  /// beyond its limit, and those should not be votes.
  [[nodiscard]] std::size_t window_bytes() const {
    return std::min(shared->link_bytes / 8, std::size_t{8} << 20);
  }
};

/// The error of a call that `is_too_late`.
[[nodiscard]] inline std::string too_late_text(std::string_view pool) {
  return "all instances of " + quorate::quoted(pool) +
         " were busy until too little time was left; the call was not executed";
}

/// The error of a call whose deadline has passed at its node.
[[nodiscard]] inline failure expired_call(std::string_view pool, bool has_instance) {
  if (has_instance)
    return {errc::overloaded, "the instances of " + quorate::quoted(pool) +
                                  " were busy until the deadline; the call was not executed"};
  return {errc::no_instance, "no instance of " + quorate::quoted(pool) +
                                 " had started by the deadline; the call was not executed"};
}

/// Each pool may have this many calls at a router and at a node, even if others have filled them.
inline constexpr std::size_t pool_reserved_calls = 16;
/// Earlier than any clock's time, and safe to subtract from one.
inline constexpr time_point long_ago = time_point::min() / 2;
inline constexpr duration pool_poll_interval = std::chrono::milliseconds{200};
/// The calls between a router and a node are given up after this much silence.
inline constexpr duration channel_given_up_after = std::chrono::seconds{10};
/// An end of a channel that has received this much acknowledges it before the next poll.
inline constexpr std::size_t channel_acknowledged_bytes = std::size_t{128} * 1024;

}  // namespace quorate
