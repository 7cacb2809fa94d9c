// SPDX-License-Identifier: BSD-3-Clause
// Commands that clients send again under a key of their own.
#pragma once

#include "actors/idempotency_key.hpp"
#include "actors/limits.hpp"
#include "runtime/replica/key_expiry.hpp"
#include "runtime/replica/sessions.hpp"

#include <functional>
#include <map>
#include <string>

namespace quorate {

/// The results of the commands that came with an idempotency key. A repeat gets its first result and is not executed, through whichever
/// node and session it comes. The functions take a key as a command has it; see actors/idempotency_key.hpp.
/// Invariant: a key is there for its whole lifetime, also if its result is a refusal. A table that is full refuses new keys.
/// Source: J. Jena, S. Dalal, "The Idempotency-Key HTTP Header Field" (IETF draft, 2023).
class idempotency_table {
public:
  struct record {
    std::uint64_t command = 0;  ///< hash of its key and its body
    sessions::stored_outcome first;
    /// From feature level 10 on, of an actor's response: its routing key and its batch, for response_erasure.
    std::string subject = {};
    log_index index = {};

    /// For a command with this hash that comes under the same key.
    [[nodiscard]] outcome again(const command_view& c, std::uint64_t hash) const;
  };

  explicit idempotency_table(const idempotency_limits& most = {})
      : kept_(most.count_below_level_10), expiry_(most) {}

  [[nodiscard]] status load(const store_view& view);
  /// What is known under this key; `view` is the state as it was before the batch.
  [[nodiscard]] std::optional<record> find(const store_view& view, std::string_view key) const;
  /// Returns the result of a command whose key is not known, if it must not be executed.
  [[nodiscard]] std::optional<outcome> refuse_new(const store_view& view, const command_view& c) const;
  /// From now on this is known.
  void add(std::string_view key, record what, std::uint32_t level, const store_view& view,
           store_batch& writes);
  /// Executes an encoded key_expiry::step. \pre the group has `timed_keys_level`
  void take_step(std::string_view bytes);
  /// Call it once, after the batch's commands.
  void save(const store_view& view, store_batch& writes) { expiry_.save(view, next_, writes); }
  /// The batch's writes are in the state.
  void end_batch() { fresh_.clear(); }

  [[nodiscard]] std::uint64_t clock_ms() const { return expiry_.clock_ms(); }
  [[nodiscard]] bool has_keys() const { return expiry_.has_keys(next_); }
  [[nodiscard]] bool has_expired_keys() const { return expiry_.has_expired_keys(next_); }

  /// Shows `change` up to `count` records from the key `from` on, and writes those for which it returns true. Returns the next key,
  /// if there is one.
  [[nodiscard]] static std::optional<std::string> change_page(const store_view& view, std::string_view from,
                                                              std::size_t count,
                                                              const std::function<bool(record&)>& change,
                                                              store_batch& writes);

  [[nodiscard]] static std::uint64_t hash_of(const command_view& c);
  /// Returns the part of a key that identifies it.
  [[nodiscard]] static std::string_view without_mark(std::string_view key);

private:
  void add_counted(std::string_view key, const record& what, const store_view& view, store_batch& writes);

  std::uint64_t kept_;      ///< below `timed_keys_level`
  std::uint64_t next_ = 0;  ///< the number of the next key there
  key_expiry expiry_;
  std::map<std::string, record, std::less<>> fresh_;  ///< of this batch
};

}  // namespace quorate
