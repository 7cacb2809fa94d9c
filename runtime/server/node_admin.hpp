// SPDX-License-Identifier: BSD-3-Clause
// A node's administrative operations.
#pragma once

#include "runtime/node/shell/node_host.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/recovery/history_watch.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/server/node_cuts.hpp"
#include "runtime/server/node_purge.hpp"
#include "runtime/server/node_shard_backups.hpp"
#include "runtime/server/timed_reader.hpp"

#include <map>
#include <mutex>

namespace quorate {

class backup_format;

class node_admin final : public admin_backend {
public:
  /// The edge ID in the tokens of reconfigurations and of changes to keyspaces.
  static constexpr edge_id edge{252};
  static_assert(edge != router_edge && edge != planner_edge);

  /// The references must outlive the object.
  struct parts {
    node_host& host;
    const node_storage& storage;
    const history_watch& history;
    const cluster_spec& spec;
    node_logger& log;
    std::function<std::uint64_t()> calendar_ms = wall_clock_ms;  ///< dates backups and restores
    node_shard_backups::machine_list shard_machines = {};
  };

  /// `other_format` serves `etcd_backup`, and may be null.
  node_admin(parts given, std::shared_ptr<const backup_format> other_format);
  /// The same with the format of the etcd module; defined in runtime/standard_node.cpp.
  explicit node_admin(parts given);

  void reconfigure(reconfiguration_request request, std::function<void(reconfiguration_reply)> done) override;
  void administer(keyspace_admin request, std::function<void(const client_reply&)> done) override;
  [[nodiscard]] std::optional<std::string> welcome(disk_id newcomer) const override;
  [[nodiscard]] std::function<bool(std::string&)> backup(wire::SnapshotHead& head) const override;
  [[nodiscard]] std::function<bool(std::string&)> etcd_backup(wire::SnapshotHead& head) const override;
  [[nodiscard]] shard_backups* backups() override { return &backups_; }
  [[nodiscard]] cut_backend* consistent_cuts() override { return &cuts_; }
  [[nodiscard]] status set_balancer(balancers::chosen_policy policy) override;
  [[nodiscard]] status set_log(const log_request& request) override;
  [[nodiscard]] std::string log_levels() const override { return parts_.log.levels_text(); }
  void repair_programs(const program_request& request) override { parts_.host.repair_programs(request); }
  [[nodiscard]] std::optional<purge_progress> purge(std::uint64_t id) override { return purge_.progress(id); }

  /// Takes the replies for `edge`.
  void deliver(const std::vector<client_reply>& replies);

private:
  using reply_handler = std::function<void(const client_reply&)>;
  using reconfiguration_handler = std::function<void(reconfiguration_reply)>;

  /// Returns the token whose reply goes to `done`.
  [[nodiscard]] token expect_reply(reply_handler done);
  /// See node_cuts::parts.
  void submit(std::vector<client_request> requests, const reply_handler& done);
  void change(reconfiguration_request request, reconfiguration_handler done);

  parts parts_;
  node_shard_backups backups_;
  node_cuts cuts_;
  node_purge purge_;
  const std::shared_ptr<const backup_format> other_format_;
  std::mutex mutex_;
  std::map<token, reply_handler> pending_;
  std::uint64_t last_number_ = 0;
  /// For reads on the ports' threads. The last member, because they use the others.
  mutable timed_reader disk_{std::chrono::seconds{2}};
};

}  // namespace quorate
