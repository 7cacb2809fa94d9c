// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/replay_check.hpp"

#include "tests/runtime/replica/replica_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::replay_check_test {

namespace {

/// Another release of `tally`, which treats the key "y" differently.
struct changed_tally : tally {
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    tally::apply(index, commands, state, answers);
    if (commands.back().key != "y")
      return;
    if (changes_state)
      state.put("y", "wrong");
    else
      answers.back().body = "wrong";
  }

  bool changes_state = true;
};

/// Batches 1 and 2 count "x", and batch 3 counts "y".
void write_history(replica_fixture& d) {
  const auto session = d.open();
  d.count(session, 0, 2);
  d.deliver({count_command(session, 2, "y")});
  d.tick();
}

void erase_digests(replica_fixture& d) {
  REQUIRE(!d.journal.commit({replay_check::erasure(group_id{0})}, true));
}

std::size_t digest_rows(const replica_fixture& d) {
  std::size_t rows = 0;
  d.journal.view(d.space)->scan("h", "i", [&](journal_row&&) { return ++rows > 0; });
  return rows;
}

}  // namespace

TEST_CASE("a replay with another result writes nothing of that batch, and the earlier machine recovers") {
  replica_fixture d;
  write_history(d);
  const auto changed = std::make_shared<changed_tally>();
  SUBCASE("another state") {}
  SUBCASE("another response") {
    changed->changes_state = false;
  }
  d.machine = changed;
  CHECK_THROWS_WITH_AS(d.crash(0), doctest::Contains("at index 3 of group 0."), replay_mismatch);
  CHECK(d.value_of("y") == "none");

  d.state.flush();
  d.machine = std::make_shared<tally>();
  d.crash(0);
  CHECK(d.value_of("x") == "2");
  CHECK(d.value_of("y") == "1");
}

TEST_CASE("a log without digests is replayed unchecked, and that replay counts as the first execution") {
  replica_fixture d;
  write_history(d);
  erase_digests(d);
  d.machine = std::make_shared<changed_tally>();
  d.crash(0);
  CHECK(d.value_of("y") == "wrong");
  CHECK(digest_rows(d) == 4);
  d.machine = std::make_shared<tally>();
  CHECK_THROWS_AS(d.crash(0), replay_mismatch);
}

TEST_CASE("digests of another history raise no alarm") {
  replica_fixture other;
  other.count(other.open(), 0, 3);
  replica_fixture d;
  write_history(d);
  other.journal.view(d.space)->scan("h", "i", [&](journal_row&& row) {
    return !d.journal.commit({{key_prefix_of(d.space) + row.key, row.value, std::nullopt, false}}, true);
  });
  d.crash(0);
  CHECK(d.value_of("y") == "1");
}

TEST_CASE("digests of user code are written at once, and are truncated with the log") {
  replica_fixture d{{.entries_max = 4}};
  d.count(d.open(), 0, 20);
  CHECK(d.role().wanted<save_effect>().back().soon);
  d.state.flush();
  d.tick();
  CHECK(d.log_rows() <= 4);
  CHECK(digest_rows(d) == d.log_rows());
}

}  // namespace quorate::testing::replay_check_test
