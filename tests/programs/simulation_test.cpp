// SPDX-License-Identifier: BSD-3-Clause
// Releases, crashing handlers, clocks and hidden changes among other faults, with each protocol. No money may be lost or made.
#include "tests/programs/bank.hpp"
#include "tests/tier.hpp"

namespace programs_test {

namespace {

class bank_simulation {
public:
  bank_simulation(std::uint64_t seed, const std::string& protocol)
      : random_(seed), nodes_(seed % 5 == 0 ? 5 : 3), has_probes_(seed % 4 != 0),
        b_(seed, nodes_, protocol, has_probes_) {}

  void run(bool with_clocks) {
    with_clocks_ = with_clocks;
    b_.cluster.set_network_faults({.loss_percent = 2, .duplicate_percent = 2, .delay_max = 3ms});
    for (auto round = 0; round < 6; ++round)
      strike();
    b_.cluster.set_network_faults({});
    check();
  }

private:
  std::string any_account() { return "account" + std::to_string(random_.below(account_count)); }

  void send_load() {
    for (auto left = random_.below(8); left > 0; --left) {
      const auto number = std::to_string(deposits_.size() + transfers_.size());
      if (random_.chance(30)) {
        transfers_.emplace_back(
            "run" + number,
            b_.cluster.request(b_.runs, Transfer{"run" + number, any_account(), any_account(), 7}));
      } else {
        const auto name = "single" + number;
        const auto* mistake = with_clocks_ && random_.chance(20) ? "clock" : "";
        deposits_.emplace_back(
            name, b_.cluster.request(b_.money,
                                     Deposit{name, 100, mistake, random_.chance(50) ? any_account() : ""}));
      }
      b_.cluster.run_for(std::chrono::milliseconds{random_.below(30)});
    }
  }

