// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_boot.hpp"

#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/migration/migrate.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/founded_spec.hpp"
#include "runtime/recovery/join.hpp"
#include "runtime/recovery/node_return.hpp"
#include "runtime/recovery/offline.hpp"
#include "runtime/server/address_checks.hpp"
#include "runtime/server/etcd_boot.hpp"
#include "runtime/server/etcd_ports.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/server/node_restore.hpp"
#include "runtime/server/node_tls.hpp"
#include "runtime/server/starting_ports.hpp"
#include "runtime/server/stopped_groups.hpp"
#include "runtime/setup/node_of_spec.hpp"
#include "runtime/setup/registered_names.hpp"
#include "runtime/shards/shard_limits.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/storage/replaced_data.hpp"
#include "runtime/storage/shard_directory.hpp"
#include "runtime/storage/table_format.hpp"

#include <sys/stat.h>

namespace quorate {

namespace {

status load_certificates(booted_node& node) {
  if (node.etcd)
    return load_etcd_certificates(node, node.etcd->settings());
  auto failed = take_value(tls_context_of(node.spec, node.self.name), node.tls);
  node.peer_tls = node.tls;
  node.client_tls = node.spec.tls.clients ? node.tls : nullptr;
  return failed;
}

status count_files(booted_node& node, std::uint64_t files_max) {
  const auto& spec = node.spec;
  return take_value(file_budget::of(files_max, spec, journal_sizes(spec).segment_bytes, node.serves_etcd),
                    node.files);
}

void share_files_with_shards(booted_node& node, node_logger& log) {
  auto& files = node.files;
  const auto cause = ": only " + std::to_string(files.granted) + " open files are allowed (ulimit -n)";
  const auto stores = shard_directory{node.storage.disk->shards_path()}.count();
  if (stores > 0 || node.self.shards.value_or(!node.self.standby)) {
    files.make_room_for_shards(stores);
    if (files.replicas_max() < limits::replicas_of_node_max)
      log.write(severity::warning, "node",
                "taking at most " + std::to_string(files.replicas_max()) + " shard replicas instead of " +
                    std::to_string(limits::replicas_of_node_max) + cause);
  }
  if (const auto wanted = node.spec.limits.connections; files.connections < wanted)
    log.write(severity::warning, "node",
              "accepting at most " + std::to_string(files.connections) + " client connections instead of " +
                  std::to_string(wanted) + " (cluster.limits.connections)" + cause);
}

status lock_directory(booted_node& node, const std::string& path, node_logger& log) {
  if (auto failed =
          take_value(data_directory::open(path, node.spec.name, node.self.name, system_calls::real(),
                                          migration::oldest_format, node.etcd != nullptr),
                     node.storage.disk))
    return failed;
  for (const auto& note : node.storage.disk->notes())
    log.write(severity::warning, "node", note);
  return std::nullopt;
}

status bind_ports(booted_node& node, node_logger& log) {
  const auto self = node.etcd ? node.self : with_reachable_binds(node.spec, node.self, log);
  check_advertised_hosts(node.spec, node.self, node.tls.get(), log);
  if (node.etcd)
    return bind_etcd_ports(node, node.etcd->settings());
  auto failed =
      take_value(listening_socket::open(self.listen_host, self.listen_port, "other nodes"), node.peer_port);
  if (!failed)
    failed = take_value(listening_socket::open(self.http_host, self.http_port, "clients"), node.http_port);
  if (failed || !node.serves_etcd)
    return failed;
  node.etcd_addresses = endpoint(node.self.etcd_host, node.self.etcd_port);
  return take_value(listening_socket::open(self.etcd_host, self.etcd_port, "etcd clients"), node.etcd_port);
}

status open_databases(booted_node& node, bool verify, const node_hooks& hooks) {
  auto& disk = *node.storage.disk;
  if (auto failed = check_table_formats(disk))
    return failed;
  if (auto failed = migration::migrate(disk, journal_sizes(node.spec)))
    return failed;
  if (auto failed = disk.begin())
    return failed;
  storage_options options;
  options.verify_files = verify;
  options.on_damage = hooks.damaged;
  options.on_repair = hooks.repairing;
  options.sizes.open_files = node.files.give_spare_to_state();
  options.shard_files = node.files.shards;
  options.limits_shard_stores = true;
  // In etcd mode, the members are not known yet.
  const auto self = node.etcd ? node_id{static_cast<std::uint32_t>(disk.disk().value)} : node.self.id;
  options.sizes.memory = staggered(options.sizes.memory, self);
  if (auto failed = open_storage(node.storage, node.spec, options, *hooks.log))
    return failed;
  return disk.fresh() ? disk.mark_initialized() : std::nullopt;
}

status replay_without_roles(const booted_node& node, const running_node_setup& setup,
                            const known_names& known) {
  founded_spec founded;
  if (auto failed =
          take_value(spec_as_founded(node.spec, node.self.name, *node.storage.journal, known), founded))
    return failed;
  auto self = *founded.spec.find(node.self.name);
  if (founded.self != node_id{})
    self.id = founded.self;
  const auto& disk = *node.storage.disk;
  replay_cluster_log(node.storage, node_of_spec(founded.spec, self, disk.disk(), disk.boot(), setup.machine));
  return std::nullopt;
}

start_flags start_flags_of(const booted_node& node, const running_node_setup& setup) {
  using mode = start_flags::restore_mode;
  const auto& spec = node.spec;
  const auto precedes = [&](const node_spec& other) { return other.votes && other.name < node.self.name; };
  return {.automatic =
              spec.replace_empty || !spec.node_pattern.empty() || !setup.restore_if_all_empty.empty(),
          .replace_empty = spec.replace_empty,
          .votes = node.self.votes,
          .is_first_voter = node.self.votes && std::ranges::none_of(spec.nodes, precedes),
          .restore = !setup.restore.empty()                ? mode::now
                     : !setup.restore_if_all_empty.empty() ? mode::if_all_empty
                                                           : mode::none,
          .join = setup.join,
          .force_once = setup.force_once,
          .forces_here = setup.force_at_index.has_value(),
          .is_unattended = setup.has_restarted};
}

/// A node with a single address in --join is about to follow another, so a recovery must not wait for it.
bool may_run_own_history(const running_node_setup& setup) {
  return setup.join.empty() || setup.join.find(',') != std::string::npos;
}

bool has_fence(const node_storage& storage) {
  return !founding::fence_in(*storage.journal->view(lasting_role(founding::kind))).empty();
}

status join_or_restore(booted_node& node, const running_node_setup& setup, const known_names& known,
                       const node_hooks& hooks, starting_ports& ports) {
  auto& log = *hooks.log;
  if (auto failed = finish_return(node.storage))
    return failed;
  const auto saved = node.storage.bootstrap();
  const auto founded = saved && saved->phase() == wire::Hello::FOUNDED;
  const restore_step restore = [&](const auto& progress, const auto& before_commit) {
    return restore_from(setup.restore.empty() ? setup.restore_if_all_empty : setup.restore, node, setup,
                        known, hooks, progress, before_commit);
  };
  // It fails, with the remedy for a directory that is not empty.
  if (!setup.restore.empty() && (!saved || saved->phase() != wire::Hello::BLANK) &&
      !(setup.restore_if_empty && founded))
    return restore(nullptr, nullptr);
  join_setup joining{setup.join,
                     node.spec,
                     node.self,
                     node.tls,
                     node.http_port,
                     static_facts(node.spec, node.self, *node.storage.disk),
                     [&](duration time) { return hooks.wait && hooks.wait(time); },
                     [&] { return replay_without_roles(node, setup, known); },
                     [&](member_to_ask later) { node.join_undecided = std::move(later); }};
  joining.facts.empty = !founded;
  joining.before_waiting = [&ports] { ports.wait_for_peers(); };
  joining.on_pause = hooks.awaits_peers;
  ports.set_loading(founded && may_run_own_history(setup) && !has_fence(node.storage));
  auto settled = settle_start(node.storage, joining, start_flags_of(node, setup), restore, log);
  ports.resume();
  return take_value(std::move(settled), node.start);
}

/// Replaces the settings of the config file with those that were fixed at bootstrap.
status apply_bootstrap_settings(booted_node& node, const known_names& known) {
  founded_spec founded;
  if (auto failed =
          take_value(spec_as_founded(node.spec, node.self.name, *node.storage.journal, known), founded)) {
    failed->message = node.storage.disk->path().string() + ": " + failed->message;
    return failed;
  }
  if (!node.etcd)
    node.config_warning = std::move(founded.warning_in);
  node.spec = std::move(founded.spec);
  node.members_at_join = std::move(founded.told);
  node.self = *node.spec.find(node.self.name);
  if (founded.self != node_id{})
    node.self.id = founded.self;
  return node.etcd && node.etcd->has_imported() ? status{} : check_restore_finished(node.storage);
}

status check_epoch_supported(const node_storage& storage) {
  const auto record = storage.epoch();
  if (record && find_protocol(record->protocol()) == nullptr)
    return failure{errc::bad_config, "the cluster now runs " + quorate::quoted(record->protocol()) +
                                         ", which this program does not support; upgrade this program"};
  if (record && record->level() > level_newest)
    return failure{errc::bad_config, level_unsupported(record->level(), level_newest)};
  return std::nullopt;
}

void log_exposure(const running_node_setup& setup, node_logger& log) {
  const auto& spec = setup.spec;
  // A directory that another program or an earlier release has created may be open to others.
  struct stat about = {};
  if (::stat(setup.data_dir.c_str(), &about) == 0 && (about.st_mode & (S_IRWXG | S_IRWXO)) != 0)
    log.write(severity::warning, "node",
              "the data directory " + setup.data_dir +
                  " is accessible to other users of this machine; restrict it with chmod -R go=");
  if (setup.etcd)
    return;
  if (spec.insecure)
    log.write(
        severity::warning, "node",
        "may listen beyond loopback without encryption (cluster.insecure): anyone who can reach these ports "
        "can read and write all data");
  else if (is_restricted(spec, *spec.find(setup.node)))
    log.write(
        severity::warning, "node",
        "UNENCRYPTED AND UNAUTHENTICATED: this node listens beyond loopback without TLS. Any host that "
        "reaches it can read and append to the log, or impersonate a peer. Remote clients get 403 for all "
        "other features until you configure cluster.tls or set cluster.insecure = true");
  else if (spec.tls.ca.empty())
    log.write(severity::info, "node",
              "listening on loopback only, without encryption (quorate cert init creates certificates)");
}

status open_and_decide(booted_node& node, const running_node_setup& setup, const known_names& known,
                       const node_hooks& hooks, std::optional<starting_ports>& ports) {
  auto& log = *hooks.log;
  const auto* self = setup.spec.find(setup.node);
  if (self == nullptr)
    return failure{errc::bad_config, "the spec has no node named " + quorate::quoted(setup.node)};
  node.spec = setup.spec;
  node.self = *self;
  node.etcd = setup.etcd ? std::make_shared<etcd_boot>(setup.etcd) : nullptr;
  node.serves_etcd = node.etcd || self->etcd_port != 0;

  auto failed = check_etcd_encryption(node.spec, node.self);
  if (!failed)
    failed = count_files(node, setup.files_max);
  if (!failed)
    failed = load_certificates(node);
  if (!failed)
    failed = lock_directory(node, setup.data_dir, log);
  if (!failed) {
    share_files_with_shards(node, log);
    failed = bind_ports(node, log);
  }
  if (failed)
    return failed;
  ports.emplace(node, !node.storage.disk->fresh() && may_run_own_history(setup));
  failed = open_databases(node, setup.verify_state, hooks);
  if (failed)
    return failed;
  // In etcd mode, etcd's flags decide, and the nodes need no HTTP ports.
  return node.etcd ? node.etcd->prepare(node.storage, node.spec, hooks)
                   : join_or_restore(node, setup, known, hooks, *ports);
}

/// Closes the node, and carries out its decision to force a recovery or to set its data aside.
status change_directory(booted_node& node, const running_node_setup& setup, node_logger& log) {
  const auto forces = node.start.what == start_decision::action::force;
  if (auto failed =
          forces ? status{} : begin_setting_aside(durable_files{system_calls::real()}, setup.data_dir))
    return failed;
  // The destructor closes the databases before it releases the lock; an assignment would not.
  static_cast<void>(std::exchange(node, {}));
  log.write(severity::warning, "node",
            forces ? "--force-new-epoch-once: the cluster continues from this data directory alone; writes "
                     "beyond index " +
                         std::to_string(setup.force_at_index.value_or(0)) + " are lost"
                   : "moving the data to a folder " + setup.data_dir +
                         "/replaced-N, and joining as an empty node");
  return forces ? force_epoch_once(setup.data_dir, setup.spec.name, setup.force_once) : status{};
}

}  // namespace

status boot_node(booted_node& node, const running_node_setup& setup, const node_hooks& hooks) {
  auto& log = *hooks.log;
  auto known = registered_names();
  if (setup.machine)
    known.machines = {setup.spec.machine};
  std::optional<starting_ports> ports;
  auto failed = open_and_decide(node, setup, known, hooks, ports);
  if (!failed && node.start.what != start_decision::action::run) {
    auto again = setup;
    again.force_at_index.reset();
    again.restore.clear();
    ports.reset();
    failed = change_directory(node, setup, log);
    if (!failed)
      failed = open_and_decide(node, again, known, hooks, ports);
    ENSURE(failed || node.start.what == start_decision::action::run,
           "a new disk or history is to be changed again");
  }
  if (!failed)
    failed = apply_bootstrap_settings(node, known);
  if (!failed)
    failed = check_epoch_supported(node.storage);
  // A fenced node starts no replica, and its local backups and access rules must not lack the end of its log.
  if (!failed && has_fence(node.storage))
    failed = replay_without_roles(node, setup, known);
  if (failed)
    return failed;
  log.write(severity::info, "node",
            "boot " + std::to_string(node.storage.disk->boot().value) + " on " + setup.data_dir);
  log_exposure(setup, log);
  return std::nullopt;
}

}  // namespace quorate
