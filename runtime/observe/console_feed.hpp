// SPDX-License-Identifier: BSD-3-Clause
// Selects what the web console shows of a node's events and figures.
#pragma once

#include "runtime/messages/audit_entry.hpp"
#include "runtime/messages/health_check.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/observe/console_board.hpp"
#include "runtime/observe/measures.hpp"

namespace quorate {

/// Milliseconds since 1970.
[[nodiscard]] std::int64_t console_time();

/// Adds a role's event to the timeline if operators care about it.
void show_event(console_board& console, std::string_view name, node_id about);
/// Adds a successful administrative change to the timeline, and ignores other entries.
void show_audit_entry(console_board& console, const audit_entry& entry);
/// Adds the splits since the last call to the timeline. `known` keeps each keyspace's number of shards, by its ID.
void show_splits(console_board& console, const shard_map& map, std::map<std::uint64_t, std::uint32_t>& known);
/// Adds a sample with this node's figures and those that its peers have sent recently.
void show_figures(console_board& console, const std::string& self, const wire::Figures& own,
                  const status_board::contents& board);

/// Adds the node's replicas that are catching up: at most 8, and snapshots first.
void add_transfers(wire::Figures& own, const sync_stats& of_group_0, const shard_board::contents& shards);

/// Returns the JSON object that the console polls, with the events after sequence number `since`.
[[nodiscard]] std::string
console_state(const console_board& console, std::uint64_t since, const page_facts& facts,
              const status_board::contents& board, const std::vector<health_check>& health,
              const wire::Figures& own, const measures_board::sums& measures,
              const std::vector<std::pair<std::string, double>>& machine_figures = {});

}  // namespace quorate