  void bounce_node() {
    const auto node = 1 + static_cast<int>(random_.below(static_cast<std::uint64_t>(nodes_)));
    send_load();
    if (random_.chance(25))
      b_.cluster.stop(node);
    else if (with_clocks_)  // a power loss may undo a result that is not deterministic
      b_.cluster.kill(node);
    else
      b_.cluster.crash(node);
    send_load();
    if (!with_clocks_ && has_probes_ && random_.chance(30))
      send_burst();
    b_.cluster.run_for(std::chrono::milliseconds{random_.below(3'000)});
    b_.cluster.restart(node);
  }

  /// With a fee that the program's ID does not show.
  void change_setting() {
    const auto node = 1 + static_cast<int>(random_.below(static_cast<std::uint64_t>(nodes_)));
    b_.cluster.stop(node);
    b_.cluster.restart(node, program({.fee = static_cast<std::int64_t>(random_.below(2))}));
    send_load();
  }

  /// Commands and timers that crash, among sound ones.
  void send_burst() {
    for (auto left = 1 + random_.below(20); left > 0; --left) {
      const Deposit bad{"burst" + std::to_string(random_.below(1'000)), 100, "crash"};
      if (random_.chance(50))
        refusals_.push_back(b_.cluster.request(b_.money, bad));
      else
        static_cast<void>(b_.cluster.request(b_.money, Remind{bad.name, bad}));
      if (random_.chance(20))
        send_load();
    }
  }

  /// It goes on during whatever comes next.
  void maybe_reshape() {
    if (random_.chance(8) && nodes_ < 5)
      nodes_ = b_.cluster.add_node();
    else if (random_.chance(12))
      split();
  }

  void split() {
    b_.cluster.split(random_.chance(50) ? "accounts" : "transfers", 4);
    // A dispute that begins just before the seal needs an administrator.
    if (with_clocks_)
      b_.cluster.run_for(1s);
  }

  void strike() {
    maybe_reshape();
    send_load();
    const auto draw = random_.below(10);
    if (draw < 4) {
      ++releases_;
      b_.cluster.roll_out(program({.fee = static_cast<std::int64_t>(random_.below(3))}), [this] {
        maybe_reshape();
        if (random_.chance(30))
          bounce_node();
        send_load();
        b_.cluster.run_for(1s);
      });
    } else if (draw < 6) {
      bounce_node();
    } else if (draw < 7) {
      b_.cluster.partition({1 + static_cast<int>(random_.below(3))});
      send_load();
      b_.cluster.run_for(2s);
      b_.cluster.heal();
    } else if (with_clocks_) {
      change_setting();
    } else if (has_probes_ && draw < 9 && random_.chance(70)) {
      send_burst();
    } else if (poisoned_ < 2 && draw < 8) {
      flaky_crashes_left() = 1 + static_cast<int>(random_.below(2));
      const auto name = "poison" + std::to_string(++poisoned_);
      deposits_.emplace_back(name, b_.cluster.request(b_.money, Deposit{name, 100, "flaky"}));
      send_load();
    } else if (poisoned_ < 2) {
      const auto reply =
          b_.cluster.request(b_.money, Deposit{"poison" + std::to_string(++poisoned_), 100, "crash"});
      send_load();
      CHECK(!reply.get());
    }
    b_.cluster.run_for(2s);
  }

  void check() {
    std::vector<caf::expected<Account>> results;
    results.reserve(deposits_.size());
    for (const auto& [name, reply] : deposits_)
      results.push_back(reply.get());
    for (const auto& [name, reply] : transfers_)
      static_cast<void>(reply.get());
    b_.cluster.run_for(10s);
    b_.cluster.run_until_idle();
    std::int64_t paid_in = 0;
    std::int64_t found = 0;
    for (std::size_t i = 0; i < deposits_.size(); ++i) {
      const auto account = b_.look(deposits_[i].first);
      CHECK(account.deposits <= 1);
      CHECK((!results[i] || account.deposits == 1));
      CHECK((!results[i] || *results[i] == account));
      // Two crashes suspend no type, and with probes no number of them does.
      CHECK((results[i] || deposits_[i].first.starts_with("poison") ||
             !has_text(quorate::error_message(results[i].error()), "has crashed")));
      paid_in += 100 * account.deposits;
      found += account.amount + account.fees;
    }
    for (std::uint64_t i = 0; i < account_count; ++i) {
      const auto account = b_.look("account" + std::to_string(i));
      found += account.amount + account.fees;
    }
    CHECK(found == paid_in);
    for (const auto& [name, reply] : transfers_)
      CHECK((!reply.get() || b_.cluster.call(b_.runs, quorate::await_run{name, 1s})));
    for (const auto& reply : refusals_)
      CHECK(!reply.get());
    // Each release learns of the bug anew.
    CHECK(crash_count() <= 2 * nodes_ * (1 + releases_) + nodes_ * poisoned_);
    for (const auto& fault : b_.cluster.handler_faults())
      CHECK((fault.has_crashed || with_clocks_));
  }

  static constexpr std::uint64_t account_count = 5;

  quorate::prng random_;
  int nodes_;
  bool has_probes_;
  bank b_;
  bool with_clocks_ = false;
  int poisoned_ = 0;
  int releases_ = 0;
  std::vector<quorate::test_cluster::reply<Account>> refusals_;
  std::vector<std::pair<std::string, quorate::test_cluster::reply<Account>>> deposits_;
  std::vector<std::pair<std::string, quorate::test_cluster::reply<bool>>> transfers_;
};

void simulate_banks(bool with_clocks) {
  const std::array<std::string, 3> protocols{"mencius", "paxos", "raft"};
  for (std::uint64_t seed = 1; seed <= quorate::testing::seeds_for_tier(180); ++seed) {
    INFO("seed ", seed);
    CHECK_NOTHROW(bank_simulation(seed, protocols.at(seed % protocols.size())).run(with_clocks));
  }
}

}  // namespace

TEST_CASE("changed releases and crashing handlers undo no result, and lose or repeat no message") {
  simulate_banks(false);
}

TEST_CASE("a clock or a hidden setting in a handler undoes no response, and loses or repeats no message") {
  simulate_banks(true);
}

}  // namespace programs_test
