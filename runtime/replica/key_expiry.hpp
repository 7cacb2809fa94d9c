// SPDX-License-Identifier: BSD-3-Clause
// Decides when a group forgets an idempotency key, and who may add one.
#pragma once

#include "actors/store.hpp"

#include <array>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// All replicas must have the same; tests lower them.
struct idempotency_limits {
  std::uint64_t bytes_max = std::uint64_t{4} << 30;  ///< of callers' keys with their responses
  /// Automatic keys are kept as long as callers' keys while they take less than this.
  std::uint64_t automatic_bytes = std::uint64_t{64} << 20;
  std::uint64_t count_below_level_10 = 100'000;
};

/// Keeps the keys in two queues, one for each lifetime, and erases them by a clock that only `step` moves. The clock counts elapsed
/// time that some replica has measured, so it may be slow, and no calendar can make it fast.
/// Invariants: a key is erased only after the clock has advanced by its lifetime since the first step after it was added. Each key is in
/// one queue entry. The accounts add up to the bytes of the callers' keys.
class key_expiry {
public:
  /// Moves the clock by `by_ms` if it stands at `from_ms`, and erases some expired keys.
  struct step {
    std::uint64_t from_ms = 0;
    std::uint64_t by_ms = 0;    ///< at most the time since the proposer saw `from_ms`
    std::uint64_t wall_ms = 0;  ///< the proposer's calendar time

    [[nodiscard]] std::string encode() const;
    [[nodiscard]] static std::optional<step> decode(std::string_view bytes);
  };

  struct new_key {
    std::string key;  ///< with its owner
    std::uint32_t bytes = 0;
    bool is_automatic = false;
  };

  explicit key_expiry(const idempotency_limits& most) : most_(most) {}

  [[nodiscard]] status load(const store_view& view);

  /// False for an owner with a large share of a table that is nearly full, and for everybody once it is full.
  [[nodiscard]] bool has_room_for(std::string_view owner, const store_view& view) const;
  /// Whether an automatic key that was made at this time may have been erased.
  [[nodiscard]] bool may_have_forgotten(std::uint64_t made_ms) const {
    return made_ms != 0 && made_ms <= head_.forgotten_ms;
  }

  void add(new_key key) { added_.push_back(std::move(key)); }
  void take(const step& next);
  /// Writes what the batch has added, and erases more expired keys than that. `view` is the state before the batch, and
  /// `counted` the number of keys that were added below feature level 10.
  void save(const store_view& view, std::uint64_t counted, store_batch& writes);

  [[nodiscard]] std::uint64_t clock_ms() const { return head_.clock_ms; }
  [[nodiscard]] bool has_keys(std::uint64_t counted) const;
  [[nodiscard]] bool has_expired_keys(std::uint64_t counted) const;

private:
  enum queue_id : std::uint8_t { lasting, brief };
  struct queue {
    std::uint64_t first = 0;
    std::uint64_t expired_below = 0;
    std::uint64_t next = 0;
  };
  struct head {
    std::uint64_t clock_ms = 0;
    std::uint64_t wall_ms = 0;       ///< of the last step
    std::uint64_t forgotten_ms = 0;  ///< the latest time in an automatic key that was erased
    std::uint64_t caller_bytes = 0;
    std::uint64_t automatic_bytes = 0;  ///< in the lasting queue
    std::array<queue, 2> queues = {};
    std::uint64_t counted_next = 0;  ///< the number of the first key from below level 10 that may be left
  };
  struct batch_changes;

  void move_clock(batch_changes& batch);
  void enqueue(batch_changes& batch);
  /// Returns the number of keys in the entry.
  std::size_t erase_first_entry(queue_id of, batch_changes& batch);
  /// Keys from below feature level 10 last for a day of the clock.
  [[nodiscard]] bool has_expired_counted_keys(std::uint64_t counted) const;
  void erase_first_counted_key(std::uint64_t counted, batch_changes& batch);

  idempotency_limits most_;
  head head_;
  std::vector<new_key> added_;
  std::optional<step> step_;  ///< of this batch
};

}  // namespace quorate
