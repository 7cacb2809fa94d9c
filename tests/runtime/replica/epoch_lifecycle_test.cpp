// SPDX-License-Identifier: BSD-3-Clause
// The stages of an epoch on one node, without a replica.
#include "runtime/replica/epoch_lifecycle.hpp"

#include "actors/members.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/epoch_roster.hpp"
#include "runtime/replica/log_rows.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/runtime/replica/journal_effects.hpp"

#include <doctest/doctest.h>

namespace quorate::testing {

template <>
struct spoil<epoch_lifecycle> {
  static void forget_beginning(epoch_lifecycle& e) { e.begun_.reset(); }
  static void lose_roles(epoch_lifecycle& e) { e.own_.clear(); }
  static void keep_retired(epoch_lifecycle& e) { e.retired_below_ = e.closed_below_ = epoch_id{1}; }
  static void retire_unclosed(epoch_lifecycle& e) {
    e.own_.erase(epoch_id{0});
    e.retired_below_ = epoch_id{1};
  }
  static void renumber(epoch_lifecycle& e) { e.own_.begin()->second.record.set_number(9); }
};

namespace epoch_lifecycle_test {

namespace {

constexpr node_id self{1};
constexpr epoch_id e0{0};
constexpr epoch_id e1{1};

member node(std::uint32_t id) {
  return {node_id{id}, "n" + std::to_string(id), disk_id{id}};
}

wire::Epoch epoch_of(std::uint64_t number, std::uint64_t start, const std::vector<std::uint32_t>& ids) {
  std::vector<member> members;
  members.reserve(ids.size());
  for (const auto id : ids)
    members.push_back(node(id));
  auto record = founding_epoch(members, "paxos", {});
  record.set_number(number);
  record.set_start(start);
  return record;
}

/// Node 1, whose log has two batches of epoch 0.
struct fixture {
  explicit fixture(const std::vector<std::uint32_t>& founders = {1, 2, 3}) : first(epoch_of(0, 0, founders)) {
    log.append({e0, cursor{10}, 1});
    log.append({e0, cursor{11}, 1});
    restart(cursor{11});
  }

  void restart(cursor here = {}) {
    o.commit();
    epochs = epoch_lifecycle{self, first};
    epochs.recover(*o.saved(), epoch_id{newest.number()}, here, log);
  }
  /// Begins epoch 1 at index 2.
  void change_to(const std::vector<std::uint32_t>& ids) {
    newest = epoch_of(1, 2, ids);
    REQUIRE_FALSE(epochs.has_begun(e1));
    epochs.begin(newest, e0, {}, log, o);
    peers.count(ids_of(members_of(newest)));
    epochs.verify(newest);
    o.commit();
  }
  /// A node reports that epoch 0 is durable there. Returns whether that retires it.
  bool durable_at(std::uint32_t id) {
    peers.heard(node_id{id}, log_index{2}, log_index{2}, false);
    const auto retired = epochs.retire(newest, peers, o);
    epochs.verify(newest);
    return retired;
  }

