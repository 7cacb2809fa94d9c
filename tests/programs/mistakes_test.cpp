// SPDX-License-Identifier: BSD-3-Clause
// A changed release, a crash and a clock, each in a whole cluster.
#include "tests/programs/bank.hpp"

namespace programs_test {

using faults = std::vector<quorate::handler_fault>;

TEST_CASE("a release's results begin once a majority runs it, and end once a majority has rolled it back") {
  bank b;
  std::vector<std::int64_t> fees;
  const auto deposit = [&] { fees.push_back(b.deposit({"ada", 100}).fees); };
  b.cluster.roll_out(program({.fee = 1}), deposit);
  b.cluster.roll_out(program({.fee = 0}), deposit);
  CHECK(fees == std::vector<std::int64_t>{0, 1, 2, 3, 3, 3});
  CHECK(b.look("ada") == Account{597, 3, 6});
  CHECK(b.cluster.handler_faults().empty());
}

TEST_CASE("a node with a new program follows what the others have executed while it was down") {
  bank b;
  b.cluster.stop(1);
  for (auto count = 0; count < 20; ++count) {
    b.deposit({"ada", 100});
    b.cluster.run_for(500ms);
  }
  auto next = program({.fee = 1});
  next.push_back(quorate::replicate<accounts, Look>("statements"));
  b.cluster.restart(1, next);
  b.cluster.run_for(3s);
  // It has journaled those records, and so replays without its own handlers.
  b.cluster.crash(1);
  b.cluster.restart(1);
  b.cluster.run_for(3s);
  b.cluster.crash(2);
  CHECK(b.deposit({"ada", 100}) == Account{2'100, 0, 21});
  CHECK(b.cluster.handler_faults().empty());
}

TEST_CASE("a crashing command is refused and named, and repeating it ends no node") {
  for (const auto nodes : {1, 3}) {
    bank b{1, nodes};
    b.deposit({"bob", 5});
    const auto error = b.refused({"bob", 1, "crash"});
    CHECK(has_text(
        error, R"(message "programs_test::Deposit" of the actor "accounts" with the key "bob" has crashed)"));
    CHECK(crash_count() == nodes);
    CHECK(b.refused({"bob", 1, "crash"}) == error);
    CHECK(crash_count() == nodes);
    CHECK(b.look("bob").amount == 5);
    CHECK(b.deposit({"ada", 1}).amount == 1);
    CHECK(b.deposit({"bob", 1}).amount == 6);
    CHECK(b.cluster.handler_faults() == faults{{true, "accounts", "programs_test::Deposit", "bob"}});

    b.cluster.resume_handlers();
    b.refused({"bob", 1, "crash"});
    CHECK(crash_count() == 2 * nodes);
  }
}

TEST_CASE("without probes, a crashing command suspends its key") {
  bank_without_probes b;
  b.refused({"bob", 1, "crash"});
  CHECK(has_text(b.refused({"bob", 1}), "is suspended"));
  CHECK(b.deposit({"ada", 1}).amount == 1);
  CHECK(crash_count() == 3);
  b.cluster.resume_handlers();
  CHECK(b.deposit({"bob", 1}).amount == 1);
}

TEST_CASE("a member that a call has crashed alone is named, and takes the others' results from then on") {
  bank_without_probes b;
  const auto calls_of_deposit = [&b] {
    flaky_call_count() = 0;
    b.deposit({"bob", 1, "flaky"});
    b.cluster.run_for(5s);
    return flaky_call_count();
  };
  flaky_crashes_left() = 1;
  calls_of_deposit();
  CHECK(b.cluster.handler_faults() == faults{{true, "accounts", "programs_test::Deposit", "bob"}});
  CHECK(calls_of_deposit() == 2);
  for (auto node = 1; node <= 3; ++node) {
    b.cluster.crash(node);
    CHECK(calls_of_deposit() <= 2);
    b.cluster.restart(node);
    b.cluster.run_for(3s);
  }
  b.cluster.resume_handlers();
  CHECK(calls_of_deposit() == 3);
  CHECK(b.look("bob").amount == 6);
  CHECK(crash_count() == 1);
}

TEST_CASE("a call that has crashed a majority is suspended, although one member has executed it") {
  for (const auto& key : {std::string{"bob"}, std::string(500, 'k')}) {
    bank_without_probes b;
    flaky_crashes_left() = 2;
    b.deposit({key, 1, "flaky"});
    b.cluster.run_for(5s);
    CHECK(has_text(b.refused({key, 1, "flaky"}), "has crashed"));
    CHECK(b.look(key).amount == 1);
  }
}

TEST_CASE("a new program ends the suspensions") {
  bank_without_probes b;
  b.refused({"bob", 1, "crash"});
  b.cluster.roll_out(program({.is_fixed = true}));
  CHECK(b.cluster.handler_faults().empty());
  CHECK(b.deposit({"bob", 1, "crash"}).amount == 1);
}

TEST_CASE("a crashing timer becomes a dead letter, and the other timers of its batch run") {
  bank b;
  for (const auto* name : {"ada", "bob", "cy", "dan"})
    REQUIRE(b.cluster.call(b.money, Remind{name, {name, 7, name == std::string{"bob"} ? "crash" : ""}}));
  b.cluster.skip(2s);
  CHECK(crash_count() == 3);
  for (const auto* name : {"ada", "cy", "dan"})
    CHECK(b.look(name).amount == 7);
  const auto letters = b.cluster.dead_letters();
  REQUIRE(letters.size() == 1);
  CHECK(has_text(letters[0].reason, R"(with the key "bob" has crashed)"));
}

TEST_CASE("a crash stops one run, which continues with a fixed program") {
  bank b;
  REQUIRE(b.cluster.call(b.runs, Transfer{"bad", "ada", "bob", 10, "crash"}));
  REQUIRE(b.cluster.call(b.runs, Transfer{"good", "cy", "dan", 20}));
  b.cluster.run_until_idle();
  CHECK(b.look("dan").amount == 20);
  const auto shown = b.cluster.call(b.runs, quorate::show_run{"bad"});
  REQUIRE(shown);
  CHECK(shown->status == quorate::run_status::stopped);
  CHECK(has_text(shown->reason, "has crashed"));
  static_cast<void>(b.cluster.call(b.runs, quorate::retry_run{"bad"}));
  CHECK(crash_count() == 3);

  b.cluster.roll_out(program({.is_fixed = true}));
  REQUIRE(b.cluster.call(b.runs, quorate::retry_run{"bad"}));
  b.cluster.run_until_idle();
  CHECK(b.look("ada").amount == -10);
  CHECK(b.look("bob").amount == 10);
}

TEST_CASE("a handler that reads a clock is named, the replicas become equal, and it keeps working") {
  for (const auto nodes : {2, 3, 5}) {
    bank b{1, nodes};
    static_cast<void>(b.cluster.call(b.money, Deposit{"ada", 10, "clock", "bob"}));
    b.cluster.run_for(10s);
    CHECK(b.cluster.handler_faults() == faults{{false, "accounts", "programs_test::Deposit", "ada"}});
    const auto account = b.deposit({"ada", 10, "clock", "bob"});
    b.cluster.run_until_idle();
    for (auto node = 1; node <= nodes; ++node) {
      b.cluster.crash(node);
      b.cluster.restart(node);
      b.cluster.run_for(3s);
      CHECK(b.look("ada") == account);
    }
    CHECK(b.look("bob").amount == 20);
  }
}

TEST_CASE("nodes that crash just after a handler has read a clock start again") {
  for (const auto nodes : {1, 3}) {
    bank b{1, nodes};
    const auto reply = b.cluster.request(b.money, Deposit{"ada", 10, "clock"});
    b.cluster.run_for(1s);
    for (auto node = 1; node <= nodes; ++node)
      b.cluster.crash(node);
    for (auto node = 1; node <= nodes; ++node)
      b.cluster.restart(node);
    b.cluster.run_for(10s);
    CHECK(b.look("ada").amount == 10);
    CHECK((nodes > 1 || b.look("ada") == *reply.get()));
  }
}

TEST_CASE("a dispute that returns whenever it is cleared uses up no repairs") {
  bank b;
  for (auto round = 0; round < 5; ++round) {
    b.cluster.resume_handlers();
    static_cast<void>(b.cluster.call(b.money, Deposit{"ada", 10, "clock", "bob"}));
    b.cluster.run_for(10s);
  }
  b.cluster.crash(1);
  CHECK(b.look("bob").amount == 50);
  CHECK(b.look("ada").deposits == 5);
}

TEST_CASE("while programs differ, a command that writes too much fails alone") {
  bank b;
  std::vector<std::string> errors;
  b.cluster.roll_out(program({.fee = 1}), [&] {
    const auto stored = b.cluster.call(b.money, Store{"ada", errors.empty() ? 33 << 10 : 64});
    errors.push_back(stored ? "" : quorate::error_message(stored.error()));
  });
  CHECK(has_text(errors[0], "may write 32 MiB"));
  CHECK(errors[1].empty());
}

}  // namespace programs_test
