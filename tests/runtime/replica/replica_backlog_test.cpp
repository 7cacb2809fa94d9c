// SPDX-License-Identifier: BSD-3-Clause
// A replica whose executor is behind its log.
#include "tests/runtime/replica/held_threads.hpp"
#include "tests/runtime/replica/replica_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::replica_backlog_test {

namespace {

/// It has executed batch 0, which opened `session`.
struct slow_replica : replica_fixture {
  explicit slow_replica(log_limits limits = {}, std::size_t cached_bytes = 1'000'000)
      : replica_fixture(limits) {
    adjust = [this, cached_bytes](replica_setup& setup) {
      setup.threads = threads;
      setup.protocol = "mencius";
      setup.memory.set("replica.deferred_bytes_max", cached_bytes);
      last_setup = setup;
    };
    restart();
    session = open();
    drain();
  }
  void finish() {
    on(n1, batch_executed{threads->run()});
    role().role.verify();
  }
  /// Returns the number of journal reads.
  int drain() {
    auto reads = 0;
    while (threads->work) {
      finish();
      if (!role().wanted<read_effect>().empty()) {
        read();
        ++reads;
      }
    }
    return reads;
  }
  void seal() {
    wire::Change change;
    change.set_kind(wire::Change::RECONFIGURE);
    change.set_protocol("mencius");
    change.set_level(level_implied);
    change.add_seats()->set_id(1);
    change.add_seats()->set_id(2);
    command c;
    c.kind = command_kind::change_cluster;
    c.body = payload{change.SerializeAsString()};
    deliver({c});
  }
  /// Does to the journal what a forced recovery does, and restarts.
  void execute_offline() {
    journal.crash(0);
    state.crash();
    replica stopped{last_setup};
    stopped.recover(*journal.view(space));
    REQUIRE(!journal.commit(stopped.execute_backlog(*journal.view(space)), true));
    crash(0);
  }
  [[nodiscard]] int backlog_rows() const {
    auto rows = 0;
    journal.view(space)->scan("b", "c", [&](journal_row&&) { return ++rows > 0; });
    return rows;
  }

  std::shared_ptr<held_threads> threads = std::make_shared<held_threads>();
  replica_setup last_setup;
  session_id session;
};

}  // namespace

TEST_CASE("ticks run during a batch, and make the waiting batches durable") {
  slow_replica r;
  r.count(r.session, 0, 5);
  r.pass_and_tick();
  CHECK(r.sent<replica_stats>().at(0).backlog == 5);
  SUBCASE("a restart executes them without the protocol") {
    r.crash(0);
    CHECK(r.role().role.epochs_to_run().at(0).at == cursor{6});
    r.tick();
    r.drain();
  }
  SUBCASE("a forced recovery keeps them") {
    r.execute_offline();
  }
  CHECK(r.next() == 6);
  CHECK(r.value_of("x") == "5");
  CHECK(r.backlog_rows() == 0);
}

TEST_CASE("logged batches after a seal are never executed") {
  slow_replica r;
  r.count(r.session, 0, 1);
  r.seal();
  r.count(r.session, 1, 4);
  r.pass_and_tick();
  SUBCASE("while running") {
    r.drain();
  }
  SUBCASE("after a restart") {
    r.crash(0);
    r.tick();
    r.drain();
  }
  SUBCASE("in a forced recovery") {
    r.execute_offline();
  }
  CHECK(r.role().role.newest().number() == 1);
  CHECK(r.next() == 3);
  CHECK(r.value_of("x") == "1");
  CHECK(r.backlog_rows() == 0);
}

TEST_CASE("batches beyond the memory limit are read back from the journal") {
  slow_replica r{{}, 100};
  r.count(r.session, 0, 9);
  CHECK(r.drain() > 0);
  CHECK(r.value_of("x") == "9");
}

TEST_CASE("a full backlog skips deliveries and barriers, and requests them again") {
  slow_replica r{{.entries_max = 2}};
  r.on(n1, queries{{{token{7}, true, payload{"x"}}}});
  const auto asked = r.sent<barrier>().at(0).id;
  r.count(r.session, 0, 9);
  r.on(n1, reached{asked});
  r.drain();
  CHECK(r.sent<read_job>().empty());
  CHECK(r.sent<fast_forward>().at(0).at == cursor{4});
  CHECK(r.value_of("x") == "3");
}

TEST_CASE("a read waits for the batches before its barrier, unless a seal voids it") {
  for (const auto seals : {false, true}) {
    slow_replica r;
    r.on(n1, queries{{{token{7}, true, payload{"x"}}}});
    const auto asked = r.sent<barrier>().at(0).id;
    r.count(r.session, 0, 1);
    seals ? r.seal() : r.count(r.session, 1, 2);
    r.on(n1, reached{asked});
    r.count(r.session, 2, 3);
    r.finish();
    CHECK(r.sent<read_job>().empty());
    r.finish();
    CHECK(r.sent<read_job>().empty() == seals);
  }
}

TEST_CASE("a command that expires during a batch is withdrawn, and others wait for one batch only") {
  slow_replica r;
  r.count(r.session, 0, 3);
  const auto late = count_command(r.session, 3, "x");
  const auto kept = count_command(r.session, 4, "x");
  r.on(n1, submission{{late, kept}});
  r.on(n1, withdraw{{late.id}, token{9}});
  r.on(n1, proposal_withdrawn{{}, r.sent<withdraw_proposal>().at(0).id});
  CHECK(r.sent<withdrawn>().at(0).ids == std::vector{late.id});
  r.finish();
  const auto proposed = r.sent<propose>().at(0).commands;
  REQUIRE(proposed.size() == 1);
  CHECK(proposed[0].id == kept.id);
}

}  // namespace quorate::testing::replica_backlog_test
