// SPDX-License-Identifier: BSD-3-Clause
// Rejects HTTP routes that a cluster's state machine or feature level cannot serve.
#pragma once

#include "actors/errors.hpp"

#include <cstdint>
#include <functional>
#include <string_view>

namespace quorate {

/// Returns `not_spoken`, with the remedy, if the route with this path pattern cannot work in this cluster.
/// A user's state machine may wrap a built-in one, so only built-in machines rule out routes.
/// `level` returns the cluster's feature level, and is called only for routes that depend on it.
[[nodiscard]] status check_route_support(std::string_view path, std::string_view machine,
                                         const std::function<std::uint32_t()>& level);

}  // namespace quorate
