// SPDX-License-Identifier: BSD-3-Clause
// A pool's options and messages, without its C++ types and its actors.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"

#include <chrono>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace quorate {

/// The feature level from which a cluster has pools, singletons and fences.
inline constexpr std::uint32_t pools_level = 8;
/// The feature level from which it has virtual actors, and their fences.
inline constexpr std::uint32_t virtual_actors_level = 9;

namespace limits {
inline constexpr std::size_t pools_max = 64;                  ///< of a program, and of a config file
inline constexpr std::size_t pool_nodes_max = 256;            ///< a router uses the first ones
inline constexpr std::uint32_t node_instances_max = 100'000;  ///< of all pools of a node
inline constexpr std::uint32_t detached_instances_max = 1'024;
inline constexpr std::uint32_t virtual_keys_max = 10'000'000;  ///< of pool_options::keys_max
inline constexpr std::size_t virtual_key_bytes_max = 512;
inline constexpr std::size_t key_queue_calls_max = 1'024;  ///< that wait for one key's instance
inline constexpr std::uint32_t pool_concurrency_max = 65'536;
inline constexpr std::chrono::milliseconds singleton_lease_min = std::chrono::seconds{1};
/// Of a lease, a drain, a handler and a call.
inline constexpr std::chrono::milliseconds pool_time_max = std::chrono::hours{24};
}  // namespace limits

/// The settings of a pool, a singleton or virtual actors. The config file's `pools` overrides them.
struct pool_options {
  /// The nodes that run instances: names, in which `*` and `?` are wildcards. Empty: all.
  std::vector<std::string> nodes = {};
  std::uint32_t instances = 1;                 ///< on each of these nodes; not for the other two kinds
  std::string balancer = "least_connections";  ///< the policy that chooses the node for a call
  /// The calls that an instance may have open. 0 stands for 1, and for 64 in a singleton.
  std::uint32_t concurrency = 0;
  /// Gives each instance a thread, so that its handlers may block. `test_cluster` ignores it.
  bool detached = false;
  /// With access control, the context's handles have this user's rights. Empty: all data, and no administration.
  std::string user = {};
  std::chrono::milliseconds drain = std::chrono::seconds{10};  ///< for open calls when their node stops
  /// An instance that takes longer to start or to respond is replaced.
  std::chrono::milliseconds handler_timeout = std::chrono::minutes{5};
  /// How long a singleton or a key is gone after its node fails. Below 4 s, a backup or a slow election may move it.
  std::chrono::milliseconds lease = std::chrono::seconds{5};
  std::map<std::string, std::string> balancer_options = {};
  /// A virtual actor's instance ends after this long without a call.
  std::chrono::milliseconds idle = std::chrono::minutes{2};
  /// The keys that may have an instance on one node; at most 1,024 if they are detached. Then a new key evicts an idle one.
  std::uint32_t keys_max = 100'000;
  /// Cancels the calls of a caller whose connection or node is gone.
  bool cancel_abandoned = false;
};

struct pool_interface {
  /// The pool's name, and its messages as commands without `run`.
  replicated_actor messages;
  std::vector<std::string> idempotent = {};  ///< names of messages
  bool is_singleton = false;
  pool_options options = {};
  bool is_virtual = false;

  [[nodiscard]] const std::string& name() const { return messages.name; }
  [[nodiscard]] bool is_idempotent(std::string_view message) const;
};

/// Whether an actor or a pool can have this name.
[[nodiscard]] bool is_pool_name(std::string_view name);

/// Fails with bad_config if an option is out of range. It does not check the balancer.
[[nodiscard]] status check_pool_options(const std::string& pool, const pool_options& options,
                                        bool is_singleton, bool is_virtual = false);

/// The same for all pools of a program, and for their names, which they share with its replicated actors.
[[nodiscard]] status check_pools(std::span<const pool_interface> pools,
                                 std::span<const replicated_actor> actors);

}  // namespace quorate
