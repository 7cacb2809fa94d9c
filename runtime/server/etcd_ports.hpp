// SPDX-License-Identifier: BSD-3-Clause
// The sockets and certificates that etcd's flags ask for.
// Internal header: it may change in any release.
#pragma once

#include "runtime/etcd_mode/settings.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

/// Also creates those of --auto-tls and --peer-auto-tls.
[[nodiscard]] status load_etcd_certificates(booted_node& node, const etcd_mode::settings& wanted);
[[nodiscard]] status bind_etcd_ports(booted_node& node, const etcd_mode::settings& wanted);

}  // namespace quorate
