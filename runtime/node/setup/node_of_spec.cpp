// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/setup/node_of_spec.hpp"

#include "actors/ensure.hpp"
#include "actors/plugin_table.hpp"
#include "actors/program_features.hpp"
#include "actors/wording.hpp"
#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/shards/shard_limits.hpp"
#include "sync/registry.hpp"

#include <stdexcept>
#include <utility>

namespace quorate {

namespace {

template <class Row>
const Row* required_plugin(std::span<const Row> rows, const std::string& name, const std::string& kind) {
  if (const auto* found = find_row(rows, name))
    return found;
  throw std::invalid_argument{"the " + kind + " " + quorate::quoted(name) +
                              " is not known; register it with add_" + kind + ", or use one of " +
                              listed(names_of(rows))};
}

void require_options(const status& wrong) {
  if (wrong)
    throw std::invalid_argument{wrong->message};
}

/// `cluster_machine` makes group 0's state machine.
shard_settings shards_of_spec(const cluster_spec& spec, const node_spec& self,
                              const machine_factory& cluster_machine) {
  shard_settings settings;
  // "services +64 NAME" is another name for "services", see founded_machine.
  const auto plain = [](std::string_view name) { return std::string{name.substr(0, name.find(" +"))}; };
  for (const auto& row : machines())
    settings.machines.try_emplace(plain(row.name), row.make);
  settings.machines.insert_or_assign(plain(spec.machine), cluster_machine);
  // Its shards would enable the features of group 0's machine, which they lack.
  if (plain(spec.machine) != actor_keyspace_machine && program_features::of(*cluster_machine()) != nullptr)
    settings.machines.erase(std::string{actor_keyspace_machine});
  settings.zone = self.zone.empty() ? self.host : self.zone;
  settings.holds_shards = self.shards.value_or(!self.standby);
  settings.move_bytes = spec.limits.move_bytes;
  settings.removal_delay = spec.observe.shutdown_delay;
  settings.rules_valid_for = spec.timeouts.rules;
  settings.split_after = spec.timeouts.split_after;
  settings.split_interval = spec.timeouts.split_interval;
  for (const auto& wanted : spec.keyspaces)
    settings.keyspaces.push_back(keyspace_of_spec(wanted));
  return settings;
}

}  // namespace

shards::Keyspace keyspace_of_spec(const keyspace_spec& wanted) {
  shards::Keyspace keyspace;
  keyspace.set_name(wanted.name);
  keyspace.set_shards(wanted.auto_shards ? 0 : wanted.shards);
  keyspace.set_auto_shards(wanted.auto_shards);
  keyspace.set_replicas(wanted.replicas);
  keyspace.set_machine(wanted.machine);
  keyspace.set_protocol(wanted.protocol);
  return keyspace;
}

node_setup node_of_spec(const cluster_spec& spec, const node_spec& self, disk_id disk, boot_id boot,
                        machine_factory own_machine, const protocol* own_protocol) {
  node_setup n;
  n.cluster = spec.name;
  for (const auto& s : spec.nodes)
    if (!s.host.empty())
      n.addresses[s.name] = address_of(s);
  for (const auto& s : spec.nodes)
    if (!s.founded_without)
      n.nodes.push_back({s.id, s.name, disk_id{0}});
    else if (s.name != self.name)
      n.unfounded.push_back({s.id, s.name, disk_id{0}});
  n.self = self.id;
  n.name = self.name;
  n.http = client_address_of(self);
  n.etcd = etcd_address_of(self);
  n.protocols = names_of(all_protocols());
  n.purpose = purpose_of(self);
  n.disk = disk;
  n.boot = boot;
  n.ordering =
      own_protocol != nullptr ? own_protocol : required_plugin(all_protocols(), spec.protocol, "protocol");
  n.find_protocol = [own_protocol, pin = plugin_tables_pin()](std::string_view name) {
    return own_protocol != nullptr && own_protocol->name == name ? own_protocol : find_protocol(name);
  };
  n.options = spec.protocol_options;
  n.catching_up = required_plugin(sync::all_strategies(), spec.sync, "strategy");
  n.sync_options = spec.sync_options;
  require_options(n.catching_up->check_options(n.sync_options));
  require_options(
      required_plugin(all_balancers(), spec.balancer, "balancer")->check_options(spec.balancer_options));
  n.balancing = std::get<balancers::chosen_policy>(choose_balancer(spec.balancer, spec.balancer_options));
  n.machine = spec.machine;
  n.users = spec.users;
  n.make_machine = std::move(own_machine);
  if (!n.make_machine) {
    const auto* machine = find_machine(spec.machine);
    ENSURE(machine, "there is no state machine \"" + spec.machine + "\"");
    n.make_machine = machine->make;
  }
  n.timings.heartbeat_every = spec.timeouts.heartbeat;
  n.timings.suspect_after = spec.timeouts.suspect;
  n.timings.replace_after = spec.timeouts.replace_after;
  n.timings.replace_empty_after = spec.replace_empty ? spec.timeouts.replace_empty : duration{0};
  n.clients.requests_max = spec.limits.requests_in_flight;
  n.log.entries_max = spec.limits.log_entries;
  n.log.bytes_max = spec.limits.log_bytes;
  n.memory.set("replica.snapshot_holds_log_ms", 30'000);
  n.shards = shards_of_spec(spec, self, n.make_machine);
  return n;
}

}  // namespace quorate
