// SPDX-License-Identifier: BSD-3-Clause
// What a node's etcd port has done since the start, for its metrics.
#pragma once

#include "actors/errors.hpp"
#include "actors/time_counts.hpp"

#include <map>
#include <string>

namespace quorate {

struct etcd_traffic {
  struct method {
    std::map<std::string, std::uint64_t> codes;  ///< ended calls by gRPC status, such as "NotFound"
    time_counts took;                            ///< empty for streams
    std::string type = {};                       ///< "unary", "server_stream" or "bidi_stream"
    std::uint64_t open_streams = 0;
  };
  std::map<std::string, method> methods;   ///< by name, such as "etcdserverpb.KV/Put"
  std::map<errc, std::uint64_t> commands;  ///< writes by outcome
  time_counts writes;                      ///< how long the node took for them
  std::uint64_t refused = 0;               ///< calls that failed because of the node or a limit
  time_counts gaps;                        ///< see write_gaps
  duration open_gap{};
  duration recent_gap{};
  duration longest_gap{};  ///< since the last sample

  std::uint64_t connections = 0;  ///< open now
  std::uint64_t calls = 0;        ///< open now
  std::uint64_t watchers = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;

  /// The cluster as the etcd API presents it.
  struct presented {
    std::string version;
    std::string cluster_version;
    std::uint64_t member_id = 0;
    std::uint64_t leader_id = 0;  ///< 0 without a majority
    std::uint64_t leader_changes = 0;
    bool is_learner = false;
    struct peer {
      std::uint64_t member_id = 0;
      std::uint64_t missed_checks = 0;  ///< how often it was found unreachable
    };
    std::map<node_id, peer> peers;
  };
  presented cluster = {};
  std::uint64_t txn_puts = 0;
  std::uint64_t txn_deletes = 0;
};

}  // namespace quorate
