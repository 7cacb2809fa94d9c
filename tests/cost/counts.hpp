// SPDX-License-Identifier: BSD-3-Clause
// The kinds of work that are counted.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace quorate::testing::cost {

/// The work of one node.
struct counts {
  std::uint64_t actor_messages = 0;  ///< handled by its actors, including those from peers
  std::uint64_t peer_messages = 0;   ///< sent to other nodes
  std::uint64_t journal_records = 0;
  std::uint64_t journal_commits = 0;
  std::uint64_t journal_syncs = 0;
  std::uint64_t rows_read = 0;     ///< lookups, seeks and scanned rows
  std::uint64_t rows_written = 0;  ///< puts and erasures
  std::uint64_t allocations = 0;   ///< calls of `operator new`

  friend bool operator==(const counts&, const counts&) = default;
};

struct column {
  std::string_view name;
  std::uint64_t counts::*count;
};

inline constexpr std::array columns{
    column{"actor_messages", &counts::actor_messages}, column{"peer_messages", &counts::peer_messages},
    column{"records", &counts::journal_records},       column{"commits", &counts::journal_commits},
    column{"syncs", &counts::journal_syncs},           column{"rows_read", &counts::rows_read},
    column{"rows_written", &counts::rows_written},     column{"allocations", &counts::allocations}};

}  // namespace quorate::testing::cost
