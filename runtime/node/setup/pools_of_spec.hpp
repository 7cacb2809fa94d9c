// SPDX-License-Identifier: BSD-3-Clause
// Combines a program's pools with the config file's options.
#pragma once

#include "runtime/framework/pools/pool_setup.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <span>
#include <variant>

namespace quorate {

/// Returns the pools of the node `self`, with the `link_bytes` and `find_policy` of their roles. Fails with bad_config.
/// \pre check_pools succeeds for `program`
[[nodiscard]] std::variant<pool_setup, failure>
pools_of_spec(const cluster_spec& spec, const std::string& self, std::span<const pool_interface> program);

}  // namespace quorate
