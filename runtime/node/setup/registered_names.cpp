// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/setup/registered_names.hpp"

#include "actors/rows.hpp"
#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/machines.hpp"
#include "sync/registry.hpp"

namespace quorate {

known_names registered_names() {
  known_names known;
  known.protocols = names_of(all_protocols());
  known.balancers = names_of(all_balancers());
  known.syncs = names_of(sync::all_strategies());
  known.machines = names_of(machines());
  known.check_options = [](const std::string& name,
                           const std::map<std::string, std::string>& given) -> status {
    const auto* p = find_protocol(name);
    return p ? p->check_options(given) : std::nullopt;
  };
  known.check_sync = [](const std::string& name, const std::map<std::string, std::string>& options) {
    return sync::find_strategy(name)->check_options(options);
  };
  known.check_balancer = [](const std::string& name,
                            const std::map<std::string, std::string>& given) -> status {
    const auto* b = find_balancer(name);
    return b ? b->check_options(given) : std::nullopt;
  };
  return known;
}

}  // namespace quorate
