// SPDX-License-Identifier: BSD-3-Clause
// Time, timers, messages and events of replicated actors, in whole clusters with seeded faults.
#include "tests/api/effects_bank.hpp"

#include <doctest/doctest.h>

namespace api_test::effects {

TEST_CASE("an actor with a keyspace runs only there, and clients cannot send its internal messages") {
  branch b;
  const auto astray = b.cluster.call(b.cluster.actor<bank>("bank", ""), Act{"a", "now"});
  CHECK(mentions(quorate::error_message(astray.error()), "/keyspaces/accounts/actors/bank"));
  CHECK(!b.cluster.call(b.cluster.actor<bank>("bank", ""), Look{"a"}));
  CHECK(!b.cluster.call(b.cluster.actor<bank, Credit>("bank"), Credit{"a", "thief", 100, 1}));
  CHECK(b.look("a").balance == 0);
}

TEST_CASE("the time of handlers follows a majority of the clocks, and never goes back") {
  branch b;
  b.cluster.set_wall_clock(1, 24h);
  b.cluster.set_wall_clock(3, -24h);
  for (auto i = 0; i < 12; ++i) {
    const auto before = b.now_ms();
    const auto seen = b.act("now", "k" + std::to_string(i));
    CHECK((seen > before - 100 && seen <= b.now_ms()));
    CHECK(std::abs(b.look("k" + std::to_string(i)).now_ms - b.now_ms()) < 100);
  }
  const auto latest = b.act("now");
  b.cluster.set_wall_clock(1, -24h);
  b.cluster.run_for(5s);
  const auto stuck = b.act("now");
  CHECK(stuck == latest);
  CHECK(b.act("random") != b.act("random"));
}

TEST_CASE("a node with a wrong clock that has heard no other does not move the time") {
  for (auto wrong = 1; wrong <= 3; ++wrong) {
    branch b;
    b.act("now");
    // The shards fall asleep, and their members stop reporting.
    b.cluster.run_for(60s);
    b.cluster.set_wall_clock(wrong, 24h);
    for (auto i = 0; i < 8; ++i) {
      const auto seen = b.act("now", "k" + std::to_string(i));
      CHECK(seen <= b.now_ms());
    }
  }
}

TEST_CASE("a timer runs once and on time, unless it is replaced, cancelled or cleared") {
  branch b;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 1, 1'000}));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 2, 2'000}));
  b.cluster.run_for(1'900ms);
  CHECK(b.look("a").sent == 0);
  b.cluster.run_for(150ms);
  CHECK(b.look("a").balance == -2);

  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 4, 1'000}));
  CHECK(b.act("cancel") == 1);
  CHECK(b.act("cancel") == 0);
  REQUIRE(b.cluster.call(b.accounts, Transfer{"c", "b", 8, 1'000}));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"cc", "b", 16, 1'000}));
  b.act("clear", "c");
  b.cluster.skip(1h);
  CHECK(b.look("b").balance == 18);
  b.act("clear", "b");
  CHECK(b.look("b").balance == 0);
  CHECK(b.look("a").faults == 0);
}

TEST_CASE("a sleeping shard wakes for its timer") {
  branch b;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 1, 90'000}));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "c", 2, 30 * 86'400'000LL}));
  // Only group 0 is asked, so that no request wakes the shard.
  b.cluster.run_for(89s);
  CHECK(b.recorded() == 0);
  b.cluster.run_for(3s);
  CHECK(b.recorded() == 1);
  b.cluster.run_for(60s);
  for (auto node = 1; node <= 3; ++node)
    b.cluster.set_wall_clock(node, 31 * 24h);
  b.cluster.run_for(10s);
  CHECK(b.recorded() == 3);
}

TEST_CASE("a rejected message returns to its sender or becomes a dead letter, and its effects are undone") {
  branch b;
  CHECK(!b.cluster.call(b.accounts, Transfer{"a", "b", 13}));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "closed", 5}));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 13, 1}));
  b.act("poison");
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "c", 7}));
  b.cluster.skip(1s);
  CHECK(b.look("a").balance == -7);
  CHECK(b.look("a").refund_reason == "the account is closed");
  CHECK(b.look("closed").balance == 0);
  CHECK(b.recorded() == 7);
  const auto dead = b.cluster.dead_letters();
  REQUIRE(dead.size() == 2);
  CHECK((dead[0].actor == "ledger" && dead[0].reason == "The handler threw an exception."));
  CHECK(quorate::decode_value<Record>(dead[0].message).value_or(Record{}).amount == -1);
  CHECK((dead[1].timer == "to b" && dead[1].key == "a" && dead[1].reason == "unlucky"));
}

