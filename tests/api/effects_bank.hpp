// SPDX-License-Identifier: BSD-3-Clause
// Actors that use every effect, and a cluster of them.
#pragma once

#include "quorate/test_cluster.hpp"

#include <doctest/doctest.h>

namespace api_test::effects {

using namespace std::chrono_literals;

/// Moves money from one account to another, at once or by a timer. `serial` counts the transfers of `account`.
struct Transfer {
  std::string account;
  std::string to;
  std::int64_t amount = 0;
  std::int64_t delay_ms = 0;
  QUORATE_FIELDS(Transfer, account, to, amount, delay_ms)
};
struct Credit {
  std::string account;
  std::string from;
  std::int64_t amount = 0;
  std::int64_t serial = 0;
  QUORATE_FIELDS(Credit, account, from, amount, serial)
};
struct Due {
  Transfer transfer;
  std::int64_t at_ms = 0;
  QUORATE_FIELDS(Due, transfer, at_ms)
};
/// Does what its name says.
struct Act {
  std::string account;
  std::string name;
  QUORATE_FIELDS(Act, account, name)
};
struct Look {
  std::string account;
  QUORATE_FIELDS(Look, account)
};
struct Account {
  std::int64_t balance = 0;
  std::int64_t sent = 0;
  std::int64_t faults = 0;  ///< credits out of order or repeated, and early timers
  std::int64_t now_ms = 0;
  std::string refund_reason;
  QUORATE_FIELDS(Account, balance, sent, faults, now_ms, refund_reason)
};
struct Record {
  std::int64_t amount = 0;
  QUORATE_FIELDS(Record, amount)
};

}  // namespace api_test::effects

QUORATE_MESSAGE_BLOCK(11, api_test::effects::Transfer, api_test::effects::Credit, api_test::effects::Due,
                      api_test::effects::Act, api_test::effects::Look, api_test::effects::Account,
                      api_test::effects::Record)

namespace api_test::effects {

using quorate::state;

/// Sums all credits, in group 0.
struct ledger {
  static constexpr std::string_view keyspace{};

  std::int64_t on(const Record& record, state& rows) const {
    if (record.amount < 0)
      throw std::logic_error{"a text that must not be stored"};
    auto total = rows.value<std::int64_t>("total");
    total.put(total.get_or() + record.amount);
    return total.get_or();
  }
};

struct bank {
  static constexpr std::string_view keyspace = "accounts";
  using internal = quorate::messages<Credit, Due>;

  static std::string key(const Transfer& m) { return m.account; }
  static std::string key(const Credit& m) { return m.account; }
  static std::string key(const Act& m) { return m.account; }
  static std::string key(const Look& m) { return m.account; }

  template <class Change>
  static Account update(state& rows, Change change) {
    auto stored = rows.entity().value<Account>("account");
    auto account = stored.get_or();
    change(account);
    stored.put(account);
    return account;
  }

