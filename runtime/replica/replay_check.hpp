// SPDX-License-Identifier: BSD-3-Clause
// Checks that a replay of the log has the results of the first execution.
// Internal header: it may change in any release.
#pragma once

#include "actors/journal.hpp"
#include "actors/outbox.hpp"
#include "runtime/replica/executor.hpp"
#include "sync/messages.hpp"

#include <map>
#include <vector>

namespace quorate {

/// Keeps a digest of each batch in the replica's journal, as long as the batch is in the log. The digests are
/// rows of their own, which releases up to 0.2.0 ignore. A batch without one is replayed unchecked.
/// Invariant: a replay writes no batch to the state that contradicts its digest.
/// Durability: a digest is saved atomically with its log row, and lazily like it.
class replay_check {
public:
  /// The results of a machine with user code can change with the program. Its digests are written without
  /// delay, so that they also cover the commands that were acknowledged just before a crash.
  explicit replay_check(const state_machine& machine);

  /// Reads the digests from `first` on. Without this call, `replay` checks nothing.
  void recover(const journal_view& saved, log_index first);
  /// Applies the next batch of the log. Throws `replay_mismatch`.
  void replay(executor& state, const placed_batch& entry);
  /// Ends the replay, and saves the digests that were missing.
  void start(effects& o);

  /// Saves the digest of the batch that has just been applied.
  void applied(const executor& state, effects& o) const;
  static void drop_below(log_index first, effects& o);
  /// The state has been replaced, perhaps because its results were wrong.
  static void drop_all(effects& o);
  /// Returns the journal operation that erases a group's digests, so that its next replay is unchecked.
  [[nodiscard]] static journal_op erasure(group_id group);

private:
  void save(log_index index, const batch_digest& digest, effects& o) const;

  bool has_user_code_;
  std::map<log_index, batch_digest> saved_;
  std::vector<std::pair<log_index, batch_digest>> unsaved_;
};

}  // namespace quorate