TEST_CASE("effects beyond their limits reject the command") {
  branch b;
  CHECK(mentions(b.refusal("misspell"), "\"legder\" has no command"));
  CHECK(mentions(b.refusal("foreign timer"), "\"bank\" has no command"));
  CHECK(mentions(b.refusal("forever"), "10 years"));
  CHECK(mentions(b.refusal("too many"), "1,000"));
  for (auto i = 0; i < 6; ++i)
    b.act("many");
  b.cluster.run_until_idle();
  CHECK(b.recorded() == 6'000);
}

TEST_CASE("a command with an idempotency key runs once, and a local query needs no majority") {
  branch b;
  for (auto i = 0; i < 2; ++i)
    REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 5}, {.idempotency_key = "once"}));
  CHECK(!b.cluster.call(b.accounts, Transfer{"a", "b", 6}, {.idempotency_key = "once"}));
  CHECK(!b.cluster.call(b.accounts, Transfer{"a", "b", 7}, {.local = true}));
  const auto answers = b.cluster.ask_every_shard<bank>("bank", Record{9});
  REQUIRE(answers);
  CHECK(*answers == std::vector<std::int64_t>(4, 9));
  b.cluster.run_until_idle();
  b.cluster.crash(2);
  b.cluster.crash(3);
  b.cluster.run_for(3s);
  const auto stale = b.cluster.call(b.accounts, Look{"a"}, {.local = true});
  REQUIRE(stale);
  CHECK(stale->balance == -5);
}

/// Each replica stores another number.
struct unsound {
  std::shared_ptr<std::int64_t> calls = std::make_shared<std::int64_t>();
  void on(const Record&, state& rows) const { rows.value<std::int64_t>("calls").put(++*calls); }
};

TEST_CASE("the fixture throws when replicas differ") {
  quorate::test_cluster cluster{{.seed = 5}, quorate::replicate<unsound, Record>("unsound")};
  std::string thrown;
  try {
    static_cast<void>(cluster.call(cluster.actor<unsound>("unsound"), Record{}));
    cluster.run_for(3s);
  } catch (const std::runtime_error& e) {
    thrown = e.what();
  }
  CHECK(mentions(thrown, "seed 5"));
  CHECK(mentions(thrown, "unsound"));
}

TEST_CASE("a node that restarts at once does not share its disk with its earlier actors") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    branch b{{.seed = seed}};
    quorate::prng random{seed};
    b.act("now");
    for (auto round = 0; round < 30; ++round) {
      const auto reply = b.cluster.request(b.accounts, Transfer{"a", "b", 1});
      static_cast<void>(b.cluster.run_until([steps = random.below(120)]() mutable { return steps-- == 0; }));
      b.cluster.crash(1 + round % 3);
      b.cluster.restart(1 + round % 3);
      REQUIRE(reply.get());
    }
    b.cluster.skip(1min);
    b.cluster.run_for(3s);
    CHECK(b.look("b").balance == 30);
  }
}

/// The next release of `ledger`, with a new command.
struct reminding_ledger : ledger {
  using ledger::on;
  void on(const Act&, state& rows) const { rows.schedule("later", 1h, Record{5}); }
};

TEST_CASE("a rolling upgrade and a new node enable a command, and keep its timers") {
  const auto next_release = quorate::replicate<reminding_ledger, Record, Act>("ledger");
  quorate::test_cluster cluster{{}, quorate::replicate<ledger, Record>("ledger")};
  const auto book = cluster.actor<reminding_ledger>("ledger");
  CHECK(cluster.add_node() == 4);
  for (auto node = 1; node <= 4; ++node) {
    CHECK(!cluster.call(book, Act{}));
    cluster.restart(node, next_release);
    cluster.run_for(2s);
  }
  REQUIRE(cluster.call(book, Act{}));
  CHECK(cluster.add_node() == 5);
  cluster.crash(1);
  cluster.crash(2);
  cluster.skip(2h);
  CHECK(cluster.call(book, Record{0}) == 5);

  const auto go_back = [&] {
    cluster.restart(1, quorate::replicate<ledger, Record>("ledger"));
    cluster.run_for(5s);
  };
  CHECK_THROWS_WITH_AS(go_back(), doctest::Contains{"which this program lacks"}, std::runtime_error);
}

