// SPDX-License-Identifier: BSD-3-Clause
// Key-value stores as the shards of a keyspace.
#include "runtime/machines/kv/range_merge.hpp"

#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <map>

namespace quorate::testing::range_merge_test {

namespace {

using namespace kvs;

struct shard {
  shard(std::size_t number, std::uint32_t shards) {
    machine.run_in_shard(shards);
    machine.set_shard("keyspace", static_cast<std::uint32_t>(number));
  }

  machine_answer execute(const msg::Command& command) {
    const auto body = command.SerializeAsString();
    std::vector<command_view> views(1);
    views[0].body = body;
    batch_state state{&rows, 5};
    std::vector<machine_answer> answers;
    machine.apply(log_index{batches}, views, state, answers);
    store_batch changes;
    state.keep(changes);
    REQUIRE(!rows.write(changes, log_index{++batches}));
    return answers.at(0);
  }
  [[nodiscard]] machine_answer ask(const msg::Query& query) const {
    return machine.query(query.SerializeAsString(), rows);
  }

  key_value machine;
  memory_store rows;
  std::uint64_t batches = 0;
};

msg::Command put_of(const std::string& key, const std::string& value) {
  msg::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(value);
  return command;
}

/// Runs one round, and raises `bytes_max` to the total size of its responses.
merged_scan::step run_round(merged_scan& scan, const std::deque<shard>& shards, std::size_t& bytes_max) {
  std::vector<std::string> responses;
  responses.reserve(shards.size());
  std::size_t bytes = 0;
  for (const auto& one : shards)
    bytes += responses.emplace_back(one.ask(scan.query()).body).size();
  bytes_max = std::max(bytes_max, bytes);
  return scan.take(std::vector<std::string_view>{responses.begin(), responses.end()});
}

msg::RangeAnswer finish_scan(merged_scan& scan, const std::deque<shard>& shards, std::size_t& bytes_max) {
  auto step = merged_scan::step::again;
  while (step == merged_scan::step::again)
    step = run_round(scan, shards, bytes_max);
  REQUIRE(step == merged_scan::step::done);
  return scan.page();
}

msg::RangeAnswer read_merged(const std::deque<shard>& shards, const msg::Range& whole) {
  merged_scan scan{whole, static_cast<std::uint32_t>(shards.size())};
  std::size_t bytes = 0;
  return finish_scan(scan, shards, bytes);
}

/// 1,024 shards. The first 100 each have one of the keys "k100" to "k199", with a value of 100 kB.
struct wide_keyspace {
  wide_keyspace() {
    for (int i = 0; i < 1'024; ++i)
      shards.emplace_back(shards.size(), 1'024);
    for (std::size_t i = 0; i < 100; ++i)
      shards[i].execute(put_of("k" + std::to_string(100 + i), value));
    key_range{}.name(whole);
    whole.set_bytes_max(250'000);
  }

  std::string value = std::string(100'000, 'x');
  std::deque<shard> shards;
  msg::Range whole;
  std::size_t bytes_max = 0;
};

}  // namespace

TEST_CASE("the pages of a merged scan hold each key once and in order, whatever cuts them short") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    const auto count = static_cast<std::uint32_t>(1 + random.below(12));
    std::deque<shard> shards;
    for (std::uint32_t i = 0; i < count; ++i)
      shards.emplace_back(shards.size(), count);
    std::map<std::string, std::string> expected;
    for (auto left = random.below(60); left > 0; --left) {
      const auto key = std::string(1, static_cast<char>(random.below(256))) + std::to_string(left);
      expected[key] = std::string(random.below(4) == 0 ? 2'000 : 5, 'x');
      shards[random.below(2) == 0 ? 0 : random.below(count)].execute(put_of(key, expected[key]));
    }
    msg::Range whole;
    key_range{}.name(whole);
    whole.set_count_only(true);
    CHECK(read_merged(shards, whole).count() == static_cast<std::int64_t>(expected.size()));
    whole.set_count_only(false);
    whole.set_limit(static_cast<std::int64_t>(random.below(10)));
    whole.set_bytes_max(random.below(3) * 2'500);
    std::vector<std::pair<std::string, std::string>> found;
    for (auto more = true; more;) {
      const auto page = read_merged(shards, whole);
      for (const auto& entry : page.entries())
        found.emplace_back(entry.key(), entry.value());
      more = page.more();
      REQUIRE((!more || page.entries_size() > 0));
      CHECK((whole.limit() == 0 || page.entries_size() <= whole.limit()));
      if (more && whole.bytes_max() == 0)
        CHECK(page.entries_size() == whole.limit());
      if (more)
        whole.set_key(found.back().first + '\0');
    }
    CHECK(found == decltype(found){expected.begin(), expected.end()});
  }
}

TEST_CASE("a merged scan asks for a bounded number of bytes, and rejects what it cannot merge") {
  msg::Range whole;
  CHECK(!check_mergeable(whole));
  CHECK(range_for_each_shard(whole, 1'024).bytes_max() * 1'024 <= read_bytes_max);
  const std::string_view damaged[] = {"\xff"};
  CHECK(!merge_ranges(whole, damaged));
  whole.set_sort_order(msg::Range::DESCEND);
  CHECK(check_mergeable(whole).value_or(failure{}).code == errc::cross_shard);
  whole.Clear();
  whole.set_revision(2);
  CHECK(check_mergeable(whole).value_or(failure{}).code == errc::cross_shard);
}

TEST_CASE("the shards of a merged scan send only the large values that the page needs") {
  wide_keyspace k;
  merged_scan scan{k.whole, 1'024};
  REQUIRE(run_round(scan, k.shards, k.bytes_max) == merged_scan::step::again);
  auto first = 100;
  SUBCASE("nothing changes between the rounds") {}
  SUBCASE("the page's keys are deleted between the rounds, which the scan's moment hides") {
    for (std::size_t i = 0; i < 3; ++i) {
      msg::Command erase;
      erase.mutable_delete_range()->set_key("k" + std::to_string(100 + i));
      k.shards[i].execute(erase);
    }
  }
  const auto page = finish_scan(scan, k.shards, k.bytes_max);
  REQUIRE(page.entries_size() == 3);
  for (const auto& entry : page.entries()) {
    CHECK(entry.key() == "k" + std::to_string(first++));
    CHECK((entry.value() == k.value));
  }
  CHECK(page.more());
  CHECK(page.count() == 100);
  CHECK(k.bytes_max < 400'000);
}

TEST_CASE("a shard lists several keys although their values exceed its share") {
  wide_keyspace k;
  for (const auto* key : {"a1", "a2", "a3", "a4", "a5"})
    k.shards[0].execute(put_of(key, std::string(20'000, 'x')));
  const auto page = read_merged(k.shards, k.whole);
  REQUIRE(page.entries_size() == 4);
  CHECK(page.entries(3).value().size() == 20'000);
  CHECK(page.more());
}

TEST_CASE("a shard has no leases below feature level 8, and keeps its share of the history") {
  shard one{0, 10};
  std::vector<msg::Command> commands(5);
  commands[0].mutable_grant()->set_ttl(60);
  commands[1].mutable_revoke()->set_id(1);
  commands[2].mutable_keep_alive()->add_ids(1);
  commands[3].mutable_put()->set_lease(1);
  commands[4].mutable_txn()->add_failure()->mutable_txn()->add_success()->mutable_put()->set_lease(1);
  for (const auto& command : commands)
    CHECK(one.execute(command).code == errc::cross_shard);
  msg::Query query;
  query.mutable_lease();
  CHECK(one.ask(query).code == errc::cross_shard);
  query.set_status(true);
  msg::Status state;
  REQUIRE(state.ParseFromString(one.ask(query).body));
  CHECK(state.revision() == 1);
  CHECK(state.history_revisions_max() == static_cast<std::int64_t>(history_limits{}.revisions / 10));
}

}  // namespace quorate::testing::range_merge_test
