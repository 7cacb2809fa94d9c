// SPDX-License-Identifier: BSD-3-Clause
// A node with replicated actors, for actors_test.py. With BANK_UPGRADED set, it is the program's next release.
#include "quorate/replicate.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "tests/scenarios/actor_node/bank.pb.h"

#include <cstdlib>

namespace {

template <std::uint32_t Version>
struct accounts {
  static constexpr std::uint32_t version = Version;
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

}  // namespace

int main(int argc, char** argv) {
  using namespace bank;
  quorate::begin_process();
  quorate::program_parts parts;
  if (std::getenv("BANK_UPGRADED") == nullptr)
    parts.actors = {quorate::replicate<accounts<1>, Deposit, GetBalance, Count, std::string>("bank")};
  else
    parts.actors = {quorate::replicate<accounts<2>, Wipe, Count, GetBalance, Deposit>("bank"),
                    quorate::replicate<accounts<2>, Deposit>("savings")};
  return quorate::run_process(argc, argv, std::move(parts));
}
