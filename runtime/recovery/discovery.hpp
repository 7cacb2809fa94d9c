// SPDX-License-Identifier: BSD-3-Clause
// How a node finds out by itself whether to bootstrap, to restore or to join.
// Internal header: it may change in any release.
#pragma once

#include "runtime/recovery/join.hpp"

namespace quorate {

/// Like `join`, with the other nodes of the config file in place of `setup.member`. An empty node first waits until one of
/// them has a cluster, or all have said that they are empty. In the second case a voter returns, to bootstrap. If
/// `restore` is set, the voter with the lowest name calls that instead, and all others wait to join it.
/// Invariant: no cluster is begun while a configured node has one or is silent.
/// Errors: those of `join` and of `restore`.
[[nodiscard]] status discover_cluster(const node_storage& storage, join_setup setup,
                                      const std::function<status()>& restore, node_logger& log);

}  // namespace quorate
