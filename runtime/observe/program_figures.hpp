// SPDX-License-Identifier: BSD-3-Clause
// What one node knows about its groups' programs, and about faults of their handlers.
#pragma once

#include "runtime/messages/program_messages.hpp"
#include "runtime/observe/shard_board.hpp"

namespace quorate {

struct program_figures {
  struct group {
    std::string keyspace;  ///< empty: group 0
    std::uint32_t shard = 0;
    std::shared_ptr<const wire::Epoch> epoch;
    std::shared_ptr<const program_status> status;
  };

  std::uint64_t program = 0;
  std::vector<group> groups = {};        ///< those with user code
  std::vector<noted_call> queries = {};  ///< that are suspended on this node
  std::vector<slow_query> slow_queries = {};

  /// Counts the calls that have crashed in the groups, and the suspended queries.
  [[nodiscard]] std::uint64_t suspensions() const;

  /// `crashes` may be null.
  [[nodiscard]] static program_figures of(std::uint64_t program, const crash_notes* crashes,
                                          const replica_stats& cluster, const shard_board::contents& shards);
};

/// Returns the JSON object of GET /programs.
[[nodiscard]] std::string program_page(const program_figures& figures, bool with_keys);

}  // namespace quorate
