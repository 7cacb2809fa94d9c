// SPDX-License-Identifier: BSD-3-Clause
// Derives the settings of a node's parts from its spec and its disk.
// Internal header: it may change in any release.
#pragma once

#include "runtime/edges/http/http_options.hpp"
#include "runtime/server/node_boot.hpp"
#include "runtime/transport/transport.hpp"

namespace quorate {

inline constexpr edge_id http_edge{0};

/// Without TLS. `lineage` changes with each restore or forced recovery.
[[nodiscard]] http_options http_options_of(const booted_node& node, std::uint64_t lineage);

/// With the configured peers and new links to them, and without TLS and hooks.
[[nodiscard]] transport_setup transport_setup_of(const booted_node& node);

/// What the peers are told of this start, so that they can recognize an old copy of the directory. The nonce is random.
[[nodiscard]] wire::DirectoryPoint starting_point_of(const node_storage& storage);

/// The size of the cluster in the config file, which the peers compare before a scale-down.
[[nodiscard]] wire::NodeStanding configured_standing(const cluster_spec& spec);

}  // namespace quorate
