// SPDX-License-Identifier: BSD-3-Clause
// Quarantine and repair, without a replica.
#include "runtime/replica/quarantine.hpp"

#include "actors/limits.hpp"
#include "actors/memory/memory_journal.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/replica/log_rows.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/runtime/replica/journal_effects.hpp"

#include <doctest/doctest.h>

namespace quorate::testing {

template <>
struct spoil<quarantine> {
  static void deactivate(quarantine& q) { q.diverged_.reset(); }
  static void exceed_repairs(quarantine& q) { q.repairs_ = quarantine::repairs_max + 1; }
  static void lose_snapshot(quarantine& q) { q.repair_.value().replay.reset(); }
  static void read_elsewhere(quarantine& q) { q.repair_.value().reading = log_index{99}; }
};

namespace quarantine_test {

namespace {

using namespace std::chrono_literals;
using ending = quarantine::repair_result::kind;

constexpr node_id self{1};
constexpr token transfer{7};

log_index at(std::uint64_t index) {
  return log_index{index};
}

/// A log of five batches on node 1 of three.
struct fixture {
  fixture() {
    batches.push_back({{}, cursor{1}, {{}, encode_commands(std::vector{open_command(1)})}});
    for (std::uint64_t i = 0; i < 4; ++i) {
      const std::vector commands{count_command(session_id{limits::batch_commands_max}, i, "x")};
      batches.push_back({{}, cursor{i + 2}, {{}, encode_commands(commands)}});
    }
    for (const auto& b : batches)
      log.append({b.epoch, b.at, b.value.body.size()});
  }

  void enter() {
    q.enter(at(4), at(2), o);
    o.commit();
  }
  /// Starts a repair from a snapshot of the first `count` batches.
  void receive_snapshot(std::size_t count) {
    auto other = std::get<std::shared_ptr<other_state>>(state.begin_other());
    auto replay = std::make_unique<executor>(machine, *other);
    REQUIRE_FALSE(replay->load());
    for (std::size_t i = 0; i < count; ++i)
      static_cast<void>(replay->apply(batches[i].value.body.view(), batches[i].epoch, batches[i].at));
    q.begin_repair(transfer, std::move(other), std::move(replay));
  }
  std::optional<quarantine::repair_result> advance() {
    auto result = q.advance_repair(log.next(), log, server, o);
    q.verify();
    return result;
  }
  [[nodiscard]] log_part part(std::ptrdiff_t from, std::ptrdiff_t to) const {
    return {self,
            {},
            at(static_cast<std::uint64_t>(from)),
            {batches.begin() + from, batches.begin() + to},
            log.next()};
  }
  [[nodiscard]] quarantine restarted() {
    quarantine again{self};
    again.recover(*o.saved());
    return again;
  }

