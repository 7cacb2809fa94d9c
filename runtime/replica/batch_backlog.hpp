// SPDX-License-Identifier: BSD-3-Clause
// The end of a replica's log: batches that are ordered, and not yet executed.
#pragma once

#include "actors/journal.hpp"
#include "runtime/replica/replica_setup.hpp"
#include "sync/messages.hpp"

#include <deque>

namespace quorate {

/// Holds the batches [first, end), where `first` is the state's next index. Only execution shows whether a batch seals its
/// epoch and so voids the later ones. These rows therefore have their own prefix, and older releases do not replay them.
/// Invariant: the bytes of each batch are in memory or in the journal.
/// Durability: a batch that waits until a tick is saved. One that is executed sooner gets only its row in the executed log.
class batch_backlog {
public:
  explicit batch_backlog(const replica_setup& setup);

  /// Calls `take` with the saved batches from `first` on, until it returns false or one is missing.
  static void scan(const journal_view& saved, log_index first,
                   const std::function<bool(placed_batch&&)>& take);
  /// Loads the batches that follow the state.
  void recover(const journal_view& saved, log_index first, epoch_id epoch);

  [[nodiscard]] log_index end() const { return log_index{first_.value + entries_.size()}; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] std::size_t commands() const { return commands_; }
  /// It is full at the log's limits, beyond which peers would send a snapshot.
  [[nodiscard]] bool is_full() const { return size() > limits_.entries_max || bytes_ > limits_.bytes_max; }
  /// The last batch, perhaps without its bytes. \pre !empty()
  [[nodiscard]] const placed_batch& back() const { return entries_.back().batch; }

  void append(placed_batch batch);
  /// Appends those of sync's entries that continue the backlog, and returns whether there were any.
  [[nodiscard]] bool append(const apply_entries& msg, epoch_id epoch);
  /// Returns the transfer of the oldest `apply_entries` if that is done, or in any case with `all`.
  [[nodiscard]] std::optional<token> take_finished_transfer(bool all = false);
  /// Whether the first batch arrived in one message with its predecessor.
  [[nodiscard]] bool continues_chunk() const { return !empty() && entries_.front().continues; }

  /// The first batch. Null if there is none, or if its bytes must be read from the journal, which this then requests.
  [[nodiscard]] const placed_batch* front(effects& o);
  /// The first batches, as far as they are in memory and of one epoch. It stops once they have this many commands.
  [[nodiscard]] std::vector<placed_batch> leading(std::size_t batches_max, std::size_t commands_max) const;
  /// Takes the result of that read, and returns false for other reads.
  [[nodiscard]] bool take_rows(journal_rows& rows);
  /// The state has reached `next`.
  void advance(log_index next);
  /// Drops all batches unless the first belongs to `epoch`. Returns whether it dropped any.
  bool drop_void(epoch_id epoch, effects& o);
  void clear(effects& o);

  [[nodiscard]] bool is_short_of_memory() const;
  /// Saves the new batches, and keeps only as many in memory as the limit allows.
  void save(effects& o);
  /// Saves, and erases the rows of executed batches. Returns whether waiting batches were saved since the last tick.
  [[nodiscard]] bool tick(effects& o);

  void verify(log_index next) const;

private:
  struct entry {
    placed_batch batch;  ///< its body is empty if only the journal has it
    std::size_t bytes = 0;
    std::size_t commands = 0;
    bool continues = false;
  };
  void evict_if_needed(entry& saved);

  log_limits limits_;
  memory_share share_;
  std::size_t cached_bytes_max_;
  std::deque<entry> entries_;
  log_index first_;
  std::size_t bytes_ = 0;
  std::size_t cached_bytes_ = 0;
  std::size_t commands_ = 0;
  log_index saved_;                     ///< the entries below have rows
  std::optional<log_index> first_row_;  ///< unset if the journal has none
  bool is_unsynced_ = false;
  enum class read_state : std::uint8_t { idle, waiting, failed } read_ = read_state::idle;
  std::deque<std::pair<token, log_index>> transfers_;  ///< each with the index at which it is done
};

}  // namespace quorate
