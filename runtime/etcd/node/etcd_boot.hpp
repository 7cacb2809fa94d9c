// SPDX-License-Identifier: BSD-3-Clause
// What etcd mode does to a node's directory and databases, and to the settings of its roles and its port.
#pragma once

#include "runtime/etcd/api/options.hpp"
#include "runtime/etcd/grpc/grpc_server.hpp"
#include "runtime/etcd/mode/bootstrap.hpp"
#include "runtime/node/node_setup.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

/// The key of etcd_mode::Bootstrap among the bootstrap rows.
inline constexpr std::string_view etcd_plan_key = "i";

/// Reads the saved plan. Fails if the node has begun to bootstrap outside etcd mode, or with other data than etcd's
/// database now has.
[[nodiscard]] status load_etcd_plan(const journal& saved, const etcd_mode::settings& resolved,
                                    etcd_mode::Bootstrap& plan);

/// Migrates a directory of 0.3.0, and may add to the warnings. New files get the directory's owner from here on.
[[nodiscard]] status upgrade_etcd_directory(etcd_mode::settings& resolved);

/// Carries out --force-new-cluster if it is given. \pre the directory has an identity
[[nodiscard]] status force_new_cluster(const etcd_mode::settings& resolved,
                                       std::vector<std::string>& warnings);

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
  std::uint32_t stored_level_ = 0;
};

}  // namespace quorate