TEST_CASE("timers move with their shards to a new node") {
  branch b;
  for (auto i = 0; i < 20; ++i)
    REQUIRE(b.cluster.call(b.accounts, Transfer{"t" + std::to_string(i), "b", 1, 60'000}));
  CHECK(b.cluster.add_node() == 4);
  b.cluster.run_for(20s);
  b.cluster.crash(1);
  b.cluster.skip(1min);
  CHECK(b.look("b").balance == 20);
  b.cluster.crash(2);
  CHECK_THROWS_AS(b.cluster.add_node(), std::runtime_error);
}

/// Returns the sum of the transfers that were acknowledged and of those that may have been executed.
std::pair<std::int64_t, std::int64_t> transfer_under_faults(branch& b, quorate::prng& random) {
  const auto any_account = [&] { return "k" + std::to_string(random.below(8)); };
  std::vector<std::pair<std::int64_t, quorate::test_cluster::reply<void>>> transfers;
  b.cluster.set_network_faults({.loss_percent = 2, .duplicate_percent = 5, .delay_max = 5ms});
  for (auto round = 0; round < 8; ++round) {
    const auto node = static_cast<int>(random.between(1, 3));
    for (auto i = 0; i < 10; ++i) {
      const auto amount = static_cast<std::int64_t>(random.between(1, 9));
      // Timers of one name replace each other, so each delayed transfer has a payer of its own.
      const auto delayed = random.chance(30);
      const Transfer transfer{delayed ? "t" + std::to_string(transfers.size()) : any_account(),
                              random.chance(10) ? "closed" : any_account(), amount,
                              delayed ? static_cast<std::int64_t>(random.between(1, 3'000)) : 0};
      transfers.emplace_back(transfer.to == "closed" ? 0 : amount, b.cluster.request(b.accounts, transfer));
    }
    b.cluster.run_for(random.below(40) * 1ms);
    if (random.chance(50))
      b.cluster.crash(node);
    else
      b.cluster.partition({node});
    b.cluster.run_for(random.below(1'200) * 1ms);
    b.cluster.restart(node);
    b.cluster.heal();
  }
  b.cluster.set_network_faults({});
  std::pair<std::int64_t, std::int64_t> sums;
  for (const auto& [amount, reply] : transfers) {
    const auto result = reply.get();
    sums.first += result ? amount : 0;
    sums.second +=
        result || quorate::classify(result.error()) == quorate::request_error::unknown_outcome ? amount : 0;
  }
  return sums;
}

TEST_CASE("timers and messages take effect exactly once and in order through crashes and partitions") {
  for (const std::string protocol : {"mencius", "paxos", "raft"})
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      INFO(protocol, " with seed ", seed);
      branch b{{.protocol = protocol, .seed = seed}};
      b.act("now");
      const listener worker{b};
      REQUIRE((b.cluster.consume<bank, Credit>("bank", "audit", worker.actor)));
      quorate::prng random{seed};
      const auto [acknowledged, possible] = transfer_under_faults(b, random);
      b.cluster.skip(1min);
      std::int64_t sum = 0;
      for (auto i = 0; i < 88; ++i) {
        const auto account = b.look(i < 80 ? "t" + std::to_string(i) : "k" + std::to_string(i - 80));
        sum += account.balance;
        CHECK((account.faults == 0 && (i >= 80 || account.sent <= 1)));
      }
      CHECK(sum == 0);
      CHECK(acknowledged > 100);
      CHECK((b.recorded() >= acknowledged && b.recorded() <= possible));
      CHECK(b.cluster.dead_letters().empty());
      CHECK(b.cluster.run_until([&, total = b.recorded()] { return worker.sum() == total; }));
    }
}

}  // namespace api_test::effects
