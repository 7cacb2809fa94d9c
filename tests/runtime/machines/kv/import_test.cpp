// SPDX-License-Identifier: BSD-3-Clause
// The steps of an import from etcd, applied to the key-value machine.
#include "actors/memory/memory_store.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/machines/kv/watching.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::import_test {

namespace {

using namespace kvs;

msg::KeyValue imported(const std::string& key, std::int64_t revision, const std::string& value = "v") {
  msg::KeyValue kv;
  kv.set_key(key);
  kv.set_value(value);
  kv.set_create_revision(2);
  kv.set_mod_revision(revision);
  kv.set_version(revision - 1);
  return kv;
}

msg::Event change_of(msg::Event::Type type, const std::string& key, std::int64_t revision) {
  msg::Event event;
  event.set_type(type);
  *event.mutable_kv() = imported(key, revision);
  return event;
}

struct importing_store {
  errc execute(const msg::Command& command, command_kind kind = command_kind::machine) {
    const auto bytes = command.SerializeAsString();
    command_view view;
    view.kind = kind;
    view.body = bytes;
    view.who = who;
    batch_state pending{&rows, level};
    std::vector<machine_answer> answers;
    machine.apply(log_index{batches}, {&view, 1}, pending, answers);
    store_batch changes;
    pending.keep(changes);
    REQUIRE(!rows.write(changes, log_index{++batches}));
    if (msg::Answer answer; answers.at(0).code == errc::ok && answer.ParseFromString(answers[0].body) &&
                            answer.has_import_state())
      state = answer.import_state();
    return answers[0].code;
  }
  errc step(const std::function<void(msg::Import&)>& fill) {
    msg::Command command;
    command.mutable_import_step()->set_step(state.step());
    fill(*command.mutable_import_step());
    return execute(command);
  }
  errc begin(std::int64_t revision) {
    return step([&](msg::Import& s) { s.mutable_begin()->set_revision(revision); });
  }
  errc copy(const std::vector<msg::KeyValue>& entries, bool last = true) {
    return step([&](msg::Import& s) {
      s.mutable_copy()->mutable_entries()->Add(entries.begin(), entries.end());
      s.mutable_copy()->set_last(last);
    });
  }
  errc replay(const std::vector<msg::Event>& events, bool more = false) {
    return step([&](msg::Import& s) {
      s.mutable_replay()->mutable_events()->Add(events.begin(), events.end());
      s.mutable_replay()->set_more(more);
    });
  }
  errc finish() {
    return step([](msg::Import& s) { s.set_finish(true); });
  }
  errc abandon() {
    return step([](msg::Import& s) { s.set_abandon(true); });
  }
  errc put(const std::string& key) {
    msg::Command command;
    command.mutable_put()->set_key(key);
    return execute(command);
  }
  /// Moves the clock by one step.
  errc advance() {
    msg::Command command;
    command.mutable_advance()->set_from_ms(machine.clocks(rows).at(0).ms);
    command.mutable_advance()->set_to_ms(command.advance().from_ms() + step_ms);
    return execute(command, command_kind::node);
  }
  [[nodiscard]] machine_answer range(std::int64_t revision = 0) const {
    msg::Query query;
    query.mutable_range()->set_key("a");
    query.mutable_range()->set_range_end("z");
    query.mutable_range()->set_revision(revision);
    return machine.query(query.SerializeAsString(), rows);
  }
  /// Each key with its last revision, such as "a5 b7 ".
  [[nodiscard]] std::string keys(std::int64_t revision = 0) const {
    const auto result = range(revision);
    msg::RangeAnswer answer;
    REQUIRE(result.code == errc::ok);
    REQUIRE(answer.ParseFromString(result.body));
    std::string out;
    for (const auto& kv : answer.entries())
      out += kv.key() + std::to_string(kv.mod_revision()) + " ";
    return out;
  }
  [[nodiscard]] errc compare(const msg::KeyValue& kv) const {
    msg::Query query;
    query.mutable_import_query()->set_step(state.step());
    *query.mutable_import_query()->add_entries() = kv;
    return machine.query(query.SerializeAsString(), rows).code;
  }

  key_value machine;
  memory_store rows;
  std::uint64_t batches = 0;
  std::uint32_t level = 5;
  principal_view who;
  msg::ImportState state;
};

}  // namespace

