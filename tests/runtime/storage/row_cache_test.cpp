// SPDX-License-Identifier: BSD-3-Clause
// The row cache never changes what a store or one of its views returns, and stays within its budget.
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "runtime/storage/row_cache.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <thread>

namespace quorate::testing::row_cache_test {

namespace {

std::unique_ptr<rocks_store> open_with(const std::filesystem::path& path,
                                       const std::shared_ptr<row_cache_budget>& budget) {
  return std::get<0>(rocks_store::open(path, database::may_be_new, {.rows = &budget}));
}

std::string key_of(std::uint64_t number) {
  return "k" + std::to_string(100'000 + number);
}

void offer_rows(row_cache& cache, std::uint64_t count, const std::optional<std::string>& value) {
  for (std::uint64_t i = 0; i < count; ++i)
    cache.offer(key_of(i), 0, value);
}

std::uint64_t cached_rows(row_cache& cache, std::uint64_t count, write_stamp reader = 0) {
  std::uint64_t found = 0;
  std::optional<std::string> value;
  for (std::uint64_t i = 0; i < count; ++i)
    found += cache.find(key_of(i), reader, value) ? 1 : 0;
  return found;
}

}  // namespace

TEST_CASE("hundreds of unsorted and repeated keys are read together as they are one by one") {
  const temporary_directory directory;
  const auto cached = open_with(directory / "state", std::make_shared<row_cache_budget>(40'000));
  memory_store plain;
  prng random{7};
  for (std::uint64_t index = 1; index <= 40; ++index) {
    store_batch changes;
    for (auto left = index % 2 == 0 ? 3 : 60; left > 0; --left)
      changes.put(key_of(random.below(900)), std::string(random.below(1'200), 'v'));
    changes.erase(key_of(random.below(900)));
    REQUIRE(!cached->write(changes, log_index{index}));
    REQUIRE(!plain.write(changes, log_index{index}));
    if (index == 20)
      REQUIRE(!cached->flush_and_wait());
    std::vector<std::string> keys(random.below(400));
    std::ranges::generate(keys, [&] { return key_of(random.below(900)); });
    REQUIRE((cached->get_many(keys) == plain.get_many(keys)));
  }
}

TEST_CASE("a store with a row cache and its old views read like a store in memory") {
  for (const std::size_t limit : {0, 12'000, 1 << 20}) {
    const temporary_directory directory;
    const auto budget = std::make_shared<row_cache_budget>(limit);
    const auto cached = open_with(directory / "state", budget);
    memory_store plain;
    prng random{limit};
    const auto key = [&] { return key_of(random.below(200)); };
    std::vector views(4, std::pair{cached->view(), plain.view()});
    for (std::uint64_t index = 1; index <= 1'500; ++index) {
      store_batch changes;
      for (auto count = random.between(1, 24); count > 0; --count)
        if (const auto what = random.below(200); what < 170)
          changes.put(key(), std::to_string(index) + std::string(random.below(what == 0 ? 8'000 : 40), 'v'));
        else if (what < 199)
          changes.erase(key());
        else
          changes.erase_range(key(), key());
      for (store* one : {static_cast<store*>(cached.get()), static_cast<store*>(&plain)})
        if (index % 500 == 250) {
          REQUIRE(!std::get<0>(one->begin_other())->write(changes, log_index{index}));
          REQUIRE(!one->take_other(log_index{index}));
        } else {
          REQUIRE(!one->write(changes, log_index{index}));
        }
      if (random.chance(30))
        views[random.below(views.size())] = {cached->view(), plain.view()};
      const std::array keys{key(), key(), key()};
      for (const auto& [ours, expected] : views)
        REQUIRE(ours->get(keys[0]) == expected->get(keys[0]));
      REQUIRE(cached->get(keys[1]) == plain.get(keys[1]));
      REQUIRE(cached->get_many(keys) == plain.get_many(keys));
      REQUIRE(budget->bytes() <= limit);
    }
  }
}

TEST_CASE("views that other threads take during writes show whole writes through the row cache") {
  constexpr std::uint64_t keys = 12;
  const temporary_directory directory;
  const auto state = open_with(directory / "state", std::make_shared<row_cache_budget>(1'500));
  std::atomic<int> torn = 0;
  const auto read = [&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const auto view = state->recent_view();
      const auto stored = view->last("k", "l");
      for (std::uint64_t i = 0; i < keys; ++i)
        torn += view->get(key_of(i)) == (stored ? std::optional{stored->second} : std::nullopt) ? 0 : 1;
    }
  };
  {
    const std::array readers{std::jthread{read}, std::jthread{read}};
    for (std::uint64_t index = 1; index <= 3'000; ++index) {
      store_batch changes;
      for (std::uint64_t i = 0; i < keys * (1 + index % 2); ++i)
        changes.put(key_of(i % keys), std::to_string(index));
      if (index % 50 == 0)
        changes.erase_range("k", "l");
      REQUIRE(!state->write(changes, log_index{index}));
    }
  }
  CHECK(torn == 0);
}

TEST_CASE("a pinned view hides later writes from all who take a view") {
  const temporary_directory directory;
  const auto state = open_with(directory / "state", std::make_shared<row_cache_budget>(1 << 20));
  store_batch changes;
  changes.put("k", "new");
  state->pin_view(state->view());
  REQUIRE(!state->write(changes, log_index{1}));
  CHECK(state->get("k") == "new");
  CHECK(!state->view()->get("k"));
  CHECK(!state->recent_view()->get("k"));
  state->pin_view(nullptr);
  CHECK(state->view()->get("k") == "new");
}

TEST_CASE("a write of hundreds of rows updates those that were offered together, in its order") {
  row_cache cache{std::make_shared<row_cache_budget>(1 << 20)};
  std::vector<std::string> keys;
  std::vector<std::size_t> offered;
  store_batch changes;
  for (std::size_t i = 0; i < 600; ++i) {
    changes.put(keys.emplace_back(key_of(i)), std::to_string(i));
    if (i % 2 == 1)
      offered.push_back(i);
    if (i == 199)
      changes.erase_range("k", "l");
  }
  std::vector<std::optional<std::string>> values(keys.size());
  cache.offer_many(keys, offered, 0, values);
  CHECK(cache.find_many(keys, cache.write(changes), values).size() == 400);
  for (std::size_t i = 201; i < keys.size(); i += 2)
    REQUIRE(values[i] == std::to_string(i));
}

TEST_CASE("an idle row cache gives its memory to a busy one") {
  const auto budget = std::make_shared<row_cache_budget>(1 << 20);
  {
    row_cache idle{budget};
    row_cache busy{budget};
    offer_rows(idle, 20'000, std::string(100, 'v'));
    for (int round = 0; round < 10; ++round) {
      offer_rows(busy, 4'000, std::string(100, 'v'));
      cached_rows(busy, 4'000);
    }
    CHECK(cached_rows(busy, 4'000) > 3'600);
    CHECK(budget->bytes() <= budget->bytes_max());
  }
  CHECK(budget->bytes() == 0);
}

TEST_CASE("missing keys and erased rows do not fill the row cache") {
  const auto budget = std::make_shared<row_cache_budget>(1 << 30);
  row_cache cache{budget};
  offer_rows(cache, 100'000, std::nullopt);
  CHECK(budget->bytes() < 400'000);
  offer_rows(cache, 20'000, std::string(100, 'v'));
  store_batch changes;
  changes.erase_range(key_of(100), "l");
  CHECK(cached_rows(cache, 20'000, cache.write(changes)) == 100);
  changes.clear();
  changes.put("other", "");
  for (int i = 0; i < 50'000; ++i)
    static_cast<void>(cache.write(changes));
  CHECK(budget->bytes() < 400'000);
}

TEST_CASE("joined range erasures cover all that was erased, and spare other prefixes") {
  erasure_stamps erased;
  constexpr auto count = 3 * erasure_stamps::bounds_max;
  const auto range = [](std::uint64_t i) { return (i % 2 == 0 ? "a" : "c") + key_of(i * 7'919 % 100'000); };
  for (std::uint64_t i = 1; i <= count; ++i)
    erased.erase(range(i), range(i) + "z", i);
  for (std::uint64_t i = 1; i <= count; ++i)
    REQUIRE(erased.covers(range(i) + "m", i - 1));
  CHECK(!erased.covers("b", 0));
}

}  // namespace quorate::testing::row_cache_test
