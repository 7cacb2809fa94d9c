// SPDX-License-Identifier: BSD-3-Clause
// A node with the actor and the workflow that are compared with Restate's in restate_bank.mjs.
#include <quorate/process.hpp>
#include <quorate/quorate.hpp>

struct Deposit {
  std::string account;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Deposit, account, amount)
};
struct GetBalance {
  std::string account;
  QUORATE_FIELDS(GetBalance, account)
};
struct Payout {
  std::string run;
  std::string customer;
  QUORATE_FIELDS(Payout, run, customer)
};
QUORATE_MESSAGES(Deposit, GetBalance, Payout)

namespace {

struct account {
  static constexpr std::string_view keyspace = "bank";
  static std::string key(const Deposit& deposit) { return deposit.account; }
  static std::string key(const GetBalance& get) { return get.account; }

  [[nodiscard]] std::int64_t on(const Deposit& deposit, quorate::state& state) const {
    auto balance = state.entity().value<std::int64_t>("balance");
    const auto sum = balance.get_or() + deposit.amount;
    balance.put(sum);
    return sum;
  }
  [[nodiscard]] std::int64_t on(const GetBalance&, const quorate::state& state) const {
    return state.entity().value<std::int64_t>("balance").get_or();
  }
};

/// Deposits into a customer's three accounts, one after the other, and returns the sum of their balances.
struct payout {
  static constexpr std::string_view keyspace = "bank";
  static std::string key(const Payout& input) { return input.run; }

  [[nodiscard]] std::int64_t run(const Payout& input, quorate::flow& flow) const {
    std::int64_t sum = 0;
    for (const auto* suffix : {"a", "b", "c"})
      sum += *flow.ask<account>("account", Deposit{input.customer + suffix, 1});
    return sum;
  }
};

}  // namespace

int main(int argc, char** argv) {
  quorate::begin_process();
  quorate::program_parts parts;
  parts.actors = {quorate::replicate<account, Deposit, GetBalance>("account"),
                  quorate::make_workflow<payout>("payout")};
  return quorate::run_process(argc, argv, std::move(parts));
}
