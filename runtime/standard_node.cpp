// SPDX-License-Identifier: BSD-3-Clause
// The overloads of runtime/server that imply the etcd module, which that folder must not depend on.
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/server/node_admin.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/server/supervised_node.hpp"

namespace quorate {

running_node::running_node(running_node_setup setup, node_hooks hooks)
    : running_node(std::move(setup), std::move(hooks), etcd::modules_of) {}

supervised_node::supervised_node(running_node_setup setup, std::shared_ptr<node_logger> log,
                                 duration join_timeout, events on)
    : supervised_node(std::move(setup), std::move(log), join_timeout, std::move(on), etcd::modules_of) {}

status boot_node(booted_node& node, const running_node_setup& setup, const node_hooks& hooks) {
  return boot_node(node, setup, hooks, etcd::modules_of(setup));
}

node_admin::node_admin(parts given) : node_admin(std::move(given), etcd::make_backup_format()) {}

void node_monitor::observe(const observed& parts) {
  observe(parts,
          parts.etcd != nullptr ? std::vector{etcd::figures_of(*parts.etcd)} : std::vector<port_figures>{});
}

}  // namespace quorate
