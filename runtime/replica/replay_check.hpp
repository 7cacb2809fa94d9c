// SPDX-License-Identifier: BSD-3-Clause
// Checks that a replay of the log has the results of the first execution.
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

  /// Reads the digests from `first` on. Without this call, `replay` checks nothing. Without `is_checked`, it only follows the
  /// records.
  void recover(const journal_view& saved, log_index first, bool is_checked = true);
  /// Applies the next batch of the log. Throws `replay_mismatch`.
  void replay(executor& state, const placed_batch& entry);
  /// Ends the replay, and saves the digests that were missing.
  void start(effects& o);

  /// Saves the digest of the batch that has just been applied, and its record, if any.
  void applied(const executor& state, effects& o, const payload& record = {}) const;

  /// A batch's row. A replay follows its batch_record, if it has one, and calls no user code.
  struct saved_result {
    log_index index;
    batch_digest digest;
    payload record;
  };
  [[nodiscard]] static std::string key_of(log_index index);
  [[nodiscard]] static std::optional<saved_result> read(journal_row&& row);
  /// The journal keeps values in memory and batches on disk, so a record poses as a batch. Equal results share it.
  [[nodiscard]] static batch_ref as_batch(const saved_result& result);
  static void drop_below(log_index first, effects& o);
  /// The state has been replaced, perhaps because its results were wrong.
  static void drop_all(effects& o);
  /// Returns the journal operation that erases a group's digests, so that its next replay is unchecked.
  [[nodiscard]] static journal_op erasure(group_id group);

private:
  /// \pre the record is not empty
  static void save(const saved_result& result, effects& o);
  void save(log_index index, const batch_digest& digest, effects& o) const;

  bool has_user_code_;
  bool is_checked_ = true;
  std::map<log_index, saved_result> saved_;
  std::vector<std::pair<log_index, batch_digest>> unsaved_;
};

}  // namespace quorate
