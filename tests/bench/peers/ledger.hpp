// SPDX-License-Identifier: BSD-3-Clause
// The writes of peers_load, and the data that they must leave behind.
#pragma once

#include "tests/bench/peers/system_client.hpp"

#include <random>

namespace quorate::bench {

enum class work_kind : std::uint8_t { put, deposit, workflow, tasks };

struct expected_entry {
  std::string key;
  std::string value;
};

/// Makes requests, and remembers what each key must hold once all of them are acknowledged.
/// Precondition: the writes to one key do not overlap, and accounts and runs with this prefix are new.
class ledger {
public:
  ledger(work_kind kind, std::string prefix, std::size_t keys, std::size_t value_bytes, std::uint64_t seed);

  /// Returns the next write to the key, account or customer `number`. Its value is valid until the next call.
  [[nodiscard]] write_request write_to(std::size_t number);
  /// The last value of each written key, the balance of each account, or the result of each run of tasks.
  [[nodiscard]] std::vector<expected_entry> expected() const;

private:
  struct key_history {
    std::size_t writes = 0;
    std::string_view last_value;  ///< in `pool_`
  };

  work_kind kind_;
  std::string prefix_;
  std::size_t value_bytes_;
  std::mt19937_64 random_;
  /// Values are slices of these random bytes, so they differ from each other and cannot be compressed.
  std::string pool_;
  std::vector<key_history> keys_;
  std::string customer_;
};

}  // namespace quorate::bench
