// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_boot.hpp"

#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/node/setup/registered_names.hpp"
#include "runtime/recovery/founded_spec.hpp"
#include "runtime/recovery/migration/migrate.hpp"
#include "runtime/recovery/offline.hpp"
#include "runtime/server/address_checks.hpp"
#include "runtime/server/node_modules.hpp"
#include "runtime/server/starting_ports.hpp"
#include "runtime/server/stopped_groups.hpp"
#include "runtime/shards/shard_limits.hpp"
#include "runtime/storage/replaced_data.hpp"
#include "runtime/storage/shard_directory.hpp"
#include "runtime/storage/table_format.hpp"
#include "runtime/storage/volume_check.hpp"

#include <sys/stat.h>

namespace quorate {

namespace {

status count_files(booted_node& node, std::uint64_t files_max, const node_modules& modules) {
  const auto segment_bytes = journal_sizes(node.spec).segment_bytes;
  return take_value(file_budget::of(files_max, node.spec, segment_bytes, !modules.ports.empty()), node.files);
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

status lock_directory(booted_node& node, const std::string& path, const start_mode& mode, node_logger& log) {
  // The other program's rules decide which paths are created.
  if (auto failed = mode.describe().shares_directory ? check_mounts(path) : check_volume(path))
    return failed;
  if (auto failed =
          take_value(data_directory::open(path, node.spec.name, node.self.name, system_calls::real(),
                                          migration::oldest_format, mode.describe().shares_directory),
                     node.storage.disk))
    return failed;
  for (const auto& note : node.storage.disk->notes())
    log.write(severity::warning, "node", note);
  return std::nullopt;
}

status bind_ports(booted_node& node, const node_modules& modules, node_logger& log) {
  auto addresses = node.self;
  check_advertised_hosts(node.spec, node.self, node.tls.get(), log);
  if (auto failed = modules.mode->bind_ports(node, addresses, log))
    return failed;
  for (const auto& port : modules.ports)
    if (auto failed = port->bind(node, addresses))
      return failed;
  return std::nullopt;
}

status open_databases(booted_node& node, bool verify, const start_mode& mode, const node_hooks& hooks) {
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
  const auto self =
      mode.describe().knows_node_id ? node.self.id : node_id{static_cast<std::uint32_t>(disk.disk().value)};
  options.sizes.memory = staggered(options.sizes.memory, self);
  if (auto failed = open_storage(node.storage, node.spec, options, *hooks.log))
    return failed;
  return disk.fresh() ? disk.mark_initialized() : std::nullopt;
}

/// Replaces the settings of the config file with those that were fixed at bootstrap.
status apply_bootstrap_settings(booted_node& node, const known_names& known, start_mode& mode) {
  founded_spec founded;
  if (auto failed =
          take_value(spec_as_founded(node.spec, node.self.name, *node.storage.journal, known), founded)) {
    failed->message = node.storage.disk->path().string() + ": " + failed->message;
    return failed;
  }
  if (auto failed = mode.accept_bootstrap(node, founded))
    return failed;
  node.spec = std::move(founded.spec);
  node.members_at_join = std::move(founded.told);
  node.self = *node.spec.find(node.self.name);
  if (founded.self != node_id{})
    node.self.id = founded.self;
  return std::nullopt;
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

void log_open_directory(const running_node_setup& setup, node_logger& log) {
  // A directory that another program or an earlier release has created may be open to others.
  struct stat about = {};
  if (::stat(setup.data_dir.c_str(), &about) == 0 && (about.st_mode & (S_IRWXG | S_IRWXO)) != 0)
    log.write(severity::warning, "node",
              "the data directory " + setup.data_dir +
                  " is accessible to other users of this machine; restrict it with chmod -R go=");
}

status open_and_decide(booted_node& node, const running_node_setup& setup, const known_names& known,
                       const node_hooks& hooks, const node_modules& modules,
                       std::optional<starting_ports>& ports) {
  auto& mode = *modules.mode;
  auto& log = *hooks.log;
  const auto* self = setup.spec.find(setup.node);
  if (self == nullptr)
    return failure{errc::bad_config, "the spec has no node named " + quorate::quoted(setup.node)};
  node.spec = setup.spec;
  node.self = *self;
  for (const auto& port : modules.ports)
    if (auto failed = port->check(node))
      return failed;

  auto failed = count_files(node, setup.files_max, modules);
  if (!failed)
    failed = mode.load_certificates(node);
  if (!failed)
    failed = lock_directory(node, setup.data_dir, mode, log);
  if (!failed) {
    share_files_with_shards(node, log);
    failed = bind_ports(node, modules, log);
  }
  if (failed)
    return failed;
  ports.emplace(node, modules.ports, !node.storage.disk->fresh() && may_run_own_history(setup));
  failed = open_databases(node, setup.verify_state, mode, hooks);
  return failed ? failed
                : mode.prepare_directory(node, {setup, known, hooks, *ports, modules.other_format.get()});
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

status boot_node(booted_node& node, const running_node_setup& setup, const node_hooks& hooks,
                 const node_modules& modules) {
  auto& log = *hooks.log;
  auto known = registered_names();
  if (setup.machine)
    known.machines = {setup.spec.machine};
  std::optional<starting_ports> ports;
  auto failed = open_and_decide(node, setup, known, hooks, modules, ports);
  if (!failed && node.start.what != start_decision::action::run) {
    auto again = setup;
    again.force_at_index.reset();
    again.restore.clear();
    ports.reset();
    failed = change_directory(node, setup, log);
    if (!failed)
      failed = open_and_decide(node, again, known, hooks, modules, ports);
    ENSURE(failed || node.start.what == start_decision::action::run,
           "a new disk or history is to be changed again");
  }
  if (!failed)
    failed = apply_bootstrap_settings(node, known, *modules.mode);
  if (!failed)
    failed = check_epoch_supported(node.storage);
  // A fenced node starts no replica, and its local backups and access rules must not lack the end of its log.
  if (!failed && has_fence(node.storage))
    failed = replay_without_roles(node, setup, known);
  if (failed)
    return failed;
  log.write(severity::info, "node",
            "boot " + std::to_string(node.storage.disk->boot().value) + " on " + setup.data_dir);
  log_open_directory(setup, log);
  modules.mode->log_exposure(setup, log);
  return std::nullopt;
}

}  // namespace quorate
