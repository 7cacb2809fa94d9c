// SPDX-License-Identifier: BSD-3-Clause
// The bank's careless workflow. Each of its runs leaves something undone, which the engine must not drop.
#pragma once

#include "tests/shards/bank/payments.hpp"

namespace quorate::testing::bank::payments {

inline constexpr std::string_view errand_name = "errand";

enum class chore : std::uint8_t {
  drops_failure,
  leaves_call_open,
  leaves_signals,
  calls_for_long,
  asks_hastily,
  // Of the runs that those call:
  sleeps_briefly,
  sleeps_for_long,
};
inline constexpr std::int64_t chores_of_clients = 5;

/// Its key is a number, which decides the chore. A called run has a '+' after its caller's key.
struct Errand {
  std::string key;
  std::int64_t variant = 0;  ///< clients disagree about it
  QUORATE_FIELDS(Errand, key, variant)
};

}  // namespace quorate::testing::bank::payments

QUORATE_MESSAGE_BLOCK(3, quorate::testing::bank::payments::Errand)

namespace quorate::testing::bank::payments {

[[nodiscard]] inline chore chore_of(const std::string& key) {
  const auto own = static_cast<chore>(std::stoll(key) % chores_of_clients);
  return !key.ends_with('+')              ? own
         : own == chore::leaves_call_open ? chore::sleeps_briefly
                                          : chore::sleeps_for_long;
}

/// The ID of a run's booking, which no operation of a client has.
[[nodiscard]] inline std::int64_t booking_of(const std::string& key) {
  return -1 - std::stoll(key);
}

struct errand {
  static constexpr std::string_view keyspace = bank_keyspace;
  using signals = messages<Approve>;
  static std::string key(const auto& m) { return m.key; }

  /// Returns 1 if its question has timed out.
  std::int64_t run(const Errand& input, flow& steps) const {  // NOLINT(modernize-use-nodiscard)
    using std::chrono::milliseconds;
    const auto book = [&](const std::string& account, std::optional<flow_duration> timeout) {
      const Book question{{account, booking_of(input.key), std::string{errand_name}, input.key}};
      return steps.ask<ledger<true>>(actor_name(true), question, timeout);
    };
    steps.sleep(milliseconds{1});
    switch (chore_of(input.key)) {
    case chore::drops_failure:
      static_cast<void>(book("cx", {}));
      break;
    case chore::leaves_call_open:
      steps.start_call<errand>(errand_name, Errand{input.key + '+'}, {.cancel_abandoned = true});
      break;
    case chore::calls_for_long:
      steps.call<errand>(errand_name, Errand{input.key + '+'}).value();
      break;
    case chore::asks_hastily:
      return book("c0", milliseconds{1 + std::stoll(input.key) % 23}).timed_out() ? 1 : 0;
    case chore::leaves_signals:
    case chore::sleeps_briefly:
      steps.sleep(milliseconds{200});
      break;
    case chore::sleeps_for_long:
      steps.sleep(std::chrono::days{7});
    }
    return 0;
  }
};

}  // namespace quorate::testing::bank::payments
