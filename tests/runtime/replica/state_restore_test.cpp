// SPDX-License-Identifier: BSD-3-Clause
// A replica whose state was damaged takes a peer's, and keeps its journal.
#include "runtime/replica/state_restore.hpp"

#include "runtime/replica/log_rows.hpp"
#include "tests/runtime/replica/replica_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::state_restore_test {

namespace {

void apply_up_to(replica_fixture& d, std::uint64_t next) {
  d.count(d.open(), 0, next - 1);
  d.tick();
}

void erase_log_below(replica_fixture& d, std::uint64_t first) {
  const auto prefix = key_prefix_of(d.space);
  REQUIRE(!d.journal.commit(
      {{prefix + log_rows::key(log_index{0}), prefix + log_rows::key(log_index{first}), std::nullopt, true}},
      true));
}

std::uint64_t lowest(const replica_fixture& d) {
  return state_restore::lowest_usable_index(*d.journal.view(d.space)).value;
}

std::string journal_text(const replica_fixture& d) {
  std::string text;
  d.journal.view(d.space)->scan({}, {}, [&](journal_row&& row) {
    text += row.key + "=" + row.value + "\n";
    return true;
  });
  return text;
}

/// Has applied ten batches, keeps the log from index 4, and has lost its state.
struct restoring_replica : replica_fixture {
  restoring_replica() {
    apply_up_to(*this, 10);
    erase_log_below(*this, 4);
    auto epoch = role().role.newest();
    epoch.set_users(true);
    const auto empty = std::get<std::shared_ptr<other_state>>(state.begin_other());
    REQUIRE(!empty->write(state_restore::placeholder(log_index{lowest(*this)}, epoch, std::nullopt), {}));
    REQUIRE(!state.take_other({}));
    restart();
  }
  /// Plays the part of sync.
  void receive_state_at(std::uint64_t next) {
    replica_fixture peer;
    apply_up_to(peer, next);
    on(n1, begin_other{token{6}});
    const auto begun = sent<other_begun>().at(0);
    CHECK(!begun.keep);
    store_batch rows;
    for (const auto& [key, value] : pairs_of(peer.state))
      rows.put(key, value);
    REQUIRE(!begun.other->write(rows, {}));
    on(n1, other_whole{token{6}, begun.other, log_index{next}, 0});
  }
};

}  // namespace

TEST_CASE("a restored state must reach the log, or what was announced as durable if the log does not") {
  replica_fixture d;
  CHECK(lowest(d) == 0);
  apply_up_to(d, 10);
  CHECK(lowest(d) == 0);
  erase_log_below(d, 4);
  CHECK(lowest(d) == 4);
  erase_log_below(d, 10);
  CHECK(lowest(d) == 10);
  wire::Epoch forced;
  forced.set_start(50);
  for (const auto& [key, row] : replica::forced_rows(forced))
    REQUIRE(!d.journal.commit({{key_prefix_of(d.space) + key, row, std::nullopt, false}}, true));
  CHECK(lowest(d) == 50);
}

TEST_CASE("a state below the journal's log has lost writes, and a placeholder has not") {
  state_restore::rows rows{{std::string{store_keys::applied}, encode(applied_point{log_index{4}, {}, {}})}};
  CHECK(!state_restore::has_lost_writes(rows, log_index{4}));
  CHECK(state_restore::has_lost_writes(rows, log_index{5}));
  CHECK(state_restore::has_lost_writes({}, log_index{1}));
  CHECK(!state_restore::has_lost_writes({{std::string{store_keys::placeholder}, ""}}, log_index{1}));
}

TEST_CASE(
    "on a placeholder a replica does not vote, serve, apply or save, and asks a peer that is far enough") {
  restoring_replica d;
  const auto journal = journal_text(d);
  CHECK(d.sent<quarantined>().size() == 1);
  CHECK(d.role().role.epochs_to_run().empty());
  CHECK(d.role().role.newest().users());
  d.on(n2, applied(3, 3));
  d.pass_and_tick(2s);
  CHECK(d.sent<catch_up>().empty());
  CHECK(d.sent<wire::Applied>().at(0).quarantined());
  CHECK(d.sent<wire::Applied>().at(0).durable() == 0);
  d.on(n3, applied(5'000, 5'000));
  CHECK(d.sent<catch_up>().empty());
  d.pass_and_tick(2s);
  CHECK(d.sent<catch_up>().at(0).whole);
  CHECK(d.sent<catch_up>().at(0).ahead == std::vector{n3});
  apply_entries entries;
  entries.entries.push_back({epoch_id{0}, cursor{1}, d.batch_of({open_command(1)}).value});
  d.on(n1, entries);
  CHECK(d.next() == 0);
  d.crash(0);
  CHECK(!d.role().role.quarantine().empty());
  CHECK(journal_text(d) == journal);
}

TEST_CASE("a peer's state replaces the placeholder if the journal can continue from it") {
  restoring_replica d;
  d.receive_state_at(3);
  CHECK(state_restore::awaited_index(d.state) == log_index{4});
  for (const std::uint64_t at : {4, 7, 15}) {
    restoring_replica other;
    other.receive_state_at(at);
    other.crash(0);
    CHECK(other.role().role.quarantine().empty());
    CHECK(other.role().role.epochs_to_run().size() == 1);
    replica_fixture expected;
    apply_up_to(expected, std::max<std::uint64_t>(at, 10));
    CHECK(pairs_of(other.state) == pairs_of(expected.state));
  }
}

}  // namespace quorate::testing::state_restore_test
