// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/actor_keyspaces.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::optional<keyspace_fault> fault_of_keyspace(const std::string& name, std::span<const std::string> actors,
                                                std::span<const keyspace_spec> configured,
                                                const shard_map* map, std::size_t nodes) {
  const std::string machine{actor_keyspace_machine};
  const auto subject =
      "the keyspace " + name + " cannot run the actor" + (actors.size() == 1 ? " " : "s ") + listed(actors);
  const auto replicas = nodes < keyspace_defaults::replicas ? std::to_string(nodes) : "";
  const auto create = "quorate keyspace create " + name + " --machine=" + machine +
                      (replicas.empty() ? "" : " --replicas=" + replicas);
  const auto replace = "quorate keyspace drop " + name + ", and then " + create;

  if (const auto* entry = map == nullptr ? nullptr : map->find(name);
      entry != nullptr && !entry->settings.dropping()) {
    if (entry->settings.machine() == machine)
      return std::nullopt;
    return keyspace_fault{name, false, subject + ", because its machine is " + entry->settings.machine(),
                          "Save any data that it holds. Run " + replace + "."};
  }
  // The config file creates no keyspace whose name was used before.
  const auto is_spent = map != nullptr && (map->find(name) != nullptr || map->was_used(name));
  if (const auto wanted = std::ranges::find(configured, name, &keyspace_spec::name);
      wanted != configured.end() && !is_spent) {
    if (wanted->machine == machine)
      return std::nullopt;
    return keyspace_fault{
        name, false, subject + ", because cluster.keyspaces gives it the machine " + wanted->machine,
        "Set machine = \"" + machine + "\" there. If it was created like this, also run " + replace + "."};
  }
  const auto configure = "{ name = \"" + name + "\", machine = \"" + machine + "\"" +
                         (replicas.empty() ? "" : ", replicas = " + replicas) + " } to cluster.keyspaces";
  if (map == nullptr)
    return keyspace_fault{name, true,
                          subject + " until it is created, and the config file does not create it",
                          "Unless it exists, add " + configure + ", or run " + create + "."};
  return keyspace_fault{name, true, subject + ", because it does not exist",
                        "Run " + create + (is_spent ? "." : ", or add " + configure + ".")};
}

}  // namespace

std::vector<keyspace_fault> keyspace_faults(std::span<const replicated_actor> actors,
                                            std::span<const keyspace_spec> configured, const shard_map* map,
                                            std::size_t nodes) {
  std::map<std::string, std::vector<std::string>> by_keyspace;
  for (const auto& actor : actors)
    if (actor.keyspace && !actor.keyspace->empty())
      by_keyspace[*actor.keyspace].push_back(actor.name);
  std::vector<keyspace_fault> faults;
  for (const auto& [keyspace, names] : by_keyspace)
    if (auto fault = fault_of_keyspace(keyspace, names, configured, map, nodes))
      faults.push_back(std::move(*fault));
  return faults;
}

std::vector<keyspace_fault> lasting_keyspace_faults::update(std::vector<keyspace_fault> faults,
                                                            time_point now) {
  std::erase_if(due_, [&](const auto& entry) {
    return std::ranges::find(faults, entry.first, &keyspace_fault::message) == faults.end();
  });
  std::vector<keyspace_fault> lasting;
  for (auto& fault : faults)
    if (auto& due = due_.try_emplace(fault.message, now + grace).first->second; due <= now) {
      due = time_point::max();
      lasting.push_back(std::move(fault));
    }
  return lasting;
}

}  // namespace quorate
