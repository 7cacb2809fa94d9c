// SPDX-License-Identifier: BSD-3-Clause
// The rows by which a workflow's runs are searched.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"

#include <string>
#include <string_view>
#include <vector>

/// A run has one row in each order, and as many again for each of its attributes. The rows with the same order, status and
/// attribute form a list, in which a run's place is its `position`.
/// Invariant: from `run_search_level` on, every row describes the present state of its run. All runs have their rows unless
/// Head::run_indexing is set.
namespace quorate::run_index {

using order = workflow_wire::List::Order;

/// What the rows of a run depend on, besides its key.
struct entry {
  workflow_wire::Status status = workflow_wire::RUNNING;
  std::uint64_t started_ms = 0;
  std::uint64_t ended_ms = 0;
  std::vector<std::pair<std::string, std::string>> attributes;

  bool operator==(const entry&) const = default;
};

/// Returns nothing if the Run is empty.
[[nodiscard]] std::optional<entry> entry_of(const workflow_wire::Run& run);

/// Replaces the rows of the call's run. Those of `before` need not exist. Does nothing below `run_search_level`.
void update(const handler_call& call, const std::optional<entry>& before, const std::optional<entry>& after);

/// Returns what the rows of a list begin with. An empty name stands for all runs, whatever their attributes are.
[[nodiscard]] std::string list_prefix(std::string_view workflow, order by, workflow_wire::Status status,
                                      std::string_view name, std::string_view value);

struct run_times {
  std::uint64_t started_ms = 0;
  std::uint64_t ended_ms = 0;
};
/// Decodes the value of a row.
[[nodiscard]] run_times times_in(std::string_view value);

/// Returns the key, behind the order's time if it has one. Later times come first.
[[nodiscard]] std::string position(order by, run_times times, std::string_view key);
[[nodiscard]] std::string_view key_at(order by, std::string_view position);

}  // namespace quorate::run_index
