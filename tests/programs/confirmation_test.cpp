// SPDX-License-Identifier: BSD-3-Clause
// No client sees a result that a majority has not computed.
#include "tests/programs/bank.hpp"

namespace programs_test {

TEST_CASE("a response that has read a clock is the stored one, or an error") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    bank b{seed};
    const auto name = "account" + std::to_string(seed);
    const auto result = b.cluster.call(b.money, Deposit{name, 10, "clock"});
    b.cluster.run_for(10s);
    CHECK((!result || *result == b.look(name)));
  }
}

TEST_CASE("a change that the program's ID hides undoes no response and no read") {
  for (auto changed = 1; changed <= 3; ++changed) {
    bank b;
    b.cluster.stop(changed);
    b.cluster.restart(changed, program({.fee = 1}));
    b.cluster.run_for(3s);
    std::map<std::string, std::vector<caf::expected<Account>>> shown;
    for (const auto* name : {"ada", "bob", "cy", "dan"}) {
      const auto deposit = b.cluster.request(b.money, Deposit{name, 10});
      b.cluster.run_for(1ms);
      shown[name] = {b.cluster.call(b.money, Look{name}), deposit.get()};
    }
    b.cluster.run_for(10s);
    for (const auto& [name, results] : shown)
      for (const auto& result : results)
        CHECK((!result || result->deposits == 0 || *result == b.look(name)));
  }
}

TEST_CASE("two members that differ show nothing until the third is back, and the error says why") {
  bank b;
  b.cluster.crash(3);
  b.cluster.stop(2);
  b.cluster.restart(2, program({.fee = 1}));
  b.cluster.run_for(3s);
  const auto error = b.refused({"ada", 10});
  CHECK_MESSAGE(has_text(error, "no majority agrees"), error);
  CHECK(!b.cluster.call(b.money, Look{"ada"}));
  b.cluster.restart(3);
  b.cluster.run_for(10s);
  CHECK(b.look("ada") == Account{10, 0, 1});
}

TEST_CASE("a lone command waits for no timer, with any protocol and beside a dead member") {
  for (const auto* protocol : {"mencius", "paxos", "raft"}) {
    bank b{1, 3, protocol};
    b.cluster.crash(3);
    b.deposit({"ada", 1});
    b.cluster.run_for(5s);
    b.deposit({"ada", 1});
    for (auto round = 0; round < 5; ++round) {
      b.cluster.run_for(130ms);
      const auto reply = b.cluster.request(b.money, Deposit{"ada", 1});
      b.cluster.run_for(10ms);
      CHECK_MESSAGE(reply.ready(), protocol);
    }
  }
}

}  // namespace programs_test
