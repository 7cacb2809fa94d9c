// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/file_budget.hpp"

#include "runtime/messages/client_traffic.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <sys/resource.h>

#include <algorithm>

namespace quorate {

namespace {

/// RocksDB keeps up to max_open_files (rocks_database.cpp) open, and some beside them.
constexpr std::uint64_t state_tables_min = 128;
constexpr std::uint64_t state_files = state_tables_min + 24;
/// Enough for 256 GiB of tables.
constexpr std::uint64_t state_tables_max = 8'192;
/// Files of the journal beside those of the log that is kept: spares, the newest ones, and what is still wanted of old
/// ones.
constexpr std::uint64_t journal_files_beside = 8;
constexpr std::uint64_t own_files = 48;
constexpr std::uint64_t turned_away_max = 64;
/// A node that serves fewer clients than that is of no use.
constexpr std::uint64_t connections_min = 8;

/// What the port for other nodes lets in (transport.cpp), and one that is dialled to each.
std::uint64_t node_files(std::uint64_t others) {
  return 16 + 5 * others + 2 * limits::clients_max;
}

}  // namespace

std::variant<file_budget, failure> file_budget::of(std::uint64_t granted, const cluster_spec& spec,
                                                   std::uint64_t segment_bytes, bool serves_etcd) {
  file_budget out;
  out.granted = granted;
  // The log may stand in files that are half empty.
  out.storage = state_files + journal_files_beside + 2 * (spec.limits.log_bytes / segment_bytes + 1);
  out.nodes = node_files(spec.nodes.size() - 1);
  out.own = own_files;
  out.turned_away = std::min(turned_away_max, granted / 32);
  const auto set_aside = out.storage + out.nodes + out.own + out.turned_away;
  const std::uint64_t ports = serves_etcd ? 2 : 1;
  const auto needed = set_aside + ports * connections_min;
  if (granted < needed)
    return failure{errc::io_failed, "only " + std::to_string(granted) +
                                        " open files are allowed (ulimit -n), but this node needs at least " +
                                        std::to_string(needed) + "; raise the limit"};
  out.connections = std::min(spec.limits.connections, (granted - set_aside) / ports);
  out.etcd_connections = serves_etcd ? out.connections : 0;
  out.shards = granted - set_aside - ports * out.connections;
  return out;
}

void file_budget::make_room_for_shards(std::uint64_t stores) {
  const std::uint64_t ports = etcd_connections > 0 ? 2 : 1;
  const auto both = shards + ports * connections;
  const auto wanted = std::max(std::min(limits::replicas_of_node_max * limits::files_per_replica, both / 2),
                               std::min(stores * limits::files_per_replica, both - both / 8));
  connections = std::min(connections, std::max((both - wanted) / ports, connections_min));
  etcd_connections = std::min(etcd_connections, connections);
  shards = both - ports * connections;
}

int file_budget::give_spare_to_state() {
  const auto spare = shards - std::min(shards, limits::replicas_of_node_max * limits::files_per_replica);
  const auto moved = std::min(spare / 2, state_tables_max - state_tables_min);
  shards -= moved;
  storage += moved;
  return static_cast<int>(state_tables_min + moved);
}

std::uint32_t file_budget::replicas_max() const {
  return static_cast<std::uint32_t>(
      std::min(shards / limits::files_per_replica, limits::replicas_of_node_max));
}

std::uint64_t raise_file_limit() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0)
    return 0;
  if (files.rlim_cur < files.rlim_max) {
    auto wanted = files;
    wanted.rlim_cur = files.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &wanted) == 0)
      files = wanted;
  }
  return files.rlim_cur;
}

}  // namespace quorate
