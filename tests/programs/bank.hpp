// SPDX-License-Identifier: BSD-3-Clause
// A bank whose releases make the usual mistakes.
#pragma once

#include "actors/handler_guard.hpp"
#include "quorate/test_cluster.hpp"
#include "runtime/embed/local_cluster.hpp"

#include <doctest/doctest.h>

namespace programs_test {

struct Deposit {
  std::string name;
  std::int64_t amount = 0;
  std::string mistake = {};  ///< "crash", "flaky", "clock", or "elusive", which spares probes
  std::string forward_to = {};
  QUORATE_FIELDS(Deposit, name, amount, mistake, forward_to)
};
/// Sets a timer with this deposit.
struct Remind {
  std::string name;
  Deposit deposit;
  QUORATE_FIELDS(Remind, name, deposit)
};
struct Store {
  std::string name;
  std::int64_t kibibytes = 0;
  QUORATE_FIELDS(Store, name, kibibytes)
};
struct Look {
  std::string name;
  QUORATE_FIELDS(Look, name)
};
struct Account {
  std::int64_t amount = 0;
  std::int64_t fees = 0;
  std::int64_t deposits = 0;
  std::int64_t noise = 0;
  QUORATE_FIELDS(Account, amount, fees, deposits, noise)
  friend bool operator==(const Account&, const Account&) = default;
};
struct Transfer {
  std::string run, from, to;
  std::int64_t amount = 0;
  std::string mistake = {};
  QUORATE_FIELDS(Transfer, run, from, to, amount, mistake)
};

}  // namespace programs_test

QUORATE_MESSAGES(programs_test::Deposit, programs_test::Remind, programs_test::Store, programs_test::Look,
                 programs_test::Account, programs_test::Transfer)

namespace programs_test {

using namespace std::chrono_literals;

inline std::int64_t& wall_clock_ticks() {
  static std::int64_t ticks = 0;
  return ticks;
}

/// Of nodes, and not of their probes.
inline int& crash_count() {
  static int count = 0;
  return count;
}

/// How many more of the calls with the mistake "flaky" crash.
inline int& flaky_crashes_left() {
  static int count = 0;
  return count;
}

inline int& flaky_call_count() {
  static int count = 0;
  return count;
}

struct release {
  std::int64_t fee = 0;
  bool is_fixed = false;
  bool is_broken = false;  ///< every deposit crashes

  void make(const std::string& mistake) const {
    flaky_call_count() += mistake == "flaky" ? 1 : 0;
    const auto is_probe = quorate::handler_guard::current()->is_probe();
    if (!is_broken && (is_fixed || (mistake != "crash" && (mistake != "elusive" || is_probe) &&
                                    (mistake != "flaky" || flaky_crashes_left()-- <= 0))))
      return;
    crash_count() += is_probe ? 0 : 1;
    quorate::test_cluster::crash_in_handler();
  }
};

struct accounts {
  static constexpr std::string_view keyspace = "accounts";
  template <class Message>
  static auto key(const Message& message) -> decltype(message.name) {
    return message.name;
  }

  Account on(const Deposit& deposit, quorate::state& state) const {
    auto account = on(Look{}, state);
    const auto kept = deposit.forward_to.empty() ? deposit.amount : 0;
    account = {account.amount + kept - own.fee, account.fees + own.fee, account.deposits + 1, account.noise};
    if (deposit.mistake == "clock" && !own.is_fixed)
      account.noise = ++wall_clock_ticks();
    state.entity().value<Account>("account").put(account);
    // With a clock, the replicas also differ in the number of their messages.
    for (auto parts = deposit.mistake == "clock" ? 1 + account.noise % 3 : 1;
         kept != deposit.amount && parts > 0; --parts)
      state.send<accounts>("accounts", Deposit{deposit.forward_to, parts == 1 ? deposit.amount : 0});
    own.make(deposit.mistake);
    return account;
  }
  void on(const Remind& remind, quorate::state& state) const { state.schedule("later", 1s, remind.deposit); }
  void on(const Store& store, quorate::state& state) const {
    for (std::int64_t part = 0; part < store.kibibytes / 32; ++part)
      state.entity().map<std::int64_t, std::string>("parts").put(part, std::string(32 << 10, 'x'));
  }
  [[nodiscard]] Account on(const Look&, const quorate::state& state) const {
    return state.entity().value<Account>("account").get_or();
  }

  release own;
};

struct transfers {
  static constexpr std::string_view keyspace = "transfers";
  static std::string key(const Transfer& transfer) { return transfer.run; }

  std::int64_t run(const Transfer& transfer, quorate::flow& flow) const {
    flow.ask<accounts>("accounts", Deposit{transfer.from, -transfer.amount}).value();
    own.make(transfer.mistake);
    flow.ask<accounts>("accounts", Deposit{transfer.to, transfer.amount}).value();
    return own.fee;
  }

  release own;
};

inline std::vector<quorate::replicated_actor> program(release own = {}) {
  return {quorate::replicate<accounts, Deposit, Remind, Store, Look>("accounts", {own}),
          quorate::make_workflow<transfers>("transfers", {own})};
}

struct splitting_cluster : quorate::test_cluster {
  using test_cluster::test_cluster;

  /// Only begins it. The request is lost if its node crashes.
  void split(const std::string& keyspace, std::uint32_t shards) {
    const_cast<quorate::local_cluster&>(local_nodes()).split_keyspace(keyspace, shards, [](const auto&) {});
  }
  /// Unlike `crash`, it is no power loss: the node keeps what it has written without a sync.
  void kill(int node) { const_cast<quorate::local_cluster&>(local_nodes()).crash(id_of(node), SIZE_MAX); }
  /// The keys of the calls that have crashed this node's samples.
  [[nodiscard]] std::vector<std::string> failed_samples(int node) const {
    std::vector<std::string> keys;
    for (const auto& [group, shard] : local_nodes().shard_figures(id_of(node)).replicas)
      if (shard.replica.programs && shard.replica.programs->failed_sample)
        keys.push_back(shard.replica.programs->failed_sample->key());
    return keys;
  }
};

struct bank {
  explicit bank(std::uint64_t seed = 1, int nodes = 3, const std::string& protocol = "mencius",
                bool has_probes = true)
      : cluster{{.nodes = nodes,
                 .protocol = protocol,
                 .handles = {.timeout = 60s},
                 .seed = seed,
                 .shards = 2,
                 .repairs_replicas = true,
                 .has_probes = has_probes},
                program()} {
    crash_count() = 0;
    flaky_crashes_left() = 0;
    wall_clock_ticks() = 0;
    static_cast<void>(look("nobody"));
    cluster.run_for(2s);
  }

  Account deposit(Deposit message) {
    const auto result = cluster.call(money, std::move(message));
    REQUIRE_MESSAGE(result, quorate::error_message(result.error()));
    return *result;
  }
  /// The text of the error.
  std::string refused(Deposit message) {
    const auto result = cluster.call(money, std::move(message));
    REQUIRE(!result);
    return quorate::error_message(result.error());
  }
  Account look(const std::string& name) {
    const auto result = cluster.call(money, Look{name});
    REQUIRE_MESSAGE(result, quorate::error_message(result.error()));
    return *result;
  }

  splitting_cluster cluster;
  quorate::actor_handle<accounts> money = cluster.actor<accounts>("accounts");
  quorate::workflow_handle<transfers> runs = cluster.workflow<transfers>("transfers");
};

/// Its nodes are like embedded ones.
struct bank_without_probes : bank {
  explicit bank_without_probes(int nodes = 3) : bank{1, nodes, "mencius", false} {}
};

inline bool has_text(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace programs_test