  void on(const Transfer& m, state& rows) const {
    if (m.delay_ms > 0)
      return rows.schedule(
          "to " + m.to, m.delay_ms * 1ms,
          Due{{m.account, m.to, m.amount}, rows.now().time_since_epoch().count() + m.delay_ms});
    const auto account = update(rows, [&](Account& a) {
      a.balance -= m.amount;
      ++a.sent;
    });
    rows.send<bank>("bank", Credit{m.to, m.account, m.amount, account.sent});
    if (m.amount == 13)
      throw quorate::rejection{"unlucky"};
  }
  void on(const Due& m, state& rows) const {
    update(rows, [&](Account& a) { a.faults += rows.now().time_since_epoch().count() < m.at_ms ? 1 : 0; });
    on(m.transfer, rows);
  }
  void on(const Credit& m, state& rows) const {
    auto serials = rows.entity().map<std::string, std::int64_t>("serials");
    update(rows, [&](Account& a) {
      a.balance += m.amount;
      a.faults += m.serial <= serials.get_or(m.from) ? 1 : 0;
    });
    serials.put(m.from, m.serial);
    rows.send<ledger>("ledger", Record{m.amount});
    rows.publish(m);
    rows.publish(Record{m.amount});
    if (m.account == "closed")
      throw quorate::rejection{"the account is closed"};
  }
  void on(const quorate::undelivered<Credit>& returned, state& rows) const {
    update(rows, [&](Account& a) {
      a.balance += returned.message.amount;
      a.refund_reason = returned.reason;
    });
  }
  std::int64_t on(const Act& m, state& rows) const {
    if (m.name == "now")
      return rows.now().time_since_epoch().count();
    if (m.name == "random")
      return static_cast<std::int64_t>(rows.random().next());
    if (m.name == "cancel")
      return rows.cancel("to b") ? 1 : 0;
    if (m.name == "clear")
      rows.entity().clear();
    if (m.name == "misspell")
      rows.send<ledger>("legder", Record{1});
    if (m.name == "poison")
      rows.send<ledger>("ledger", Record{-1});
    if (m.name == "forever")
      rows.schedule("x", std::chrono::hours::max(), Due{});
    if (m.name == "foreign timer")
      rows.schedule("x", 1s, Record{});
    for (auto i = 0; i < (m.name == "many" ? 1'000 : m.name == "too many" ? 1'001 : 0); ++i)
      rows.send<ledger>("ledger", Record{1});
    return 0;
  }
  [[nodiscard]] std::int64_t on(const Record& m, const state&) const { return m.amount; }
  [[nodiscard]] Account on(const Look&, const state& rows) const {
    auto account = rows.entity().value<Account>("account").get_or();
    account.now_ms = rows.now().time_since_epoch().count();
    return account;
  }
};

inline auto bank_actor() {
  return quorate::replicate<bank, Transfer, Act, Look, Record>("bank");
}

struct branch {
  explicit branch(const quorate::test_options& options = {})
      : cluster{options, bank_actor(), quorate::replicate<ledger, Record>("ledger")} {}

  Account look(const std::string& account) {
    const auto found = cluster.call(accounts, Look{account});
    REQUIRE(found);
    return *found;
  }
  std::int64_t act(const std::string& name, const std::string& account = "a") {
    const auto result = cluster.call(accounts, Act{account, name});
    REQUIRE_MESSAGE(result, quorate::error_message(result.error()));
    return *result;
  }
  std::string refusal(const std::string& name) {
    const auto result = cluster.call(accounts, Act{"a", name});
    return result ? "accepted" : quorate::error_message(result.error());
  }
  std::int64_t recorded() {
    const auto total = cluster.call(cluster.actor<ledger>("ledger"), Record{0});
    REQUIRE(total);
    return *total;
  }
  [[nodiscard]] std::int64_t now_ms() const { return cluster.now().time_since_epoch().count(); }

  quorate::test_cluster cluster;
  quorate::actor_handle<bank> accounts = cluster.actor<bank>("bank");
};

inline bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

/// Receives credits. While `failures` is positive, it responds with an error.
struct listener {
  explicit listener(branch& b)
      : actor{b.cluster.system().spawn([seen = seen, failures = failures,
                                        end = end](caf::event_based_actor*) -> caf::behavior {
          return {[=](const Credit& credit, const quorate::event_info& info) -> caf::result<void> {
                    if ((*failures)-- > 0)
                      return caf::make_error(caf::sec::runtime_error);
                    seen->emplace_back(credit, info);
                    return caf::unit;
                  },
                  [=](const quorate::subscription_ended& why) { *end = quorate::error_message(why.reason); }};
        })} {}

  /// Of distinct events.
  [[nodiscard]] std::int64_t sum() const {
    std::set<std::string> ids;
    std::int64_t total = 0;
    for (const auto& [credit, info] : *seen)
      total += ids.insert(info.id).second ? credit.amount : 0;
    return total;
  }

  using events = std::vector<std::pair<Credit, quorate::event_info>>;
  std::shared_ptr<events> seen = std::make_shared<events>();
  std::shared_ptr<int> failures = std::make_shared<int>();
  std::shared_ptr<std::string> end = std::make_shared<std::string>();
  caf::actor actor;
};

}  // namespace api_test::effects
