// SPDX-License-Identifier: BSD-3-Clause
// One node of a local cluster. Not for users of the cluster.
#pragma once

#include "actors/memory/memory_journal.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "runtime/embed/memory_shard_stores.hpp"

#include <caf/actor_clock.hpp>

#include <atomic>

namespace quorate {

/// Its disk outlives the host that runs on it.
struct local_cluster::site : std::enable_shared_from_this<local_cluster::site> {
  node_spec spec;           ///< only its name, ID and settings for shards; it has no addresses
  machine_factory program;  ///< empty: `local_options::make_machine`
  std::shared_ptr<const std::vector<pool_definition>> pools;  ///< null: `local_options::pools`
  std::uint64_t program_id = 0;                               ///< 0: `local_options::program`
  std::shared_ptr<crash_notes::word[]> crash_memory = {};
  bool has_stopped_cleanly = false;
  disk_id disk;
  boot_id boot;
  std::shared_ptr<memory_journal> journal = std::make_shared<memory_journal>();
  std::shared_ptr<memory_store> state = std::make_shared<memory_store>();
  std::shared_ptr<memory_shard_stores> shards = std::make_shared<memory_shard_stores>();
  std::shared_ptr<quorate::links> links;
  bool cut_off = false;
  std::atomic<bool> partitioned = false;  ///< its side of a partition
  std::size_t keep = 0;                   ///< unsynced commits that the last crash leaves

  std::mutex mutex;
  std::shared_ptr<node_host> host;  ///< guarded by mutex; null while the node is down
  std::map<role_address, caf::strong_actor_ptr> roles;
  std::uint64_t tokens = 0;
  std::map<token, answer> waiting;

  [[nodiscard]] bool reaches(const site& other) const {
    return spec.id != other.spec.id && !cut_off && !other.cut_off && partitioned == other.partitioned;
  }
  /// Null while the node is down.
  [[nodiscard]] std::shared_ptr<node_host> running_host();
  /// Calls the functions that wait for these replies.
  void reply(std::vector<client_reply> replies);
  void submit(client_request request, answer done);
  /// Like `submit`, but repeats the request within its timeout while the cluster or the keyspace does not exist yet.
  void submit_once_created(caf::actor_clock& clock, const client_request& request, answer done);
};

}  // namespace quorate
