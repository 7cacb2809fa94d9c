// SPDX-License-Identifier: BSD-3-Clause
// What etcd mode does to a node's databases, and to the settings of its roles and its port.
// Internal header: it may change in any release.
#pragma once

#include "etcd/api/options.hpp"
#include "etcd/grpc/grpc_server.hpp"
#include "etcd/mode/bootstrap.hpp"
#include "runtime/node/node_setup.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

/// Call `prepare` first.
class etcd_boot {
public:
  explicit etcd_boot(std::shared_ptr<const etcd_mode::settings> settings) : settings_(std::move(settings)) {}

  /// Imports etcd's database if that is due, and adds the first members to `spec`.
  /// Durability: the plan is saved after the imported state, and before the node's first message. So an interrupted
  /// import starts over, and no node bootstraps without the data that it was to import.
  [[nodiscard]] status prepare(const node_storage& storage, cluster_spec& spec, const node_hooks& hooks);

  [[nodiscard]] const etcd_mode::settings& settings() const { return *settings_; }
  [[nodiscard]] const etcd_mode::Bootstrap& plan() const { return plan_; }
  [[nodiscard]] bool has_imported() const { return !plan_.snapshot().empty(); }
  /// See transport_setup::join.
  [[nodiscard]] std::string join_request() const;
  void configure(node_setup& node) const;
  void configure(etcd::options& gateway, grpc_options& port) const;

private:
  [[nodiscard]] status plan_and_import(const node_storage& storage, const cluster_spec& spec,
                                       const node_hooks& hooks);
  /// See node_setup::on_founded.
  [[nodiscard]] bool on_founded(const founded& cluster) const;
  [[nodiscard]] std::string published_flags() const;

  std::shared_ptr<const etcd_mode::settings> settings_;
  etcd_mode::Bootstrap plan_;
  const data_directory* disk_ = nullptr;
  bool is_blank_ = false;
};

}  // namespace quorate
