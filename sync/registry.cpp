// SPDX-License-Identifier: BSD-3-Clause
#include "sync/registry.hpp"

#include "actors/plugin_table.hpp"
#include "actors/role_host.hpp"
#include "sync/options.hpp"
#include "sync/pull.hpp"
#include "sync/push.hpp"
#include "sync/push_pull.hpp"

#include <vector>

namespace quorate::sync {

namespace {

template <class Role>
std::unique_ptr<any_role> make(const sync_setup& setup) {
  return std::make_unique<role_host<Role>>(setup);
}

std::vector<strategy>& strategy_rows() {
  static std::vector<strategy> table{
      {"push-pull", &make<push_pull>,
       [](const auto& options) { return check_options("push-pull", push_options, options); }},
      {"pull", &make<pull>, [](const auto& options) { return check_options("pull", pull_options, options); }},
      {"push", &make<push>,
       [](const auto& options) { return check_options("push", push_options, options); }}};
  return table;
}

}  // namespace

std::span<const strategy> all_strategies() {
  return strategy_rows();
}

status add_strategy(strategy own) {
  return add_plugin(strategy_rows(), std::move(own), "a sync strategy");
}

const strategy* find_strategy(std::string_view name) {
  return find_row(all_strategies(), name);
}

}  // namespace quorate::sync
