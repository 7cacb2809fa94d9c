// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/setup/pools_of_spec.hpp"

#include "actors/wording.hpp"
#include "balancers/registry.hpp"

#include <fnmatch.h>

#include <algorithm>

namespace quorate {

namespace {

constexpr std::uint32_t singleton_concurrency = 64;

void override_options(pool_options& options, const pool_spec& given) {
  const auto take_time = [](std::chrono::milliseconds& option, const std::optional<duration>& time) {
    option = std::chrono::ceil<std::chrono::milliseconds>(time.value_or(option));
  };
  // The program's options are for its own policy.
  if (given.balancer.value_or(options.balancer) != options.balancer)
    options.balancer_options.clear();
  for (const auto& [name, value] : given.balancer_options)
    options.balancer_options[name] = value;
  options.nodes = given.nodes.value_or(options.nodes);
  options.instances = given.instances.value_or(options.instances);
  options.balancer = given.balancer.value_or(options.balancer);
  options.concurrency = given.concurrency.value_or(options.concurrency);
  options.detached = given.detached.value_or(options.detached);
  options.user = given.user.value_or(options.user);
  take_time(options.drain, given.drain);
  take_time(options.handler_timeout, given.handler_timeout);
  take_time(options.lease, given.lease);
  take_time(options.idle, given.idle);
  options.keys_max = given.keys_max.value_or(options.keys_max);
  options.cancel_abandoned = given.cancel_abandoned.value_or(options.cancel_abandoned);
}

status complete_pool(known_pool& pool, const pool_spec* given, const std::string& self) {
  auto& options = pool.options;
  if (given != nullptr)
    override_options(options, *given);
  if (auto wrong = check_pool_options(pool.name, options, pool.is_singleton == true, pool.is_virtual))
    return wrong;
  if (options.detached)
    options.keys_max = std::min(options.keys_max, limits::detached_instances_max);
  if (options.concurrency == 0)
    options.concurrency = pool.is_singleton == true ? singleton_concurrency : 1;
  const auto selects_self = [&](const std::string& pattern) {
    return ::fnmatch(pattern.c_str(), self.c_str(), FNM_NOESCAPE) == 0;
  };
  const auto is_defined = pool.is_singleton.has_value();
  pool.is_hosted = is_defined && (options.nodes.empty() || std::ranges::any_of(options.nodes, selects_self));
  if (!is_defined && (given == nullptr || !given->balancer || find_balancer(options.balancer) == nullptr))
    return std::nullopt;
  auto chosen = choose_balancer(options.balancer, options.balancer_options);
  if (const auto* wrong = std::get_if<failure>(&chosen))
    return failure{errc::bad_config, "the balancer of the pool " + quoted(pool.name) + ": " + wrong->message};
  pool.policy = std::get<balancers::chosen_policy>(std::move(chosen));
  return std::nullopt;
}

balancers::chosen_policy policy_or_default(const std::string& name) {
  auto chosen = choose_balancer(name, {});
  if (std::holds_alternative<failure>(chosen))
    chosen = choose_balancer(pool_options{}.balancer, {});
  return std::get<balancers::chosen_policy>(std::move(chosen));
}

}  // namespace

std::variant<pool_setup, failure> pools_of_spec(const cluster_spec& spec, const std::string& self,
                                                std::span<const pool_interface> program) {
  pool_setup setup{.link_bytes = spec.limits.link_bytes, .find_policy = policy_or_default};
  for (const auto& pool : program)
    setup.pools.push_back({pool.name(), pool.is_singleton, false, pool.options, {}, pool.is_virtual});
  for (const auto& given : spec.pools)
    if (std::ranges::count(setup.pools, given.name, &known_pool::name) == 0)
      setup.pools.push_back({given.name});
  std::uint64_t instances = 0;
  for (auto& pool : setup.pools) {
    const auto given = std::ranges::find(spec.pools, pool.name, &pool_spec::name);
    if (auto wrong = complete_pool(pool, given == spec.pools.end() ? nullptr : &*given, self))
      return std::move(*wrong);
    instances += pool.is_hosted ? pool.options.instances : 0;
  }
  if (instances > limits::node_instances_max)
    return failure{errc::bad_config, "the pools have " + std::to_string(instances) + " instances on " + self +
                                         ", and the limit is 100,000"};
  return setup;
}

}  // namespace quorate
