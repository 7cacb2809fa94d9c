// SPDX-License-Identifier: BSD-3-Clause
// Exchanges state hashes with the other members and reports differences.
#pragma once

#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"
#include "runtime/replica/state_agreement.hpp"

#include <optional>
#include <set>
#include <vector>

namespace quorate {

/// Compares two kinds of hashes among the members: the *chain* over all writes, and the *sum* over the store's
/// contents, which also detects corruption at rest. Both travel in `wire::Applied`.
/// Invariant: a state counts as diverged only if a majority has reported one other hash at the same index.
class divergence_detector {
public:
  divergence_detector(node_id self, const std::vector<node_id>& members, const role_limits& memory = {});

  void set_members(const std::vector<node_id>& members);
  /// Records the local chain after all batches below `next`.
  void applied(log_index next, std::uint64_t chain) { chains_.own(next, chain); }
  /// Records the sum of the local store at `at`.
  void summed(log_index at, std::uint64_t sum) { sums_.own(at, sum); }
  /// A snapshot has replaced the local state, so its earlier hashes no longer count.
  void state_replaced(log_index next, std::uint64_t chain);
  /// The same for a peer that has left quarantine.
  void peer_repaired(node_id peer);

  /// Adds the recent local hashes to a progress report at `next`.
  void report(log_index next, wire::Applied& msg) const;
  /// Records the hashes in a peer's progress report.
  void heard(node_id from, const wire::Applied& msg);
  /// The local chain at this index, if it is a recent one.
  [[nodiscard]] std::optional<std::uint64_t> chain_at(log_index at) const { return chains_.own_at(at); }

  struct verdict {
    std::optional<log_index> diverged;  ///< the local state differs from a majority's at this index
    std::optional<log_index> disputed;  ///< states differ at this index, and no majority agrees
    bool chains_differ = false;         ///< one of these holds for the chain, and not only for the sum
  };
  /// Evaluates both kinds of hashes, and logs each diverged peer once. `members` supplies the names.
  [[nodiscard]] verdict judge(const std::vector<member>& members, effects& o);
  /// Takes each verdict's `disputed`, and logs a dispute once it has lasted two seconds. Returns whether it has.
  [[nodiscard]] bool track_dispute(std::optional<log_index> at, const std::vector<member>& members,
                                   effects& o);
  /// Where the local chain differs from a majority's. Logs nothing.
  [[nodiscard]] std::optional<log_index> judge_chain() { return chains_.judge().differs; }

  /// The last index at which the local chain matched a majority's.
  [[nodiscard]] log_index agreed() const { return chains_.agreed(); }
  /// The members whose state has differed from the local one.
  [[nodiscard]] std::set<node_id> differing() const;

private:
  state_agreement chains_;
  state_agreement sums_;
  std::optional<time_point> disputed_since_;
  bool dispute_logged_ = false;
};

}  // namespace quorate
