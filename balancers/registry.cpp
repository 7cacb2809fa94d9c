// SPDX-License-Identifier: BSD-3-Clause
#include "balancers/registry.hpp"

#include "actors/number_options.hpp"
#include "actors/plugin_table.hpp"
#include "actors/wording.hpp"
#include "balancers/policies/adaptive.hpp"
#include "balancers/policies/consistent_hash.hpp"
#include "balancers/policies/least_connections.hpp"
#include "balancers/policies/local.hpp"
#include "balancers/policies/power_of_two.hpp"
#include "balancers/policies/random.hpp"
#include "balancers/policies/rendezvous.hpp"
#include "balancers/policies/round_robin.hpp"

#include <utility>
#include <vector>

namespace quorate {

namespace {

using namespace balancers;

/// A policy without options.
template <class P>
balancer_policy plain(std::string_view name, std::string_view summary) {
  return {name, summary,
          [](const policy_options& given) { return read_number_options("this policy", {}, given); },
          [](const policy_options&) -> std::unique_ptr<policy> { return std::make_unique<P>(); }};
}

template <class P, class Options>
balancer_policy with_options(std::string_view name, std::string_view summary) {
  return {name, summary,
          [](const policy_options& given) {
            Options options;
            return read_options(given, options);
          },
          [](const policy_options& given) -> std::unique_ptr<policy> {
            Options options;
            static_cast<void>(read_options(given, options));
            return std::make_unique<P>(options);
          }};
}

std::vector<balancer_policy>& balancer_rows() {
  static std::vector<balancer_policy> table{
      plain<local>("local", "the node that the client is connected to (clients spread the load)"),
      plain<random_choice>("random", "a random node"),
      plain<round_robin>("round_robin", "each node in turn"),
      plain<least_connections>("least_connections", "the node with the fewest outstanding commands"),
      plain<power_of_two>("power_of_two", "the less loaded of two random nodes"),
      with_options<consistent_hash, consistent_hash_options>(
          "consistent_hash", "the same node for the same key, unless it is much busier than the others"),
      plain<rendezvous>("rendezvous", "the same node for the same key"),
      with_options<adaptive, adaptive_options>("adaptive", "fewer commands for slow or failing nodes"),
  };
  return table;
}

}  // namespace

std::span<const balancer_policy> all_balancers() {
  return balancer_rows();
}

status add_balancer(balancer_policy own) {
  return add_plugin(balancer_rows(), std::move(own), "a balancing policy");
}

const balancer_policy* find_balancer(std::string_view name) {
  return find_row(all_balancers(), name);
}

std::variant<chosen_policy, failure> choose_balancer(const std::string& name, const policy_options& given) {
  const auto* found = find_balancer(name);
  if (!found)
    return failure{errc::bad_config,
                   "unknown policy \"" + name + "\"; known: " + listed(names_of(all_balancers()))};
  if (auto wrong = found->check_options(given))
    return std::move(*wrong);
  return chosen_policy{name, given, [found, given] { return found->make(given); }};
}

}  // namespace quorate
