// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a client protocol administers a node and its cluster.
#pragma once

#include "balancers/contract.hpp"
#include "runtime/ports/gateway/reconfiguration.hpp"
#include "runtime/shards/keyspace_messages.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

class cut_backend;
class shard_backups;
struct program_request;

/// A change of a node's log level.
struct log_request {
  std::string level;
  std::string area = {};    ///< the first word of a line; empty: all
  std::uint32_t for_s = 0;  ///< 0: until it is changed again
};

/// How far a node has got with removing erased data from its files.
struct purge_progress {
  std::string obstacle;                ///< what it waits for, or is doing; empty once it is done
  std::vector<std::string> kept = {};  ///< the copies in its data directory that a purge leaves alone
};

/// Reconfiguration, backup and settings. The caller checks permissions. Thread-safe, and no function blocks.
class admin_backend {
public:
  virtual ~admin_backend() = default;

  /// Calls `done` once, on any thread, unless the node stops first. `done` must not block.
  /// A removal first moves the node's shard replicas away, and is in the state "draining" meanwhile.
  virtual void reconfigure(reconfiguration_request request,
                           std::function<void(reconfiguration_reply)> done) = 0;
  /// Creates, changes or drops a keyspace. Sets `request.id`, and calls `done` as `reconfigure` does.
  virtual void administer(keyspace_admin request, std::function<void(const client_reply&)> done) = 0;
  /// Returns the serialized wire::Hello that a joining node starts from; nothing if no node has this disk.
  [[nodiscard]] virtual std::optional<std::string> welcome(disk_id newcomer) const = 0;
  /// Returns a generator of a snapshot file of the current state (see http_answer::pieces), or null before the
  /// node has a cluster. The caller sets `head.current`; this function sets the other fields.
  [[nodiscard]] virtual std::function<bool(std::string&)> backup(wire::SnapshotHead& head) const = 0;
  /// The same as an etcd database. The generator yields an empty piece while the next one is not ready, and throws
  /// std::runtime_error if it fails. Null if too many are being written.
  [[nodiscard]] virtual std::function<bool(std::string&)> etcd_backup(wire::SnapshotHead& /*head*/) const {
    return {};
  }
  /// Returns null if the node has no shards. The result lives as long as this object.
  [[nodiscard]] virtual shard_backups* backups() { return nullptr; }
  /// Likewise.
  [[nodiscard]] virtual cut_backend* consistent_cuts() { return nullptr; }

  [[nodiscard]] virtual status set_balancer(balancers::chosen_policy policy) = 0;
  [[nodiscard]] virtual status set_log(const log_request& request) = 0;
  /// Returns the log levels as a JSON object.
  [[nodiscard]] virtual std::string log_levels() const = 0;
  /// Passes the request to this node's replicas, and returns at once.
  virtual void repair_programs(const program_request& /*request*/) {}
  /// Begins the purge with this ID, unless that or a later one has begun. Returns nothing if the node has no files.
  [[nodiscard]] virtual std::optional<purge_progress> purge(std::uint64_t /*id*/) { return std::nullopt; }
};

}  // namespace quorate
