// SPDX-License-Identifier: BSD-3-Clause
// What one node knows about its groups' programs, and about faults of their handlers.
#pragma once

#include "runtime/messages/health_check.hpp"
#include "runtime/messages/program_messages.hpp"
#include "runtime/observe/shard_board.hpp"

namespace quorate {

/// A rollout waits this long for samples of a new release.
inline constexpr std::chrono::seconds release_sampled_for{3};

struct program_figures {
  struct group {
    std::string keyspace;  ///< empty: group 0
    std::uint32_t shard = 0;
    std::shared_ptr<const wire::Epoch> epoch;
    std::shared_ptr<const program_status> status;
  };

  std::uint64_t program = 0;
  std::vector<group> groups = {};        ///< those with user code
  std::vector<noted_call> queries = {};  ///< that have crashed this node
  std::vector<slow_query> slow_queries = {};
  std::vector<suspect_type> suspects = {};
  bool has_probes = false;
  std::uint64_t restarts = 0;  ///< see program_settings
  std::uint64_t probe_crashes = 0;

  /// Counts the calls that have crashed in the groups, and the suspended queries.
  [[nodiscard]] std::uint64_t suspensions() const;

  /// Nothing if all groups have this node's program. `is_sampling`: it is too early to pass.
  [[nodiscard]] std::optional<health_check> release_check(bool is_sampling) const;

  /// `crashes` may be null.
  [[nodiscard]] static program_figures of(std::uint64_t program, const crash_notes* crashes,
                                          const replica_stats& cluster, const shard_board::contents& shards);
};

/// Returns the JSON object of GET /programs.
[[nodiscard]] std::string program_page(const program_figures& figures, bool with_keys);

}  // namespace quorate
