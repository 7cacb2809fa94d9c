// SPDX-License-Identifier: BSD-3-Clause
#include "compat/replica/recent_rows.hpp"

#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"

#include <doctest/doctest.h>

using namespace quorate;

TEST_CASE("what is remembered of a state is what the state has") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    memory_store state;
    // So little that rows are forgotten all the time, or everything.
    recent_rows recent{std::size_t{random.chance(50) ? 2'000u : 1'000'000u}};
    const remembered_view view{state, recent};
    const auto key = [&] { return "k" + std::to_string(random.below(30)); };
    for (std::uint64_t step = 0; step < 200; ++step) {
      if (random.chance(40)) {
        store_batch changes;
        for (auto n = random.below(5); n > 0; --n)
          if (random.chance(10))
            changes.erase_range("k1", random.chance(50) ? "k2" : "k25");
          else if (random.chance(30))
            changes.erase(key());
          else
            changes.put(
                key(), std::string(random.chance(10) ? random.between(3'700, 4'200) : random.below(50), 'v') +
                           std::to_string(step));
        REQUIRE(!state.write(changes, log_index{step}));
        recent.write(changes);
      }
      const auto one = key();
      REQUIRE(view.get(one) == state.get(one));
      const std::vector<std::string> several{key(), key(), key(), key()};
      REQUIRE(view.get_many(several) == state.get_many(several));
    }
  }
}

TEST_CASE("the row cache keeps nearly all rows that fit, and no more than its limit") {
  constexpr std::size_t rows = 10'000;
  const auto kept = [](std::size_t bytes_max) {
    recent_rows recent{bytes_max};
    for (std::size_t i = 0; i < rows; ++i)
      recent.add("key" + std::to_string(i), std::string(100, 'v'));
    std::size_t count = 0;
    std::optional<std::string> value;
    for (std::size_t i = 0; i < rows; ++i)
      count += recent.find("key" + std::to_string(i), value) ? 1U : 0U;
    return count;
  };
  CHECK(kept(rows * 200) > rows * 97 / 100);
  CHECK(kept(rows * 20) < rows / 5);
  CHECK(kept(0) == 0);
}

TEST_CASE("a large row cache serves no row of an erased range while it sweeps and grows") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    memory_store state;
    recent_rows recent;
    const remembered_view view{state, recent};
    for (std::uint64_t step = 0; step < 1'500; ++step) {
      const auto key = [&] { return std::to_string(10'000 + random.below(10 + 2 * step)); };
      store_batch changes;
      if (const auto from = key(); random.chance(10))
        changes.erase_range(from, std::to_string(std::stoull(from) + 100));
      for (int i = 0; i < 5; ++i)
        changes.put(key(), std::to_string(step));
      REQUIRE(!state.write(changes, log_index{step}));
      recent.write(changes);
      const std::vector<std::string> several{key(), key(), key(), key(), key(), key()};
      REQUIRE(view.get_many(several) == state.get_many(several));
    }
  }
}

TEST_CASE("erasing a range visits a small part of the row cache, and later batches visit the rest") {
  recent_rows recent;
  for (int i = 0; i < 20'000; ++i)
    recent.add("k" + std::to_string(i), "v");
  const auto full = recent.bytes();
  store_batch changes;
  changes.erase_range("k", "l");
  recent.write(changes);
  CHECK(recent.bytes() > full * 95 / 100);
  std::optional<std::string> value;
  CHECK(!recent.find("k19999", value));
  for (int i = 0; i < 2'000; ++i)
    recent.write({});
  CHECK(recent.bytes() == 0);
  recent.add("k1", "new");
  CHECK(recent.find("k1", value));
}

TEST_CASE("the row caches of all shards stay within one budget when more of them come") {
  constexpr std::size_t budget = 400'000;
  const auto share = memory_share::among_replicas();
  std::vector<recent_rows> caches;
  while (caches.size() < 12) {
    caches.emplace_back(budget, share);
    share.set_replicas(caches.size());
    for (int i = 0; i < 3'000; ++i)
      caches.back().add(std::to_string(i), std::string(100, 'v'));
    CHECK(caches.back().bytes() > budget / caches.size() / 2);
    std::size_t bytes = 0;
    for (auto& cache : caches) {
      cache.evict_excess();
      bytes += cache.bytes();
    }
    CHECK(bytes <= budget);
  }
}
