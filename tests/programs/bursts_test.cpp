// SPDX-License-Identifier: BSD-3-Clause
// One bug that meets many requests, a dead member, a new member or a rollout.
#include "tests/programs/bank.hpp"

namespace programs_test {

namespace {

/// The timers of the first `sound` accounts are due just before the others, which crash.
void fire_timers(bank& b, int sound, int crashing) {
  std::vector<quorate::test_cluster::reply<void>> replies;
  for (auto i = 0; i < sound + crashing; ++i) {
    const auto name = "timer" + std::to_string(i);
    replies.push_back(b.cluster.request(b.money, Remind{name, {name, 7, i < sound ? "" : "crash"}}));
    if (i + 1 == sound)
      b.cluster.run_for(50ms);
  }
  for (const auto& reply : replies)
    REQUIRE(reply.get());
  b.cluster.skip(2s);
  b.cluster.run_until_idle();
}

}  // namespace

TEST_CASE("a bug that meets many keys in several shards ends each node once, and no sound call fails") {
  bank b;
  for (auto key = 0; key < 40; ++key) {
    const auto name = "key" + std::to_string(key);
    CHECK(
        has_text(b.refused({name, 1, "crash"}), '"' + name + "\" has crashed or hung, and was not executed"));
    CHECK(b.deposit({name, 1}).amount == 1);
  }
  CHECK(crash_count() == 3);
  CHECK(b.cluster.handler_faults().size() == 2 * 3);  // a few examples from each shard
}

TEST_CASE("hundreds of crashing timers end each node once, and become dead letters") {
  bank b;
  fire_timers(b, 20, 300);
  CHECK(crash_count() <= 2 * 3);  // both shards may be in such a call
  CHECK(b.cluster.dead_letters().size() == 300);
  for (auto i = 0; i < 20; ++i)
    CHECK(b.look("timer" + std::to_string(i)).amount == 7);
}

TEST_CASE("without probes, a type is suspended after a few crashes, whatever their shards") {
  bank_without_probes b;
  for (auto key = 0; key < 20; ++key)
    b.refused({"key" + std::to_string(key), 1, "crash"});
  CHECK(crash_count() == 3 * 3);
  const auto error = b.refused({"ada", 1});
  CHECK(has_text(error, "for several keys"));
  CHECK(!has_text(error, "key0"));
  // Timers of other keys go on.
  REQUIRE(b.cluster.call(b.money, Remind{"ada", {"ada", 7}}));
  b.cluster.skip(2s);
  CHECK(b.look("ada").amount == 7);
  b.cluster.resume_handlers();
  CHECK(b.deposit({"ada", 1}).amount == 8);
}

TEST_CASE("without probes, crashing timers end each node a bounded number of times") {
  bank_without_probes b;
  fire_timers(b, 20, 100);
  CHECK(crash_count() <= 3 * 15);
  CHECK(b.cluster.dead_letters().size() == 100);
  for (auto i = 0; i < 20; ++i)
    CHECK(b.look("timer" + std::to_string(i)).amount == 7);
}

TEST_CASE("calls that pass their probes and crash all the same are bounded too") {
  bank b;
  for (auto key = 0; key < 20; ++key)
    b.refused({"key" + std::to_string(key), 1, "elusive"});
  CHECK(crash_count() == 3 * 3);
}

TEST_CASE("many runs that crash stop, and the others end") {
  bank b;
  std::vector<quorate::test_cluster::reply<bool>> starts;
  starts.reserve(60);
  for (auto i = 0; i < 60; ++i)
    starts.push_back(
        b.cluster.request(b.runs, Transfer{std::to_string(i), "ada", "bob", 1, i % 2 == 0 ? "crash" : ""}));
  for (const auto& reply : starts)
    REQUIRE(reply.get());
  b.cluster.run_until_idle();
  CHECK(crash_count() <= 2 * 3);
  CHECK(b.look("ada").amount == -60);
  CHECK(b.look("bob").amount == 30);
  CHECK(b.cluster.dead_letters().empty());
}

TEST_CASE("a majority refuses a crashing command, and the third member does not crash when it returns") {
  for (const auto has_probes : {true, false}) {
    bank b{1, 3, "mencius", has_probes};
    b.cluster.crash(3);
    CHECK(has_text(b.refused({"bob", 1, "crash"}), "has crashed"));
    CHECK(b.deposit({"ada", 1}).amount == 1);
    CHECK(crash_count() == 2);
    b.cluster.restart(3);
    b.cluster.run_for(5s);
    b.cluster.crash(1);
    CHECK(b.deposit({"ada", 1}).amount == 2);
    CHECK(crash_count() <= 3);
  }
}

TEST_CASE("a new member takes the records of the calls that have crashed the others") {
  bank_without_probes b;
  for (const auto* name : {"ada", "bob"})
    b.refused({name, 1, "crash"});
  b.cluster.resume_handlers();
  const auto before = crash_count();
  b.cluster.add_node();
  b.cluster.run_for(60s);
  CHECK(b.deposit({"ada", 1}).amount == 1);
  CHECK(crash_count() == before);
}

TEST_CASE("the first node with a release that crashes finds that out, and follows the others") {
  bank b;
  struct stop_rollout {};
  const auto after_first_node = [&] {
    CHECK(b.cluster.failed_samples(1).empty());
    CHECK(b.deposit({"ada", 1}).amount == 1);
    b.cluster.run_for(1s);
    throw stop_rollout{};
  };
  CHECK_THROWS_AS(b.cluster.roll_out(program({.is_broken = true}), after_first_node), stop_rollout);
  CHECK(b.cluster.failed_samples(1) == std::vector<std::string>{"ada"});
  CHECK(b.cluster.failed_samples(2).empty());
  CHECK(crash_count() == 0);
}

TEST_CASE("a call that also crashes the group's program fails no sample") {
  bank b;
  b.cluster.roll_out(program({.fee = 1}), [&] {
    b.refused({"ada", 1, "crash"});
    b.deposit({"ada", 1});
    b.cluster.run_for(1s);
    CHECK(b.cluster.failed_samples(1).empty());
  });
}

}  // namespace programs_test
