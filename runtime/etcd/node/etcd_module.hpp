// SPDX-License-Identifier: BSD-3-Clause
// The etcd module's entry point.
#pragma once

#include "runtime/server/node_modules.hpp"

namespace quorate::etcd {

class gateway;

/// A `module_factory`. It chooses etcd mode if `setup.etcd` is set, and the etcd port in that mode or if the node's spec
/// has one. Every node gets the format of etcd's backups.
[[nodiscard]] node_modules modules_of(const running_node_setup& setup);

[[nodiscard]] std::unique_ptr<client_port> make_client_port();
[[nodiscard]] std::shared_ptr<const backup_format> make_backup_format();
/// `port` must outlive the result.
[[nodiscard]] port_figures figures_of(const gateway& port);
/// The figures under the names that etcd's alerts use, to follow `metrics_page`. \pre `facts.etcd` is set
[[nodiscard]] std::string etcd_metrics_page(const metric_facts& facts);

}  // namespace quorate::etcd
