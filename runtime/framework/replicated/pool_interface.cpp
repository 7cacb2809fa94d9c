// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/pool_interface.hpp"

#include "actors/user_name.hpp"
#include "actors/wording.hpp"

#include <algorithm>

namespace quorate {

bool pool_interface::is_idempotent(std::string_view message) const {
  return std::ranges::find(idempotent, message) != idempotent.end();
}

bool is_pool_name(std::string_view name) {
  return !check_actors({{std::string{name}}});
}

status check_pool_options(const std::string& pool, const pool_options& options, bool is_singleton,
                          bool is_virtual) {
  using std::chrono::milliseconds;
  const auto fail = [&](const std::string& why) {
    return failure{errc::bad_config,
                   (is_singleton ? "the singleton " : "the pool ") + quoted(pool) + " " + why};
  };
  if (is_singleton && options.instances != 1)
    return fail("has one instance in the cluster; remove its option `instances`");
  if (is_virtual && options.instances != 1)
    return fail("has one instance for each key; remove its option `instances`");
  if (options.keys_max < 1 || options.keys_max > limits::virtual_keys_max)
    return fail("may have " + std::to_string(options.keys_max) + " keys per node; use 1 to 10,000,000");
  if (options.idle <= milliseconds{0} || options.idle > limits::pool_time_max)
    return fail("needs an idle time of 1 ms to 24 hours");
  if (options.instances < 1 || options.instances > limits::node_instances_max)
    return fail("has " + std::to_string(options.instances) + " instances per node; use 1 to 100,000");
  if (options.detached && options.instances > limits::detached_instances_max)
    return fail("is detached, so it may have at most 1,024 instances per node");
  if (options.concurrency > limits::pool_concurrency_max)
    return fail("has a concurrency of " + std::to_string(options.concurrency) + "; use at most 65,536");
  if (std::ranges::count(options.nodes, std::string{}) > 0)
    return fail("has an empty name in `nodes`");
  // An identity, "pool/NAME/USER", has at most 255 bytes.
  constexpr std::size_t user_bytes_max = 180;
  if (!options.user.empty() && (!is_user_name(options.user) || options.user.size() > user_bytes_max))
    return fail("has the user " + quoted(options.user) + "; use a user's name of up to 180 bytes");
  if (options.drain < milliseconds{0} || options.drain > limits::pool_time_max)
    return fail("needs a drain of 0 to 24 hours");
  if (options.handler_timeout <= milliseconds{0} || options.handler_timeout > limits::pool_time_max)
    return fail("needs a handler timeout of 1 ms to 24 hours");
  if (options.lease < limits::singleton_lease_min || options.lease > limits::pool_time_max)
    return fail("needs a lease of 1 s to 24 hours");
  return std::nullopt;
}

status check_pools(std::span<const pool_interface> pools, std::span<const replicated_actor> actors) {
  if (pools.size() > limits::pools_max)
    return failure{errc::bad_config, "the program has " + std::to_string(pools.size()) +
                                         " pools and singletons, and the limit is 64"};
  for (const auto& pool : pools) {
    if (auto failed = check_actors({pool.messages}))
      return failed;
    if (find_actor(actors, pool.name()) != nullptr ||
        std::ranges::count(pools, pool.name(), &pool_interface::name) > 1)
      return failure{errc::bad_config,
                     "two pools or actors are named " + quoted(pool.name()) + "; rename one"};
    if (auto failed = check_pool_options(pool.name(), pool.options, pool.is_singleton, pool.is_virtual))
      return failed;
  }
  return std::nullopt;
}

}  // namespace quorate
