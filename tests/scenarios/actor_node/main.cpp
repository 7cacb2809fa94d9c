// SPDX-License-Identifier: BSD-3-Clause
// A node with replicated actors, for actors_test.py. With BANK_UPGRADED set, it is the program's next release.
// With BANK_TIMERS set, it has timers and messages between a keyspace and group 0. For POOLS, see pools.hpp,
// and for WORKFLOWS, workflows.hpp. With BANK_PAYOUTS set, it also has the workflow of the secrecy twins.
// With SHOP set, it has the programs of shop.hpp, inspection.hpp and WORKFLOWS=haggling, and no probes.
#include "quorate/messages.hpp"
#include "quorate/replicate.hpp"
#include "tests/scenarios/actor_node/bank.pb.h"
#include "tests/scenarios/actor_node/inspection.hpp"
#include "tests/scenarios/actor_node/pools.hpp"
#include "tests/scenarios/actor_node/shop.hpp"
#include "tests/scenarios/actor_node/workflows.hpp"
#include <quorate/process.hpp>

#include <algorithm>
#include <cstdlib>
#include <iterator>

struct Reminded {
  std::string account;
  std::optional<double> rate;
  std::map<std::string, std::vector<int>> history;
  QUORATE_FIELDS(Reminded, account, rate, history)
};
QUORATE_MESSAGES(Reminded)

namespace {

template <std::uint32_t Version>
struct accounts {
  static constexpr std::uint32_t version = Version;
  static constexpr bool in_every_keyspace = true;
  using split = quorate::split_rules<quorate::split_by_key<"balances">>;
  static std::string key(const bank::Deposit& deposit) { return deposit.account(); }
  static std::string key(const bank::GetBalance& get) { return get.account(); }

  [[nodiscard]] bank::Balance on(const bank::Deposit& deposit, quorate::state& state) const {
    auto balances = state.map<std::string, bank::Balance>("balances");
    auto balance = balances.get_or(deposit.account());
    balance.set_amount(balance.amount() + deposit.amount());
    balance.set_actor_version(state.version());
    balances.put(deposit.account(), balance);
    if (balance.amount() < 0)
      throw quorate::rejection{"The account would be overdrawn."};
    return balance;
  }
  [[nodiscard]] bank::Balance on(const bank::GetBalance& get, const quorate::state& state) const {
    return state.map<std::string, bank::Balance>("balances").get_or(get.account());
  }
  [[nodiscard]] std::size_t on(const bank::Count&, const quorate::state& state) const {
    return state.map<std::string, bank::Balance>("balances").scan().size();
  }
  void on(const bank::Wipe&, quorate::state& state) const {
    state.map<std::string, bank::Balance>("balances").clear();
  }
  [[nodiscard]] std::string on(const std::string& text, const quorate::state&) const { return text; }
};

struct savings_in_group_0 : accounts<1> {
  static constexpr bool in_every_keyspace = false;
  static constexpr std::string_view keyspace{};
};

struct accounts_without_rule : accounts<1> {
  using split = quorate::split_rules<>;
};

struct standing_orders {
  static constexpr std::string_view keyspace = "orders";
  static std::string key(const bank::Drip& drip) { return drip.account(); }

  void on(bank::Drip drip, quorate::state& state) const {
    bank::Deposit deposit;
    deposit.set_account(drip.account());
    deposit.set_amount(drip.left() > 0 ? 1 : -1);
    state.send<savings_in_group_0>("bank", deposit);
    drip.set_left(drip.left() - 1);
    if (drip.left() > 0)
      state.schedule("next", std::chrono::milliseconds{20}, drip);
  }
};

struct standing_orders_in_group_0 : standing_orders {
  static constexpr std::string_view keyspace{};
};

struct reminders {
  static constexpr bool in_every_keyspace = true;
  static std::string key(const bank::Remind& remind) { return remind.account(); }

  void on(bank::Remind remind, quorate::state& state) const {
    if (const std::chrono::milliseconds delay{remind.after_ms()}; delay.count() > 0) {
      remind.clear_after_ms();
      return state.schedule("due", delay, remind);
    }
    if (remind.account() == "broken")
      throw std::runtime_error{"a bug"};
    state.publish(remind);
    state.publish(Reminded{remind.account(), 1e-9, {{"a\x01", {1, 2}}}});
    if (remind.amount() == 0)
      return;
    bank::Deposit deposit;
    deposit.set_account(remind.account());
    deposit.set_amount(remind.amount());
    state.send<savings_in_group_0>("bank", deposit);
    bank::Drip drip;
    drip.set_account(remind.account());
    if (remind.amount() > 1'000)
      state.send<standing_orders>("orders", drip);
  }
};

/// Waits for a signal, and returns the amount.
struct payout {
  static constexpr bool in_every_keyspace = true;
  using signals = quorate::messages<bank::GetBalance>;
  static std::string key(const bank::Deposit& deposit) { return deposit.account(); }
  static std::string key(const bank::GetBalance& get) { return get.account(); }

  [[nodiscard]] std::int64_t run(const bank::Deposit& deposit, quorate::flow& flow) const {
    flow.receive<bank::GetBalance>();
    return deposit.amount();
  }
};

}  // namespace

int main(int argc, char** argv) {
  using namespace bank;
  if (const auto* mode = std::getenv("POOLS"))
    return pools::run(mode, argc, argv);
  quorate::begin_process();
  const auto has_shop = std::getenv("SHOP") != nullptr;
  // Without probes, a crash suspends its message.
  if (has_shop && std::getenv("QUORATE_PROBE_HELPER") != nullptr)
    return 1;
  quorate::program_parts parts;
  if (const auto* release = std::getenv("WORKFLOWS"))
    parts.actors = trips::workflows(release);
  else if (std::getenv("INSPECTION") != nullptr || has_shop)
    library::add_to(parts);
  else if (std::getenv("BANK_TIMERS") != nullptr)
    parts.actors = {quorate::replicate<savings_in_group_0, Deposit, GetBalance>("bank"),
                    quorate::replicate<standing_orders, Drip>("orders"),
                    quorate::replicate<reminders, Remind>("reminders"),
                    quorate::replicate<standing_orders_in_group_0, Drip>("local_orders")};
  else if (std::getenv("BANK_WITHOUT_RULE") != nullptr)
    parts.actors = {quorate::replicate<accounts_without_rule, Deposit>("bank")};
  else if (std::getenv("BANK_UPGRADED") == nullptr)
    parts.actors = {quorate::replicate<accounts<1>, Deposit, GetBalance, Count, std::string>("bank")};
  else
    parts.actors = {quorate::replicate<accounts<2>, Wipe, Count, GetBalance, Deposit>("bank"),
                    quorate::replicate<accounts<2>, Deposit>("savings")};
  if (std::getenv("BANK_PAYOUTS") != nullptr)
    parts.actors.push_back(quorate::make_workflow<payout>("payout"));
  if (has_shop) {
    shop::add_to(parts);
    std::ranges::move(trips::workflows("haggling"), std::back_inserter(parts.actors));
  }
  return quorate::run_process(argc, argv, std::move(parts));
}
