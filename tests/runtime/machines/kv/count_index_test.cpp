// SPDX-License-Identifier: BSD-3-Clause
// The count index agrees with a scan, and makes counts independent of the size of a range.
#include "actors/prng.hpp"
#include "runtime/machines/kv/count_index.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::count_index_test {

namespace {

using namespace kvs;

std::string key_of(std::uint64_t number) {
  return "k" + std::to_string(1'000'000 + number);
}

void fill(applied_store& store, std::uint64_t keys) {
  std::vector<std::string> puts;
  for (std::uint64_t i = 0; i < keys; ++i) {
    puts.push_back(put(key_of(i * 7'919 % keys), "v"));
    if (puts.size() == 1'000)
      store.execute_batch(std::exchange(puts, {}));
  }
}

void delete_range(applied_store& store, const key_range& range) {
  msg::Command command;
  range.name(*command.mutable_delete_range());
  store.answer_to(command);
}

/// The count that comes with a first page.
std::int64_t count_of(const applied_store& store, const key_range& range, std::int64_t revision = 0) {
  msg::Query query;
  range.name(*query.mutable_range());
  query.mutable_range()->set_limit(10);
  query.mutable_range()->set_revision(revision);
  store.scanned = 0;
  msg::RangeAnswer answer;
  REQUIRE(answer.ParseFromString(store.machine.query(query.SerializeAsString(), store).body));
  return answer.count();
}

bool has_index_rows(const store_view& rows) {
  return rows.last(count_index_prefix, "n\xff").has_value();
}

}  // namespace

TEST_CASE("a tiny count index agrees with a scan while it is built, grows and shrinks") {
  auto level = count_index_level;
  SUBCASE("with each batch applied at once") {}
  SUBCASE("with pending notes") {
    level = pending_notes_level;
  }
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(200); ++seed) {
    CAPTURE(seed);
    prng random{seed};
    const auto key = [&] {
      std::string text(random.between(1, 6), '\0');
      for (auto& c : text)
        c = std::array{'\0', 'a', '\xff'}[random.below(3)];
      return text;
    };
    applied_store store;
    count_index index{{.range_rows_max = 4,
                       .children_max = 3,
                       .keys_min = 40,
                       .rows_per_step = 3,
                       .note_rows_max = 3,
                       .note_bytes_max = 100,
                       .split_rows = 4,
                       .part_rows = seed % 2 == 0 ? 2 : 1}};
    head h;
    auto was_complete = false;
    for (int round = 0; round < 150; ++round) {
      batch_state state{&store, level};
      const auto set = [&](const std::string& name, key_tally next) {
        const auto row = state.get(current_key(name));
        const key_tally change{next.rows - (row ? 1 : 0),
                               next.live - (row && !decode_entry(*row)->deleted ? 1 : 0)};
        index.note(name, change);
        h.keys += static_cast<std::uint64_t>(change.live);
        entry e;
        e.deleted = next.live == 0;
        next.rows > 0 ? state.put(current_key(name), encode(e)) : state.erase(current_key(name));
      };
      for (auto count = random.below(round % 20 == 19 ? 200 : 12); count > 0; --count)
        set(key(), random.chance(70) ? key_tally{1, 1} : key_tally{random.chance(50) ? 1 : 0, 0});
      if (const auto from = key(); round % 10 == 9 && from.size() > 1)
        store.scan(current_key(from), current_key(key()),
                   [&, left = h.keys / 2](std::string_view name, auto) mutable {
                     set(std::string{name.substr(1)}, {});
                     return left-- > 0;
                   });
      index.save(state, h.keys);
      store_batch changes;
      state.keep(changes);
      store.write(changes);
      const key_range range{random.chance(20) ? "" : key(), random.chance(20) ? "" : key()};
      if (!range.to.empty() && range.to <= range.from)
        continue;
      store.scanned = 0;
      const auto indexed = indexed_count(store, h, range, now);
      const auto pending = read_count_notes(store, read_count_root(store).value_or(count_root{}));
      REQUIRE((pending.empty() || level == pending_notes_level));
      REQUIRE(store.scanned <= 16 + decode_count_notes(pending).size());
      was_complete = was_complete || indexed;
      if (was_complete)
        REQUIRE(indexed == moment{store, now}.count(range));
    }
    CHECK(was_complete);
  }
}

TEST_CASE("a first page reads few rows of a large store, also at a past revision") {
  applied_store store;
  fill(store, 30'000);
  const key_range most{key_of(123), key_of(29'000)};
  CHECK(count_of(store, most) == 28'877);
  CHECK(store.scanned < 2'100);
  const auto then = static_cast<std::int64_t>(kvs::head_of(store).revision);
  delete_range(store, {key_of(28'000), {}});
  store.execute_batch(
      {put(key_of(28'500), "again"), put(key_of(500) + "/new", ""), put(key_of(600), "changed")});
  CHECK(count_of(store, most) == 27'879);
  CHECK(count_of(store, most, then + 2) == 27'878);
  CHECK(count_of(store, most, then) == 28'877);
  CHECK(store.scanned < 2'100);
  CHECK(count_of(store, {}, 101) == 100);
}

TEST_CASE("the count index is built in steps from level 6 on, and goes with the keys") {
  applied_store store;
  store.level = 5;
  fill(store, 10'000);
  CHECK(!has_index_rows(store));
  CHECK(!store.machine.awaits_conversion(0, store, 5));
  store.level = 6;
  std::int64_t keys = 10'000;
  for (std::uint64_t step = 0; store.machine.awaits_conversion(0, store, 6); ++step) {
    REQUIRE(step < 6);
    store.execute_batch({erase(key_of(step)), erase(key_of(9'999 - step))});
    CHECK(store.scanned < 5'000);
    keys -= 2;
    CHECK(count_of(store, key_range::under("k")) == keys);
  }
  CHECK(store.scanned < 2'100);
  delete_range(store, {});
  store.execute_batch({put("last", "")});
  msg::Command compact;
  compact.mutable_compact()->set_revision(static_cast<std::int64_t>(kvs::head_of(store).revision));
  for (store.answer_to(compact); kvs::head_of(store).sweeping != 0;)
    store.execute_batch({});
  CHECK(!has_index_rows(store));
  CHECK(count_of(store, {}) == 1);
}

TEST_CASE("from level 7 on, a growing store reads fewer rows to split its ranges") {
  const auto rows_read = [](std::uint32_t level) {
    applied_store store;
    store.level = level;
    std::size_t rows = 0;
    std::vector<std::string> puts;
    for (std::uint64_t i = 0; i < 20'000; ++i) {
      puts.push_back(put(key_of(i * 7'919 % 20'000), "v"));
      if (puts.size() == 200) {
        store.execute_batch(std::exchange(puts, {}));
        rows += store.scanned;
      }
    }
    CHECK(count_of(store, {key_of(123), key_of(19'000)}) == 18'877);
    CHECK(store.scanned < 2'100);
    return rows;
  };
  CHECK(rows_read(7) < rows_read(6));
}

TEST_CASE("from level 7 on, the tree changes once for many batches of new keys, and counts stay exact") {
  applied_store store;
  fill(store, 10'000);
  store.level = 7;
  const auto then = static_cast<std::int64_t>(kvs::head_of(store).revision);
  const key_range most{key_of(123), key_of(9'000)};
  int changes_of_tree = 0;
  for (std::uint64_t i = 0; i < 150; ++i) {
    const auto counts = store.last("nc", "nd");
    store.execute_batch({put(key_of(123 + 59 * i) + "/a", ""), put(key_of(123 + 59 * i) + "/b", ""),
                         erase(key_of(8'999 - i))});
    changes_of_tree += store.last("nc", "nd") != counts ? 1 : 0;
    REQUIRE(count_of(store, most) == 8'877 + i + 1);
    REQUIRE(store.scanned < 2'100);
  }
  CHECK(changes_of_tree == 2);
  CHECK(count_of(store, most, then) == 8'877);
  // A snapshot may be restored into a cluster of a lower level.
  store.level = 6;
  store.execute_batch({put(key_of(500) + "/c", "")});
  CHECK(kvs::read_count_root(store).value_or(kvs::count_root{.note_rows = 1}).note_rows == 0);
  CHECK(count_of(store, most) == 8'877 + 151);
}

}  // namespace quorate::testing::count_index_test
