// SPDX-License-Identifier: BSD-3-Clause
// The space of erased rows returns to the file system without further writes.
#include "actors/prng.hpp"
#include "runtime/storage/blob_files.hpp"
#include "runtime/storage/linked_files.hpp"
#include "runtime/storage/rewrite_room.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::space_reclaimer_test {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t row_count = 400;
constexpr std::uint64_t row_bytes = 4'000;
constexpr std::uint64_t all_bytes = row_count * row_bytes;

std::string key_of(std::uint64_t number) {
  return "k" + std::to_string(1'000 + number);
}

/// Values that do not compress.
store_batch all_rows() {
  prng random{1};
  store_batch changes;
  for (std::uint64_t i = 0; i < row_count; ++i) {
    std::string value(row_bytes, '\0');
    for (auto& byte : value)
      byte = static_cast<char>(random.next());
    changes.put(key_of(i), std::move(value));
  }
  return changes;
}

struct filled_store {
  explicit filled_store(std::uint64_t reserve = 1) {
    auto opened = rocks_store::open(directory / "state", database::may_be_new,
                                    {.memory = 1u << 30, .reserve = reserve, .scale = 8u << 20});
    store = std::get<std::unique_ptr<rocks_store>>(std::move(opened));
    REQUIRE(!store->write(all_rows(), log_index{1}));
    REQUIRE(!store->flush_and_wait());
    REQUIRE(store->disk_bytes() >= all_bytes);
  }
  void erase_every(std::uint64_t step) const {
    store_batch changes;
    for (std::uint64_t i = 0; i < row_count; i += step)
      changes.erase(key_of(i));
    REQUIRE(!store->write(changes, log_index{2}));
    store->start_flush();
  }
  [[nodiscard]] bool shrinks_below(std::uint64_t bytes) const {
    const auto until = std::chrono::steady_clock::now() + 60s;
    while (store->disk_bytes() >= bytes && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(5ms);
    return store->disk_bytes() < bytes;
  }

  temporary_directory directory;
  std::unique_ptr<rocks_store> store;
};

}  // namespace

TEST_CASE("shared files are rewritten above the reserve, and within it only if little of them is alive") {
  const auto floor = [](std::uint64_t free, std::uint64_t growth, std::uint64_t links = 2) {
    return floor_of_rewrite({free, 400, 100, 1'000, links, growth}).value_or(0);
  };
  CHECK(floor(1'100, 500) == 600);
  CHECK(floor(1'099, 500) == 0);
  CHECK(floor(650, 100) == 0);
  CHECK(floor(500, 100) == 200);
  CHECK(floor(500, 100, 4) == 0);
  CHECK(floor(599, 251) == 0);
  CHECK(floor(199, 0) == 0);
}

TEST_CASE("a store on a full disk leaves its shared files alone until most of their rows are erased") {
  // The disk is at its reserve, whatever its size.
  const filled_store s{std::filesystem::space(std::filesystem::temp_directory_path()).available};
  REQUIRE(!s.store->keep_copy("copy"));
  const auto shared_bytes = [&] {
    std::uint64_t bytes = 0;
    for (const auto& file : linked_files_in(s.directory / "state"))
      bytes += file.bytes;
    return bytes;
  };
  s.erase_every(2);
  std::this_thread::sleep_for(1500ms);
  CHECK(shared_bytes() >= all_bytes);
  s.erase_every(1);
  CHECK(s.shrinks_below(all_bytes / 10));
}

TEST_CASE("an erased range is compacted once no view can read it") {
  const filled_store s;
  auto view = s.store->view();
  store_batch changes;
  changes.erase_range(key_of(0), key_of(row_count - 1));
  REQUIRE(!s.store->write(changes, log_index{2}));
  // Gives the reclaimer the chance to compact too early, which would leave the rows in the last level for good.
  std::this_thread::sleep_for(400ms);
  CHECK(view->get(key_of(0)));
  view.reset();
  CHECK(s.shrinks_below(all_bytes / 20));
  CHECK(s.store->get(key_of(row_count - 1)));
}

TEST_CASE("scattered erasures are compacted on an idle store") {
  const filled_store s;
  s.erase_every(2);
  CHECK(s.shrinks_below(all_bytes * 6 / 10));
  CHECK(s.store->get(key_of(1)));
}

TEST_CASE("below the reserve even a little garbage is compacted") {
  const filled_store s{std::uint64_t{1} << 60};
  s.erase_every(10);
  CHECK(s.shrinks_below(all_bytes * 95 / 100));
}

TEST_CASE("overwritten large values are collected although each file keeps a live one") {
  const filled_store s;
  const auto rows = all_rows();
  // Once the first count of the live rows is over, only erasures start another.
  std::this_thread::sleep_for(600ms);
  constexpr std::uint64_t rounds = 12;
  // The view delays the reclaimer until the last round. After a collection halfway, the rest would not be enough for another.
  auto view = s.store->view();
  for (std::uint64_t round = 1; round <= rounds; ++round) {
    store_batch changes;
    for (auto i = round; i < row_count; ++i)
      changes.put(key_of(i), rows.ops()[(i + round) % row_count].value);
    REQUIRE(!s.store->write(changes, log_index{1 + round}));
    REQUIRE(!s.store->flush_and_wait());
  }
  view.reset();
  // Level 0 may still hold three rounds.
  CHECK(s.shrinks_below(6 * all_bytes));
  for (std::uint64_t i = 0; i < row_count; ++i)
    REQUIRE(s.store->get(key_of(i)) == rows.ops()[(i + std::min(i, rounds)) % row_count].value);
}

TEST_CASE("a relocation takes the oldest blob files, as far as its limits say") {
  rocksdb::ColumnFamilyMetaData files;
  std::vector<rocksdb::SstFileMetaData> tables;
  for (const std::uint64_t number : {1U, 2U, 3U, 4U}) {
    auto& blob = files.blob_files.emplace_back();
    blob.blob_file_number = number;
    blob.total_blob_bytes = 100;
    blob.garbage_blob_bytes = 60;
    auto& table = tables.emplace_back();
    table.oldest_blob_file_number = number;
    table.smallestkey = table.largestkey = key_of(number);
  }
  files.levels.emplace_back(1, 0, std::vector{tables});
  const blob_survey blobs{files};
  const auto files_taken = [&](std::uint64_t garbage_max, std::uint64_t moved_max) {
    const auto plan = blobs.plan_relocation(garbage_max, moved_max).value_or(blob_compaction{});
    const auto count = static_cast<std::uint64_t>(plan.age_cutoff * 4);
    CHECK((count == 0 || plan.keys == std::pair{key_of(1), key_of(count)}));
    return count;
  };
  CHECK(files_taken(240, 1'000) == 0);
  CHECK(files_taken(120, 1'000) == 2);
  CHECK(files_taken(0, 1'000) == 4);
  CHECK(files_taken(0, 120) == 3);
  CHECK(files_taken(0, 0) == 1);
}

TEST_CASE("the generation that a snapshot replaces is compacted") {
  const filled_store s;
  const auto staged = std::get<std::shared_ptr<other_state>>(s.store->begin_other());
  store_batch changes;
  changes.put("only", "row");
  REQUIRE(!staged->write(changes, log_index{5}));
  REQUIRE(!s.store->take_other(log_index{5}));
  CHECK(s.shrinks_below(all_bytes / 20));
  CHECK(s.store->get("only") == "row");
}

TEST_CASE("an abandoned snapshot frees its space, and pacing resumes") {
  const filled_store s;
  auto staged = std::get<std::shared_ptr<other_state>>(s.store->begin_other());
  REQUIRE(!staged->fill(all_rows()));
  REQUIRE(!staged->settle());
  s.store->start_flush();
  CHECK(!s.store->is_paced());
  CHECK(s.store->disk_bytes() >= 2 * all_bytes);
  staged.reset();
  s.store->start_flush();
  CHECK(s.shrinks_below(all_bytes * 11 / 10));
  CHECK(s.store->is_paced());
  CHECK(s.store->get(key_of(0)));
}

}  // namespace quorate::testing::space_reclaimer_test