  wire::Epoch first;
  wire::Epoch newest = first;
  replica_log log;
  peer_progress peers{self, ids_of(members_of(first))};
  journal_effects o;
  epoch_lifecycle epochs{self, first};
};

}  // namespace

TEST_CASE("epoch lifecycle: the first epoch is open on its founders, without a saved row") {
  const fixture founder;
  CHECK(founder.epochs.is_open());
  CHECK(founder.epochs.own().at(e0).at == cursor{11});
  const fixture joiner{{2, 3, 4}};
  CHECK(joiner.epochs.has_begun(e0));
  CHECK_FALSE(joiner.epochs.is_open());
  CHECK(joiner.epochs.own().empty());
}

TEST_CASE("epoch lifecycle: a new epoch opens once, when its own roles have started") {
  fixture f;
  f.change_to({1, 2, 4});
  CHECK_FALSE(f.epochs.is_open());
  CHECK_FALSE(f.epochs.open(e0, f.newest));
  CHECK(f.epochs.open(e1, f.newest));
  CHECK_FALSE(f.epochs.open(e1, f.newest));
  CHECK(f.epochs.is_open());
}

TEST_CASE("epoch lifecycle: a restart resumes both epochs, even after the log was truncated") {
  fixture f;
  f.change_to({1, 2, 4});
  f.log.drop_below(log_index{2});
  f.restart(cursor{3});
  CHECK(f.epochs.is_open());
  CHECK(f.epochs.own().at(e0).at == cursor{11});
  CHECK(f.epochs.own().at(e1).at == cursor{3});
}

TEST_CASE("epoch lifecycle: an epoch whose row was lost in a crash begins again") {
  fixture f;
  f.newest = epoch_of(1, 2, {1, 2, 4});
  f.restart();
  CHECK_FALSE(f.epochs.has_begun(e1));
  CHECK_FALSE(f.epochs.is_open());
  f.epochs.begin(f.newest, e1, {}, f.log, f.o);
  CHECK(f.o.commit().empty());
  f.restart();
  CHECK(f.epochs.has_begun(e1));
}

TEST_CASE("epoch lifecycle: an epoch retires only when a majority and this node have it durably") {
  fixture f;
  f.change_to({1, 2, 4});
  SUBCASE("the majority comes first") {
    CHECK_FALSE(f.durable_at(2));
    CHECK_FALSE(f.durable_at(4));
    CHECK(f.epochs.closed_below() == e1);
    CHECK(f.durable_at(1));
  }
  SUBCASE("this node comes first, and a former member does not count") {
    CHECK_FALSE(f.durable_at(1));
    CHECK_FALSE(f.durable_at(3));
    CHECK(f.epochs.closed_below() == e0);
    CHECK(f.durable_at(4));
  }
  CHECK(f.o.commit() == "the epochs before 1 are closed");
  CHECK_FALSE(f.durable_at(2));
  f.restart();
  CHECK(f.epochs.retired_below() == e1);
  CHECK(f.epochs.closed_below() == e1);
  CHECK_FALSE(f.epochs.own().contains(e0));
}

TEST_CASE("epoch lifecycle: a removed node keeps its old roles until peers report the epoch closed") {
  fixture f;
  f.change_to({2, 3, 4});
  CHECK_FALSE(f.epochs.open(e1, f.newest));
  CHECK_FALSE(f.durable_at(1));
  CHECK(f.epochs.own().size() == 1);
  wire::Applied report;
  report.set_epoch(5);
  f.epochs.heard(report);
  CHECK(f.epochs.closed_below() == epoch_id{4});
  CHECK(f.durable_at(1));
  CHECK(f.epochs.retired_below() == e1);  // never beyond the local epoch
  CHECK(f.epochs.own().empty());
  CHECK(f.o.commit().ends_with("can be shut down"));
}

TEST_CASE("epoch lifecycle: a node is not told to shut down in an epoch before its admission") {
  fixture f{{2, 3}};
  f.change_to({2, 3, 4});
  f.newest.set_next_node(self.value);
  wire::Applied report;
  report.set_epoch(5);
  f.epochs.heard(report);
  CHECK(f.durable_at(1));
  CHECK(f.o.commit().ends_with("are closed"));
}

TEST_CASE("epoch lifecycle: a forced epoch retires all earlier ones") {
  fixture f;
  CHECK_FALSE(epoch_lifecycle::forced_epoch_in(*f.o.saved()));
  f.change_to({1, 2, 4});
  f.newest = epoch_of(2, 2, {1});
  for (const auto& [key, row] : epoch_lifecycle::forced_rows(f.newest))
    f.o.save(key, row);
  f.restart();
  CHECK(epoch_lifecycle::forced_epoch_in(*f.o.saved()).value().number() == 2);
  CHECK(f.epochs.retired_below() == epoch_id{2});
  CHECK(f.epochs.own().empty());
}

TEST_CASE("epoch lifecycle: a truncated row is a fatal storage error") {
  const invariant_trap trap;
  for (const auto key : {replica_rows::retired, replica_rows::own_epoch}) {
    fixture f;
    f.o.save(std::string{key}, "x");
    CHECK_THROWS_WITH(f.restart(), doctest::Contains("cannot be read"));
  }
}

TEST_CASE("epoch lifecycle: verify detects damaged state") {
  using damage = spoil<epoch_lifecycle>;
  const invariant_trap trap;
  const std::pair<void (*)(epoch_lifecycle&), const char*> cases[] = {
      {damage::forget_beginning, "the end of an epoch"}, {damage::lose_roles, "not its own"},
      {damage::keep_retired, "that is retired"},         {damage::retire_unclosed, "not closed"},
      {damage::renumber, "under the wrong epoch"},
  };
  for (const auto& one : cases) {
    fixture f;
    f.change_to({1, 2, 4});
    REQUIRE(f.epochs.open(e1, f.newest));
    one.first(f.epochs);
    CHECK_THROWS_WITH_AS(f.epochs.verify(f.newest), doctest::Contains(one.second), invariant_broken);
  }
}

TEST_CASE("epoch roster: a member reports to observers, and to former members until their epoch retires") {
  fixture f;
  f.change_to({1, 2, 4});
  *f.newest.add_observers()->mutable_node() = to_wire(node(5));
  const auto roster = make_roster(self, f.newest, 1, f.epochs, {});
  CHECK(roster.recipients == std::vector{node_id{2}, node_id{3}, node_id{4}, node_id{5}});
  CHECK(roster.prompt_recipients == std::vector{node_id{2}, node_id{3}, node_id{4}});
  f.durable_at(1);
  REQUIRE(f.durable_at(2));
  CHECK(make_roster(self, f.newest, 1, f.epochs, {}).prompt_recipients ==
        std::vector{node_id{2}, node_id{4}});
}

TEST_CASE("epoch roster: a non-member reports only to members and known nodes") {
  fixture f{{2, 3}};
  *f.newest.add_observers()->mutable_node() = to_wire(node(5));
  CHECK(make_roster(self, f.newest, 1, f.epochs, {node(1), node(9)}).recipients ==
        std::vector{node_id{2}, node_id{3}, node_id{9}});
}

}  // namespace epoch_lifecycle_test
}  // namespace quorate::testing
