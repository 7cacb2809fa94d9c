// SPDX-License-Identifier: BSD-3-Clause
// Commands that clients send again under a key of their own.
#pragma once

#include "actors/limits.hpp"
#include "runtime/replica/sessions.hpp"

#include <map>
#include <string>

namespace quorate {

/// What has become of the commands that came with an idempotency key, so that one that comes again, whenever, through whichever
/// node and in whichever session, has its first outcome again and is not executed.
/// Invariant: the outcomes of the last `kept` keys are there, refusals too; by their number, never by time, so that all replicas
/// forget the same.
/// Source: J. Jena, S. Dalal, "The Idempotency-Key HTTP Header Field" (IETF draft, 2023).
class idempotency_table {
public:
  struct record {
    std::uint64_t command = 0;  ///< hash of its key and its body
    sessions::stored_outcome first;

    /// For a command with this hash that comes under the same key.
    [[nodiscard]] outcome again(const command_view& c, std::uint64_t hash) const;
  };

  explicit idempotency_table(std::uint64_t kept = limits::idempotency_kept) : kept_(kept) {}

  [[nodiscard]] status load(const store_view& view);
  /// What is known under this key; `view` is the state as it was before the batch.
  [[nodiscard]] std::optional<record> find(const store_view& view, std::string_view key) const;
  /// From now on this is known.
  void add(std::string_view key, record what, const store_view& view, store_batch& writes);
  /// The batch's writes are in the state.
  void end_batch() { fresh_.clear(); }

  [[nodiscard]] static std::uint64_t hash_of(const command_view& c);

private:
  static void forget(std::uint64_t number, const store_view& view, store_batch& writes);

  std::uint64_t kept_;
  std::uint64_t next_ = 0;                            ///< the number of the next one
  std::map<std::string, record, std::less<>> fresh_;  ///< of this batch
};

}  // namespace quorate
