// SPDX-License-Identifier: BSD-3-Clause
// A bank of replicated actors that uses time, timers, messages and events, and records in its state what its handlers did.
#pragma once

#include "quorate/messages.hpp"
#include "quorate/replicate.hpp"

namespace quorate::testing::bank {

/// Moves `amount` to each of the accounts `to`, with the IDs `id`, `id + 1`, ...
struct Transfer {
  std::string account;
  std::vector<std::string> to;
  std::uint64_t id = 0;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Transfer, account, to, id, amount)
};
/// Makes the transfer after a delay, instead of the account's earlier one with this name.
struct Hold {
  Transfer transfer;
  std::string name;
  std::int64_t delay_ms = 0;
  QUORATE_FIELDS(Hold, transfer, name, delay_ms)
};
struct Release {
  std::string account, name;
  std::uint64_t id = 0;
  QUORATE_FIELDS(Release, account, name, id)
};
struct Expire {
  Hold hold;
  std::int64_t due_ms = 0;
  QUORATE_FIELDS(Expire, hold, due_ms)
};
/// It is also the event that the receiving account publishes.
struct Credit {
  std::string account, from;
  std::uint64_t id = 0;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Credit, account, from, id, amount)
};

enum class step : std::uint8_t { sent, received, refunded, held, released, not_released, expired };
QUORATE_ENUM(step)

struct Entry {
  step what = step::sent;
  std::string account;
  std::string other;  ///< the other account, or the name of the hold
  std::uint64_t id = 0;
  std::int64_t now_ms = 0;
  std::int64_t due_ms = 0;  ///< of a hold
  bool rejected = false;    ///< of a refund
  std::uint32_t version = 0;
  QUORATE_FIELDS(Entry, what, account, other, id, now_ms, due_ms, rejected, version)
};
struct Audit {
  bool with_history = false;
  QUORATE_FIELDS(Audit, with_history)
};
/// Of one group.
struct Statement {
  std::int64_t balance = 0;
  std::vector<Entry> history;
  QUORATE_FIELDS(Statement, balance, history)
};

}  // namespace quorate::testing::bank

QUORATE_MESSAGES(quorate::testing::bank::Transfer, quorate::testing::bank::Hold,
                 quorate::testing::bank::Release, quorate::testing::bank::Expire,
                 quorate::testing::bank::Credit, quorate::testing::bank::Entry, quorate::testing::bank::Audit,
                 quorate::testing::bank::Statement)

namespace quorate::testing::bank {

inline constexpr std::string_view bank_keyspace = "k";

/// The accounts whose names start with 'c' are in group 0, and all others in the keyspace.
[[nodiscard]] inline bool is_central(std::string_view account) {
  return account.starts_with('c');
}
/// It fails for every credit.
[[nodiscard]] inline bool is_closed(std::string_view account) {
  return account.ends_with('x');
}
/// For such an ID, a closed account throws an exception instead of a rejection, and so does a timer until a retry comes
/// `bug_lasts_ms` after its due time.
[[nodiscard]] inline bool meets_bug(std::uint64_t id) {
  return id % 4 == 1;
}
inline constexpr std::int64_t bug_lasts_ms = 100;

[[nodiscard]] inline std::string actor_name(bool central) {
  return central ? "central" : "accounts";
}

/// Balances may be negative, so no command of a client is rejected, and the sum of all is zero.
template <bool Central>
struct accounts {
  static constexpr std::string_view keyspace = Central ? "" : bank_keyspace;
  using internal = messages<Expire, Credit>;
  static std::string key(const Transfer& m) { return m.account; }
  static std::string key(const Hold& m) { return m.transfer.account; }
  static std::string key(const Release& m) { return m.account; }
  static std::string key(const Credit& m) { return m.account; }

  void on(const Transfer& m, state& rows) const {
    auto id = m.id;
    for (const auto& to : m.to) {
      const Credit credit{to, m.account, id++, m.amount};
      record(rows, {step::sent, m.account, to, credit.id}, -m.amount);
      if (is_central(to))
        rows.send<accounts<true>>(actor_name(true), credit);
      else
        rows.send<accounts<false>>(actor_name(false), credit);
    }
  }
  void on(const Credit& m, state& rows) const {
    record(rows, {step::received, m.account, m.from, m.id}, m.amount);
    rows.publish(m);
    if (is_closed(m.account) && meets_bug(m.id))
      throw std::logic_error{"a bug in a credit"};
    if (is_closed(m.account))
      throw rejection{"the account is closed"};
  }
  void on(const undelivered<Credit>& m, state& rows) const {
    record(rows,
           {step::refunded, std::string{rows.key()}, m.message.account, m.message.id, 0, 0, m.rejected()},
           m.message.amount);
  }
  void on(const handler_failed<Credit>& m, state& rows) const {
    record(rows, {step::refunded, std::string{rows.key()}, m.message.account, m.message.id},
           m.message.amount);
  }
  void on(const Hold& m, state& rows) const {
    const auto due = rows.now() + std::chrono::milliseconds{m.delay_ms};
    rows.schedule(m.name, due, Expire{m, due.time_since_epoch().count()});
    record(rows, {step::held, m.transfer.account, m.name, m.transfer.id, 0, due.time_since_epoch().count()});
  }
  void on(const Release& m, state& rows) const {
    record(rows, {rows.cancel(m.name) ? step::released : step::not_released, m.account, m.name, m.id});
  }
  void on(const Expire& m, state& rows) const {
    auto transfer = m.hold.transfer;
    record(rows, {step::expired, std::string{rows.key()}, m.hold.name, transfer.id});
    if (meets_bug(transfer.id) && rows.now().time_since_epoch().count() < m.due_ms + bug_lasts_ms)
      throw std::logic_error{"a bug in a timer"};
    // A restored group runs the timer again, and that is another transfer.
    transfer.id = rows.random().next() / 2;
    on(transfer, rows);
  }
  [[nodiscard]] Statement on(const Audit& m, const state& rows) const {
    Statement result{rows.value<std::int64_t>("balance").get_or(), {}};
    if (m.with_history)
      for (auto& line : rows.map<std::uint64_t, Entry>("history").scan())
        result.history.push_back(std::move(line.second));
    return result;
  }

private:
  static void record(state& rows, Entry entry, std::int64_t change = 0) {
    auto balance = rows.value<std::int64_t>("balance");
    balance.put(balance.get_or() + change);
    auto count = rows.value<std::uint64_t>("count");
    count.put(count.get_or() + 1);
    entry.version = rows.version();
    entry.now_ms = rows.now().time_since_epoch().count();
    rows.map<std::uint64_t, Entry>("history").put(count.get_or(), entry);
  }
};

}  // namespace quorate::testing::bank