TEST_CASE("import: keys keep their revisions, and clients wait until it is finished") {
  importing_store store;
  REQUIRE(store.begin(10) == errc::ok);
  CHECK(store.put("x") != errc::ok);
  CHECK(store.range().code != errc::ok);
  REQUIRE(store.copy({imported("a", 5)}, false) == errc::ok);
  CHECK(store.finish() == errc::precondition_failed);
  REQUIRE(store.copy({imported("b", 10, std::string(5'000, 'b'))}) == errc::ok);
  REQUIRE(store.replay({change_of(msg::Event::PUT, "b", 11), change_of(msg::Event::DELETE, "a", 12)}) ==
          errc::ok);
  REQUIRE(store.finish() == errc::ok);
  CHECK(store.range(9).code == errc::compacted);
  CHECK(store.keys(10) == "a5 b10 ");
  CHECK(store.keys(11) == "a5 b11 ");
  REQUIRE(store.put("c") == errc::ok);
  CHECK(store.keys() == "b11 c13 ");
  CHECK(store.begin(20) == errc::precondition_failed);
  CHECK(store.abandon() == errc::precondition_failed);
}

TEST_CASE("import: a large revision spans steps, and its history has no gap") {
  importing_store store;
  REQUIRE(store.begin(10) == errc::ok);
  std::vector<msg::Event> deletes;
  for (auto key = std::string{"a"}; key != "u"; ++key[0]) {
    REQUIRE(store.copy({imported(key, 5, std::string(1u << 20, 'v'))}, key == "t") == errc::ok);
    deletes.push_back(change_of(msg::Event::DELETE, key, 11));
  }
  REQUIRE(store.replay({deletes.front()}, true) == errc::ok);
  CHECK(store.finish() == errc::precondition_failed);
  CHECK(store.replay({change_of(msg::Event::PUT, "x", 12)}) == errc::compacted);
  for (auto next = deletes.begin() + 1; next != deletes.end(); next += store.state.taken())
    REQUIRE(store.replay({next, deletes.end()}) == errc::ok);
  REQUIRE(store.finish() == errc::ok);
  CHECK(store.keys().empty());

  std::optional<place> next = place{11, 0};
  std::size_t changes = 0;
  store.rows.scan(change_prefix, behind(change_prefix), [&](std::string_view, std::string_view row) {
    CHECK(!read_changes(row, next, [&](const change&) { ++changes; }));
    return true;
  });
  CHECK(changes == deletes.size());
  CHECK((next == place{12, 0}));
}

TEST_CASE("import: a wrong step changes nothing") {
  importing_store store;
  CHECK(store.copy({}) == errc::precondition_failed);
  CHECK(store.begin(0) == errc::invalid_command);
  REQUIRE(store.begin(10) == errc::ok);
  CHECK(store.copy({imported("b", 5), imported("a", 5)}) == errc::invalid_command);
  CHECK(store.copy({imported("b", 5), imported("c", 11)}) == errc::invalid_command);
  CHECK(store.copy({imported("b", 5), imported(std::string(key_bytes_max + 1, 'c'), 5)}) == errc::too_large);
  REQUIRE(store.copy({imported("a", 5)}) == errc::ok);
  const auto put = change_of(msg::Event::PUT, "b", 11);
  CHECK(store.replay({put, change_of(msg::Event::PUT, "c", 13)}) == errc::compacted);
  CHECK(store.replay({put, change_of(msg::Event::DELETE, "c", 12)}) == errc::compacted);
  CHECK(store.step([](msg::Import& late) {
    late.set_step(late.step() - 1);
    late.set_abandon(true);
  }) == errc::precondition_failed);
  REQUIRE(store.finish() == errc::ok);
  CHECK(store.keys() == "a5 ");
}

TEST_CASE("import: verification finds a difference in any field") {
  importing_store store;
  const auto kv = imported("a", 5, std::string(5'000, 'a'));
  REQUIRE(store.begin(10) == errc::ok);
  REQUIRE(store.copy({kv}) == errc::ok);
  CHECK(store.compare(kv) == errc::ok);
  std::vector<msg::KeyValue> others(6, kv);
  others[0].set_key("b");
  others[1].mutable_value()->back() = 'b';
  others[2].set_create_revision(3);
  others[3].set_mod_revision(6);
  others[4].set_version(1);
  others[5].set_lease(1);
  for (const auto& other : others)
    CHECK(store.compare(other) == errc::precondition_failed);
}

TEST_CASE("import: leases start to run when it is finished") {
  importing_store store;
  auto kv = imported("a", 5);
  kv.set_lease(-7);
  REQUIRE(store.begin(10) == errc::ok);
  REQUIRE(store.copy({kv}) == errc::ok);
  for (auto attempt = 0; attempt < 2; ++attempt)
    REQUIRE(store.step([](msg::Import& s) {
      auto& lease = *s.mutable_leases()->add_list();
      lease.set_id(-7);
      lease.set_ttl(2);
    }) == errc::ok);
  for (auto i = 0; i < 20; ++i)
    store.advance();
  REQUIRE(store.finish() == errc::ok);
  for (auto i = 0; i < 8; ++i)
    REQUIRE(store.advance() == errc::ok);
  CHECK(store.keys() == "a5 ");
  REQUIRE(store.advance() == errc::ok);
  CHECK(store.keys().empty());
}

TEST_CASE("import: an abandoned one leaves no keys, and can be repeated") {
  importing_store store;
  REQUIRE(store.begin(50) == errc::ok);
  REQUIRE(store.copy({imported("a", 40)}, false) == errc::ok);
  REQUIRE(store.abandon() == errc::ok);
  REQUIRE(store.begin(10) == errc::ok);
  REQUIRE(store.copy({imported("b", 5)}) == errc::ok);
  REQUIRE(store.abandon() == errc::ok);
  CHECK(store.keys().empty());
  CHECK(store.begin(9) == errc::precondition_failed);
  REQUIRE(store.begin(10) == errc::ok);
  REQUIRE(store.copy({imported("c", 5)}) == errc::ok);
  REQUIRE(store.finish() == errc::ok);
  CHECK(store.keys() == "c5 ");
}

TEST_CASE("import: it needs feature level 5 and an administrator") {
  importing_store store;
  store.level = 4;
  CHECK(store.begin(10) == errc::invalid_command);
  store.level = 5;
  store.who.name = "alice";
  CHECK(store.begin(10) == errc::forbidden);
  store.who.is_admin = true;
  CHECK(store.begin(10) == errc::ok);
}

}  // namespace quorate::testing::import_test
