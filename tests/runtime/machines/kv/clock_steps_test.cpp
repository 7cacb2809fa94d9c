// SPDX-License-Identifier: BSD-3-Clause
// Where a step of the clock begins its scan, and when the clock may skip.
#include "actors/memory/memory_store.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

#include <set>

namespace quorate::testing::clock_steps_test {

namespace {

using namespace kvs;

constexpr node_id n1{1};

/// Counts the erased rows of the expiry index that scans pass, as RocksDB passes its tombstones.
class aging_store final : public store_view {
public:
  explicit aging_store(std::uint32_t level) : level_(level) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override { return rows_.get(key); }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    if (from.starts_with(due_prefix))
      passed += static_cast<std::size_t>(
          std::distance(erased_.lower_bound(from), erased_.lower_bound(std::max(from, to))));
    rows_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return rows_.last(from, upto);
  }

  errc execute(const std::string& body, command_kind kind = command_kind::node) {
    command_view command;
    command.kind = kind;
    command.body = body;
    batch_state state{this, level_};
    std::vector<machine_answer> answers;
    machine.apply(next_, {&command, 1}, state, answers);
    store_batch changes;
    state.keep(changes);
    for (const auto& op : changes.ops())
      if (op.what == store_batch::op::kind::erase)
        erased_.insert(op.key);
    next_ = next_.next();
    REQUIRE(!rows_.write(changes, next_));
    return answers.at(0).code;
  }
  void put(const std::string& key, std::int64_t ttl_ms) {
    msg::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_ttl_ms(ttl_ms);
    REQUIRE(execute(command.SerializeAsString(), command_kind::machine) == errc::ok);
  }
  void step(std::uint64_t ms) { REQUIRE(execute(machine.move_clock(clock(), ms, n1)) == errc::ok); }
  [[nodiscard]] machine_clock clock() const { return machine.clocks(*this).at(0); }
  [[nodiscard]] std::uint64_t keys() const { return kvs::head_of(*this).keys; }

  key_value machine;
  mutable std::size_t passed = 0;

private:
  std::uint32_t level_;
  memory_store rows_;
  log_index next_;
  std::set<std::string, std::less<>> erased_;
};

}  // namespace

TEST_CASE("a step of the clock passes no deadline of an earlier step") {
  for (const auto level : {3U, 5U, 6U}) {
    aging_store store{level};
    for (int i = 0; i < 200; ++i) {
      store.put(std::to_string(i), 1 + i % 7 * 100);
      store.step(100);
    }
    for (int i = 0; i < 10; ++i)
      store.step(100);
    CHECK(store.keys() == 0);
    CHECK(store.passed == 0);
  }
}

TEST_CASE("an expiry that takes many commands continues where it was, and misses no key") {
  for (const auto level : {5U, 6U}) {
    aging_store store{level};
    for (int i = 0; i < 5'000; ++i)
      store.put(std::to_string(i), 1 + i % 200);
    store.step(250);
    store.step(250);
    while (store.clock().unfinished) {
      // Release 9d0d5fa must be able to read the head row, and to compute the same one.
      CHECK((kvs::head_of(store).overdue_from == 0) == (level == 5));
      store.step(0);
    }
    CHECK(store.keys() == 0);
    CHECK(kvs::head_of(store).overdue_from == 0);
    CHECK((store.passed < 200) == (level == 6));
  }
}

TEST_CASE("the clock skips only while no deadline was set since it was observed") {
  aging_store store{6};
  store.put("old", 100'000);
  const auto deadline = store.machine.next_deadline(0, store, 6).value_or(0);
  CHECK(deadline == 100'000 + step_ms);
  const auto seen = store.clock();
  REQUIRE(store.execute(store.machine.skip_clock(seen, 20'000, deadline, n1)) == errc::ok);
  CHECK(store.clock().rests_until_ms == deadline);
  CHECK(!store.clock().awaited);
  CHECK(store.execute(store.machine.skip_clock(seen, 30'000, 0, n1), command_kind::machine) != errc::ok);

  SUBCASE("a late, shorter skip does not move it back") {
    CHECK(store.execute(store.machine.skip_clock(seen, 10'000, 0, n1)) == errc::ok);
  }
  SUBCASE("a put ends the rest") {
    store.put("new", 1'000);
    CHECK(store.execute(store.machine.skip_clock(seen, 50'000, deadline, n1)) == errc::precondition_failed);
  }
  SUBCASE("so does a lease") {
    msg::Command grant;
    grant.mutable_grant()->set_id(1);
    grant.mutable_grant()->set_ttl(5);
    REQUIRE(store.execute(grant.SerializeAsString(), command_kind::machine) == errc::ok);
    CHECK(store.execute(store.machine.skip_clock(seen, 50'000, deadline, n1)) == errc::precondition_failed);
    CHECK(!store.machine.next_deadline(0, store, 6));
  }
  CHECK(store.clock().ms == 20'000);
  CHECK(store.clock().awaited);
}

TEST_CASE("below feature level 6 the clock neither rests nor skips") {
  aging_store store{5};
  store.put("key", 100'000);
  CHECK(!store.machine.next_deadline(0, store, 5));
  CHECK(store.execute(store.machine.skip_clock(store.clock(), 20'000, 100'000, n1)) ==
        errc::precondition_failed);
  CHECK(store.execute(store.machine.skip_clock(store.clock(), 100, 100'000, n1)) == errc::ok);
  CHECK(store.clock().awaited);
}

}  // namespace quorate::testing::clock_steps_test
