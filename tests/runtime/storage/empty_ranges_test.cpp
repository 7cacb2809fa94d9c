// SPDX-License-Identifier: BSD-3-Clause
// Scans of the store on disk over long runs of erased rows.
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>
#include <rocksdb/perf_context.h>

#include <deque>
#include <thread>

namespace quorate::testing::empty_ranges_test {

namespace {

std::string key_of(std::uint64_t number) {
  return "k" + std::to_string(1'000'000 + number);
}

struct disk_store {
  explicit disk_store(std::size_t memory = 16u << 20)
      : rows(std::get<std::unique_ptr<rocks_store>>(
            rocks_store::open(directory / "state", database::may_be_new, {memory, 1u << 20, false}))) {}

  void write(const store_batch& changes) { REQUIRE(!rows->write(changes, log_index{++index})); }
  void put(std::uint64_t from, std::uint64_t to) {
    store_batch changes;
    for (auto n = from; n < to; ++n)
      changes.put(key_of(n), "v");
    write(changes);
  }
  void erase(const std::string& key) {
    store_batch changes;
    changes.erase(key);
    write(changes);
  }

  temporary_directory directory;
  std::unique_ptr<rocks_store> rows;
  std::uint64_t index = 0;
};

std::vector<std::string> first_keys(const store_view& rows, const std::string& from, std::size_t limit) {
  std::vector<std::string> keys;
  rows.scan(from, "l", [&](std::string_view key, std::string_view) {
    keys.emplace_back(key);
    return keys.size() < limit;
  });
  return keys;
}

std::string key_at_end(const store_view& rows, bool front) {
  if (!front)
    return rows.last("k", "l").value_or(std::pair{"", ""}).first;
  const auto keys = first_keys(rows, "k", 1);
  return keys.empty() ? "" : keys.front();
}

/// Runs `step` 3,000 times, and returns the average number of tombstones that each of the last 500 has visited.
template <class Step>
std::uint64_t final_cost_of(Step step) {
  for (std::uint64_t n = 0; n < 3'000; ++n) {
    if (n == 2'500)
      rocksdb::get_perf_context()->Reset();
    step(n);
  }
  return rocksdb::get_perf_context()->internal_delete_skipped_count / 500;
}

constexpr std::uint64_t cost_max = 300;

}  // namespace

TEST_CASE("the cost of either end of a range does not grow with the rows that were erased there") {
  for (const auto front : {true, false}) {
    CAPTURE(front);
    const auto nth = [&](std::uint64_t n) { return key_of(front ? n : 3'999 - n); };
    disk_store backlog;
    backlog.put(0, 4'000);
    CHECK(final_cost_of([&](std::uint64_t n) {
            REQUIRE(key_at_end(*backlog.rows, front) == nth(n));
            backlog.erase(nth(n));
          }) < cost_max);

    // Only views scan, and each is older than the last write.
    disk_store peeked;
    peeked.put(0, 4'000);
    CHECK(final_cost_of([&](std::uint64_t n) {
            const auto view = peeked.rows->view();
            peeked.erase(nth(n));
            static_cast<void>(peeked.rows->view());
            REQUIRE(key_at_end(*view, front) == nth(n));
          }) < cost_max);

    // Each row is taken as soon as it is there, above one that stays.
    disk_store drained;
    drained.put(0, 1);
    CHECK(final_cost_of([&](std::uint64_t n) {
            drained.put(n + 1, n + 2);
            drained.erase(key_of(n + 1));
            REQUIRE((front ? first_keys(*drained.rows, "k", 2).back() : key_at_end(*drained.rows, false)) ==
                    key_of(0));
          }) < cost_max);
  }
}

TEST_CASE("scans and old views that jump over erased rows agree with the store in memory") {
  constexpr std::uint64_t keys = 1'500;
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(40, 4); ++seed) {
    CAPTURE(seed);
    prng random{seed};
    disk_store disk{seed % 2 == 0 ? 64u << 10 : 16u << 20};
    memory_store model;
    std::deque<std::pair<std::shared_ptr<const store_view>, std::shared_ptr<const store_view>>> views;
    const auto compare = [&](const store_view& rows, const store_view& expected) {
      const auto from = key_of(random.below(keys));
      const auto limit = random.chance(10) ? keys : random.between(1, 3);
      REQUIRE(first_keys(rows, from, limit) == first_keys(expected, from, limit));
      const auto upto = key_of(random.below(keys));
      const auto lowest = random.chance(50) ? "k" : from;
      REQUIRE(rows.last(lowest, upto) == expected.last(lowest, upto));
    };
    for (int step = 0; step < 600; ++step) {
      store_batch changes;
      const auto first = random.below(keys);
      if (random.chance(2))
        changes.erase_range(key_of(first), key_of(first + random.below(400)));
      else if (random.chance(70))
        changes.put(key_of(first), std::to_string(step));
      else
        for (auto n = first, end = first + random.below(300), puts = random.below(6); n < end; ++n)
          puts == 0 ? changes.put(key_of(n), std::to_string(step)) : changes.erase(key_of(n));
      disk.write(changes);
      REQUIRE(!model.write(changes, log_index{disk.index}));
      if (random.chance(30))
        views.emplace_back(disk.rows->view(), model.view());
      if (views.size() > 20)
        views.pop_front();
      if (random.chance(70))
        compare(*disk.rows, model);
      for (int i = 0; i < 3 && !views.empty(); ++i) {
        const auto& [view, expected] = views[random.below(views.size())];
        compare(*view, *expected);
      }
    }
  }
}

TEST_CASE("a view on another thread finds a row that moves through erased ones") {
  constexpr std::uint64_t keys = 500;
  disk_store disk;
  disk.put(0, keys);
  for (std::uint64_t n = 1; n < keys; ++n)
    disk.erase(key_of(n));
  std::atomic<int> wrong = 0;
  {
    const std::jthread reader{[&](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        const auto view = disk.rows->view();
        wrong += first_keys(*view, "k", keys) == std::vector{key_at_end(*view, false)} ? 0 : 1;
      }
    }};
    for (std::uint64_t step = 0; step < 5'000; ++step) {
      store_batch changes;
      changes.erase(key_of(step * 77 % keys));
      changes.put(key_of((step + 1) * 77 % keys), "v");
      disk.write(changes);
      wrong += key_at_end(*disk.rows, step % 2 == 0) == key_of((step + 1) * 77 % keys) ? 0 : 1;
    }
  }
  CHECK(wrong == 0);
}

TEST_CASE("the rows of a state that replaces another are found where the earlier ones were erased") {
  disk_store disk;
  disk.put(0, 500);
  for (std::uint64_t n = 0; n < 500; ++n)
    disk.erase(key_of(n));
  CHECK(key_at_end(*disk.rows, true).empty());
  // The second replacement returns to the first generation of keys.
  for (int round = 0; round < 2; ++round) {
    const auto other = std::get<std::shared_ptr<other_state>>(disk.rows->begin_other());
    store_batch changes;
    for (std::uint64_t n = 0; n < 500; ++n)
      n == 250 ? changes.put(key_of(n), "v") : changes.erase(key_of(n));
    REQUIRE(!other->write(changes, log_index{++disk.index}));
    const auto keeps_tombstones = other->view();
    REQUIRE(!disk.rows->take_other(log_index{disk.index}));
    CHECK(key_at_end(*disk.rows, true) == key_of(250));
  }
}

}  // namespace quorate::testing::empty_ranges_test
