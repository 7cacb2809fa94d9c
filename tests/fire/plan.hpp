// SPDX-License-Identifier: BSD-3-Clause
// What is done to whom, drawn from one seed.
#pragma once

#include "actors/prng.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::testing {

enum class process_fault_kind : std::uint8_t {
  kill,            ///< SIGKILL, and a start later
  kill_starting,   ///< SIGKILL, and again soon after each of a few starts
  kill_receiving,  ///< away until the others' logs are cut, then SIGKILL while a snapshot comes in
  stop,            ///< SIGTERM, and a start later
  freeze,          ///< SIGSTOP, and SIGCONT later
  stutter,         ///< SIGSTOP for some milliseconds, again and again
  slow_disk,       ///< each sync takes longer
  full_disk,       ///< not a byte left, and some later
  cut_off,         ///< no node hears it, and it hears none
  cut_one_way,     ///< one other node does not hear it
  lose_disk,       ///< SIGKILL and an empty disk, which an operator has take the lost one's place
  other_protocol,  ///< an operator has the cluster change to the other protocol through it
  leave_and_join,  ///< an operator takes it out of the cluster, and it joins again with an empty disk
  full_cluster,    ///< a majority of the disks is below the reserve: writes are rejected, and deletes work
  damaged_table,   ///< a bit of a table file flips, and the node restores its state by itself
  old_copy,        ///< it is started on an earlier copy of its directory, refuses to serve, and is replaced
};
inline constexpr std::size_t process_fault_kinds = 16;

[[nodiscard]] std::string_view to_string(process_fault_kind d);

/// Whether the fault is skipped in a strike with others. With a second disk away a majority might be lost for good, and a
/// full cluster is checked by requests that must succeed.
[[nodiscard]] bool strikes_alone(process_fault_kind d);

struct process_fault {
  process_fault_kind what = process_fault_kind::kill;
  std::size_t node = 1;
  std::size_t other = 2;               ///< of cut_one_way
  std::chrono::milliseconds amount{};  ///< of kill_starting, kill_receiving, stutter, slow_disk
  std::uint64_t choice = 0;            ///< of damaged_table: selects the file and the bit
};

[[nodiscard]] std::string text(const process_fault& a);

/// Faults that begin together and end one after the other.
struct strike {
  std::vector<process_fault> faults;  ///< of different nodes
  std::chrono::milliseconds lasts{};
  std::chrono::milliseconds then_rest{};
};

/// An endless sequence of strikes that depends on seed and number of nodes alone.
class fire_plan {
public:
  /// Only the last node has a disk that can be full.
  fire_plan(std::uint64_t seed, std::size_t nodes) : random_(seed), nodes_(nodes) {}

  [[nodiscard]] strike next();
  /// After a round: the node whose disk alone is left of all; mostly none.
  [[nodiscard]] std::optional<std::size_t> survivor();

private:
  [[nodiscard]] process_fault draw(std::size_t node);
  [[nodiscard]] std::chrono::milliseconds between(std::uint64_t least_ms, std::uint64_t most_ms) {
    return std::chrono::milliseconds{random_.between(least_ms, most_ms)};
  }

  prng random_;
  std::size_t nodes_;
};

}  // namespace quorate::testing
