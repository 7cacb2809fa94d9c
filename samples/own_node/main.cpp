// SPDX-License-Identifier: BSD-3-Clause
// A node of our own: node_runtime with one more state machine, a bank.

#include <quorate/process.hpp>

#include <sstream>

using namespace quorate;

/// A command's key is an account. "deposit 12" adds to it, "move bob 5" moves some of it; both answer what is left there. A
/// query is an account.
struct bank : state_machine {
  std::string_view name() const override { return "bank"; }

  static long balance(const store_view& accounts, std::string_view who) {
    return std::stol(accounts.get(who).value_or("0"));
  }

  void apply(log_index, std::span<const command_view> commands, machine_state& accounts,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands) {
      std::istringstream words{std::string{c.body}};
      std::string verb, to;
      long amount = 0;
      words >> verb;
      if (verb == "move")
        words >> to;
      // What is thrown here is the command's answer, and undoes what it has done.
      if (!(words >> amount) || !(words >> std::ws).eof() || amount < 0 || amount > 1'000'000'000 ||
          (verb != "move" && verb != "deposit"))
        throw std::invalid_argument{"say: deposit AMOUNT, or: move ACCOUNT AMOUNT"};
      auto own = balance(accounts, c.key) + (verb == "deposit" ? amount : -amount);
      if (own < 0)
        throw std::invalid_argument{"there is not enough on this account"};
      accounts.put(std::string{c.key}, std::to_string(own));
      if (verb == "move")
        accounts.put(to, std::to_string(balance(accounts, to) + amount));
      answers.push_back({errc::ok, std::to_string(balance(accounts, c.key))});
    }
  }

  // The accounts that a request touches. Grants are checked against them, and in a keyspace they must share a
  // tag.
  std::vector<access_need> needs(const command_view& c) const override {
    std::vector accounts{access_need::key(access_verb::write, c.key)};
    std::istringstream words{std::string{c.body}};
    if (std::string verb, to; words >> verb >> to && verb == "move")
      accounts.push_back(access_need::key(access_verb::write, to));
    return accounts;
  }
  std::vector<access_need> needs_to_ask(std::string_view account) const override {
    return {access_need::key(access_verb::read, account)};
  }

  machine_answer query(std::string_view account, const store_view& accounts) const override {
    return {errc::ok, std::to_string(balance(accounts, account))};
  }
};

int main(int argc, char** argv) {
  begin_process();
  return run_process(argc, argv,
                     {.machines = {{"bank", "accounts", [] { return std::make_unique<bank>(); }}}});
}
