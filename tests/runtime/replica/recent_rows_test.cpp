// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/recent_rows.hpp"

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