  tally machine;
  memory_store state;
  std::vector<placed_batch> batches;
  replica_log log;
  log_server server{role_limits{}};
  peer_progress peers{self, {self, node_id{2}, node_id{3}}};
  journal_effects o;
  quarantine q{self};
};

}  // namespace

TEST_CASE("quarantine: entering and leaving both survive a restart") {
  fixture f;
  CHECK(f.q.reason().empty());
  CHECK(f.q.trusted(at(5)) == at(5));
  f.enter();
  const auto again = f.restarted();
  CHECK(again.diverged_at() == at(4));
  CHECK(again.trusted(at(5)) == at(2));
  CHECK(again.trusted(at(1)) == at(1));
  CHECK(again.reason().find("at index 4") != std::string::npos);
  CHECK(f.q.leave(at(5), std::nullopt, f.o));
  f.o.commit();
  CHECK_FALSE(f.q.active());
  CHECK_FALSE(f.restarted().active());
}

TEST_CASE("quarantine: nothing beyond the divergence is trusted, even if the chain still agrees") {
  fixture f;
  f.q.enter(at(3), at(5), f.o);
  CHECK(f.q.trusted(at(5)) == at(3));
}

TEST_CASE("quarantine: a truncated row is a fatal storage error") {
  const invariant_trap trap;
  fixture f;
  f.o.save("q", "short");
  f.o.commit();
  CHECK_THROWS_WITH(static_cast<void>(f.restarted()), doctest::Contains("quarantine record"));
}

TEST_CASE("quarantine: a state that keeps diverging is repaired a limited number of times") {
  fixture f;
  f.peers.heard(node_id{2}, at(5), at(5), false);
  f.enter();
  for (std::size_t i = 0; i < quarantine::repairs_max; ++i) {
    REQUIRE(f.q.may_leave());
    CHECK_FALSE(f.q.leave(at(5), at(5 + i), f.o));
    CHECK(f.q.diverged_at() == at(5 + i));
  }
  CHECK_FALSE(f.q.may_leave());
  CHECK_FALSE(f.q.request_snapshot(at(5), f.peers, 1h));
  f.q.verify();
}

TEST_CASE("quarantine: snapshots are requested from sound peers, once a second, and not during a repair") {
  fixture f;
  f.peers.heard(node_id{2}, at(9), at(9), true);
  f.peers.heard(node_id{3}, at(3), at(3), false);
  CHECK_FALSE(f.q.request_snapshot(at(5), f.peers, 1s));
  f.enter();
  const auto request = f.q.request_snapshot(at(5), f.peers, 2s).value();
  CHECK(request.whole);
  CHECK(request.ahead == std::vector{node_id{3}});
  CHECK_FALSE(f.q.request_snapshot(at(5), f.peers, 2999ms));
  f.receive_snapshot(3);
  CHECK_FALSE(f.q.request_snapshot(at(5), f.peers, 3s));
  f.q.cancel_repair();
  CHECK(f.q.request_snapshot(at(5), f.peers, 3s));
}

TEST_CASE("quarantine: a repair replays cached batches without reading the journal") {
  fixture f;
  for (std::size_t i = 0; i < f.batches.size(); ++i)
    f.server.applied(at(i), f.batches[i]);
  f.enter();
  f.receive_snapshot(2);
  const auto result = f.advance().value();
  CHECK(result.what == ending::replayed);
  CHECK(result.at == at(5));
  CHECK(result.transfer == transfer);
  CHECK(f.o.list().empty());
  CHECK_FALSE(f.q.repairing());
  CHECK(f.q.active());
}

TEST_CASE("quarantine: a repair has one journal read outstanding, and ignores stale results") {
  fixture f;
  f.enter();
  f.receive_snapshot(2);
  CHECK_FALSE(f.advance());
  CHECK_FALSE(f.advance());
  REQUIRE(f.o.list().size() == 1);
  CHECK(std::get<read_effect>(f.o.list()[0]).from == log_rows::key(at(2)));
  CHECK(f.q.is_repair_read(f.part(2, 4)));
  CHECK_FALSE(f.q.is_repair_read({node_id{2}, token{3}, at(2), {}, at(5)}));
  CHECK_FALSE(f.q.replay_read(f.part(1, 4), at(5)));
  CHECK(f.q.replay_read(f.part(2, 4), at(5)));
  CHECK_FALSE(f.advance());
  CHECK_FALSE(f.q.replay_read(f.part(4, 4), at(5)));  // not written yet
  CHECK_FALSE(f.advance());
  CHECK(f.o.list().size() == 3);
  CHECK(f.q.replay_read(f.part(4, 5), at(5)));
  CHECK(f.advance().value().at == at(5));
}

TEST_CASE("quarantine: a snapshot from before the start of the log is abandoned") {
  fixture f;
  f.log.drop_below(at(3));
  f.enter();
  f.receive_snapshot(2);
  CHECK(f.advance().value().what == ending::abandoned);
  CHECK(f.q.may_leave());
  CHECK_FALSE(f.q.repairing());
}

TEST_CASE("quarantine: a placeholder accepts only a state that its journal can continue from") {
  fixture f;
  f.q.await_restore(at(0), at(3));
  CHECK(f.q.active());
  CHECK_FALSE(f.q.diverged_at());
  f.peers.heard(node_id{2}, at(2), at(2), false);
  f.peers.heard(node_id{3}, at(3), at(3), false);
  CHECK(f.q.request_snapshot(at(0), f.peers, 1s).value().ahead == std::vector{node_id{3}});
  f.receive_snapshot(2);
  CHECK(f.advance().value().what == ending::abandoned);
  f.receive_snapshot(3);
  const auto result = f.advance().value();
  CHECK(result.what == ending::restored);
  CHECK(result.at == at(3));
  CHECK(result.rules != nullptr);
  CHECK_FALSE(f.q.request_snapshot(at(0), f.peers, 1h));
}

TEST_CASE("quarantine: verify detects damaged state") {
  using damage = spoil<quarantine>;
  const invariant_trap trap;
  const std::pair<void (*)(quarantine&), const char*> cases[] = {
      {damage::deactivate, "not in quarantine"},
      {damage::exceed_repairs, "more often than allowed"},
      {damage::lose_snapshot, "without a snapshot"},
      {damage::read_elsewhere, "at another index"},
  };
  for (const auto& one : cases) {
    fixture f;
    f.enter();
    f.receive_snapshot(2);
    f.q.verify();
    one.first(f.q);
    CHECK_THROWS_WITH_AS(f.q.verify(), doctest::Contains(one.second), invariant_broken);
  }
  quarantine restoring{self};
  restoring.await_restore(at(0), at(3));
  damage::deactivate(restoring);
  CHECK_THROWS_WITH_AS(restoring.verify(), doctest::Contains("placeholder"), invariant_broken);
}

}  // namespace quarantine_test
}  // namespace quorate::testing
