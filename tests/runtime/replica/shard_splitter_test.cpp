// SPDX-License-Identifier: BSD-3-Clause
// A member proposes the step of a split that its row asks for, and flushes before a seal.
#include "runtime/replica/shard_splitter.hpp"

#include "actors/memory/memory_store.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::shard_splitter_test {

namespace {

using namespace std::chrono_literals;

/// A shard of nodes 1, 2 and 3 at index 100, which is asked to prepare step 7.
struct split_member {
  explicit split_member(std::uint32_t self = 1) : splitter(node_id{self}) {
    for (const std::uint32_t id : {1U, 2U, 3U})
      record.add_members()->set_id(id);
    record.set_level(shard_split_level);
    record.set_plan(5);
    row->set_plan(5);
    row->set_version(9);
    row->set_split_step(7);
    state.flush_at_once(false);
    store_batch writes;
    writes.put("key", "value");
    REQUIRE(!state.write(writes, log_index{100}));
  }
  void execute(std::uint64_t step, bool prepared) {
    record.mutable_split()->set_step(step);
    record.mutable_split()->set_prepared(prepared);
  }
  void become_parent() {
    execute(7, true);
    row->set_first_child(20);
    assigned.may_seal = true;
  }
  /// The name and the step of the change that it proposes.
  [[nodiscard]] std::string next() {
    splitter.flush_for_seal(assigned, record, state, log_index{100}, now);
    const auto change = splitter.next_change(assigned, record, now);
    return change ? wire::Change::Kind_Name(change->kind()) + " " + std::to_string(change->plan()) : "";
  }

  shard_splitter splitter;
  wire::Epoch record;
  std::shared_ptr<shards::Shard> row = std::make_shared<shards::Shard>();
  shard_assignment assigned{row, {}, 0};
  memory_store state;
  time_point now = 10s;
};

}  // namespace

TEST_CASE("a step of a split is repeated until the record shows it, and the next one follows at once") {
  split_member m;
  CHECK(m.next() == "PREPARE_SPLIT 7");
  CHECK(m.next().empty());
  m.now += proposal_schedule::repeat_after;
  CHECK(m.next() == "PREPARE_SPLIT 7");
  m.execute(7, true);
  CHECK(m.next().empty());
  m.row->clear_split_step();
  CHECK(m.next() == "CANCEL_SPLIT 9");
}

TEST_CASE("a row from before the request does not cancel a split") {
  split_member m;
  m.execute(7, true);
  m.row->clear_split_step();
  m.row->set_version(6);
  CHECK(m.next().empty());
}

TEST_CASE("the second member proposes a step of a split later") {
  split_member m{2};
  CHECK(m.next().empty());
  m.now += proposal_schedule::stagger;
  CHECK(m.next() == "PREPARE_SPLIT 7");
}

TEST_CASE("a seal waits for its turn and for a flush, but not for a slow disk") {
  split_member m;
  m.become_parent();
  m.assigned.may_seal = false;
  CHECK(m.next().empty());
  CHECK(!m.state.flush_wanted());
  m.assigned.may_seal = true;
  CHECK(m.next().empty());
  CHECK(m.state.flush_wanted());
  SUBCASE("the flush ends") {
    m.state.flush();
  }
  SUBCASE("the flush hangs") {
    m.now += shard_splitter::flush_wait_max;
  }
  CHECK(m.next() == "SEAL 7");
}

TEST_CASE("a parent that gets a new step after a recovery prepares before it seals") {
  split_member m;
  m.become_parent();
  m.row->set_split_step(9);
  CHECK(m.next() == "PREPARE_SPLIT 9");
  m.execute(9, true);
  m.state.flush();
  CHECK(m.next() == "SEAL 9");
}

TEST_CASE("a row that is lost, dropping or of another plan does not seal") {
  split_member m;
  m.become_parent();
  REQUIRE(due_split_change(m.assigned, m.record));
  SUBCASE("lost") {
    m.row->set_lost(true);
  }
  SUBCASE("dropping") {
    m.row->set_dropping(true);
  }
  SUBCASE("another plan") {
    m.record.set_plan(6);
  }
  CHECK(!due_split_change(m.assigned, m.record));
}

}  // namespace quorate::testing::shard_splitter_test
