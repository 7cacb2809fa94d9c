// SPDX-License-Identifier: BSD-3-Clause
// Finds out how far a majority has computed the same states as this replica.
#pragma once

#include "actors/origin.hpp"

#include <deque>
#include <map>
#include <optional>
#include <span>

namespace quorate {

/// A state's hash covers all earlier states, so the members need not report at the same index.
/// Invariant: a member counts up to an index only if it has sent the hash that this replica has had there.
class hash_witnesses {
public:
  /// Of each member. Later ones are dropped, and a replica that needs them asks again.
  static constexpr std::size_t hashes_ahead_max = 256;

  /// Takes a hash of a state that this replica has had.
  void matches(node_id member, log_index at);
  /// Keeps a hash until this replica has got there.
  void ahead(node_id member, log_index at, std::uint64_t hash);
  /// This replica has executed the batches below `at`.
  void reached(log_index at, std::uint64_t hash);
  /// The highest index that a majority of these members has matched.
  [[nodiscard]] log_index confirmed(std::span<const member> members) const;
  /// After the state has been replaced.
  void clear() { witnesses_.clear(); }

private:
  struct witness {
    log_index matched;
    std::deque<std::pair<log_index, std::uint64_t>> ahead;  ///< ascending
  };

  std::map<node_id, witness> witnesses_;
};

}  // namespace quorate
