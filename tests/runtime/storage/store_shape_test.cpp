// SPDX-License-Identifier: BSD-3-Clause
// The number of a store's files and levels follows its size, not its age.
#include "actors/prng.hpp"
#include "runtime/storage/blob_files.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <thread>

namespace quorate::testing::store_shape_test {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t small_scale = 8u << 20;

std::unique_ptr<rocks_store> open_store(const std::filesystem::path& path, const rocks_store::tuning& sizes) {
  return std::get<std::unique_ptr<rocks_store>>(rocks_store::open(path, database::may_be_new, sizes));
}

bool eventually(const std::function<bool()>& holds) {
  for (const auto until = std::chrono::steady_clock::now() + 60s; !holds(); std::this_thread::sleep_for(10ms))
    if (std::chrono::steady_clock::now() >= until)
      return false;
  return true;
}

std::string value_of(std::uint64_t number, std::size_t bytes) {
  prng random{number};
  std::string value(bytes, '\0');
  for (auto& byte : value)
    byte = static_cast<char>(random.next());
  return value;
}

void put_and_flush(rocks_store& state, std::uint64_t number, std::size_t bytes) {
  store_batch changes;
  changes.put(std::to_string(number), value_of(number, bytes));
  REQUIRE(!state.write(changes, log_index{number}));
  REQUIRE(!state.flush_and_wait());
}

}  // namespace

TEST_CASE("a flush is cheap only while it brings no compaction near") {
  const temporary_directory directory;
  auto state = open_store(directory / "state", {});
  put_and_flush(*state, 1, 10);
  CHECK(state->advise_flush() == flush_advice::cheap);
  put_and_flush(*state, 2, 10);
  CHECK(eventually([&] { return state->advise_flush() == flush_advice::costly; }));
  state.reset();
  state = open_store(directory / "state", {});
  CHECK(state->advise_flush() == flush_advice::costly);
  put_and_flush(*state, 3, 10);
  put_and_flush(*state, 4, 10);
  CHECK(eventually([&] { return state->advise_flush() == flush_advice::cheap; }));

  auto staged = state->begin_other();
  CHECK(state->advise_flush() == flush_advice::cheap);
  staged = failure{};
  CHECK(state->advise_flush() == flush_advice::wanted);
}

TEST_CASE("a store wants a flush when the shared memtables are half full") {
  const temporary_directory directory;
  const store_resources shared{store_scale_min, 20};
  const rocks_store::tuning sizes{.memory = 1u << 30, .scale = store_scale_min, .shared = &shared};
  const auto busy = open_store(directory / "busy", sizes);
  const auto idle = open_store(directory / "idle", sizes);
  store_batch changes;
  for (std::uint64_t i = 0; i < 250; ++i)
    changes.put(std::to_string(i), value_of(i, 10'000));
  REQUIRE(!busy->write(changes, log_index{1}));
  CHECK(busy->advise_flush() == flush_advice::wanted);
  CHECK(idle->advise_flush() == flush_advice::cheap);
}

TEST_CASE("small blob files are merged") {
  const temporary_directory directory;
  constexpr std::uint64_t flushes = 40;
  auto state = open_store(directory / "state", {.scale = small_scale});
  for (std::uint64_t i = 1; i <= flushes; ++i)
    put_and_flush(*state, i, 2'000);
  const auto blob_files = [&] {
    std::uint64_t count = 0;
    for (const auto& file : std::filesystem::directory_iterator{directory / "state"})
      count += file.path().extension() == ".blob" ? 1U : 0U;
    return count;
  };
  REQUIRE(blob_files() == flushes);
  state.reset();
  state = open_store(directory / "state", {.reserve = 1, .scale = small_scale});
  CHECK(eventually([&] { return blob_files() < 16; }));
  for (std::uint64_t i = 1; i <= flushes; ++i)
    REQUIRE(state->get(std::to_string(i)) == value_of(i, 2'000));
}

TEST_CASE("a few small blob files do not make large older ones move") {
  const auto last_merged = [](std::uint64_t small_files) {
    rocksdb::ColumnFamilyMetaData files;
    for (std::uint64_t number = 1; number <= 1 + small_files; ++number) {
      auto& blob = files.blob_files.emplace_back();
      blob.blob_file_number = number;
      blob.total_blob_bytes = number == 1 ? 20'000 : 1;
    }
    std::vector<rocksdb::SstFileMetaData> tables(1);
    tables.front().oldest_blob_file_number = 1;
    files.levels.emplace_back(6, 0, std::move(tables));
    return blob_survey{files}.last_file_to_merge(100, 1'000'000);
  };
  CHECK(last_merged(40) == 0);
  CHECK(last_merged(60) == 61);
}

TEST_CASE("the last level is compressed, also while it is the only one") {
  for (const auto scale : {small_scale, store_scale_max}) {
    const temporary_directory directory;
    const auto family = state_family_options(32u << 20, std::size_t{1} << 20, scale);
    const auto tables = std::get<std::shared_ptr<rocks_database>>(
        rocks_database::open("the state", directory / "state", database::may_be_new,
                             rocks_database::small_options(), {{rocksdb::kDefaultColumnFamilyName, family}}));
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    for (auto round = 0; round < 2; ++round) {
      for (auto i = 0; i < 200; ++i)
        REQUIRE(tables->db().Put(options, std::to_string(i), std::string(500, 'x')).ok());
      REQUIRE(tables->db().CompactRange({}, nullptr, nullptr).ok());
    }
    CHECK(tables->property(rocksdb::DB::Properties::kLiveSstFilesSize) < 20'000);
  }
}

TEST_CASE("the tables of a store with fixed level sizes move to the last levels") {
  const temporary_directory directory;
  constexpr std::uint64_t rows = 12'000;
  {
    auto family = state_family_options(32u << 20, std::size_t{1} << 20, small_scale);
    family.level_compaction_dynamic_level_bytes = false;
    const auto old = std::get<std::shared_ptr<rocks_database>>(
        rocks_database::open("the state", directory / "state", database::may_be_new,
                             rocks_database::small_options(), {{rocksdb::kDefaultColumnFamilyName, family}}));
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    for (std::uint64_t i = 0; i < rows; ++i)
      REQUIRE(old->db().Put(options, full_key(1, std::to_string(i * 7'919 % rows)), value_of(i, 400)).ok());
    REQUIRE(old->db().Flush({}).ok());
    REQUIRE(eventually([&] { return !old->files().levels.at(2).files.empty(); }));
  }
  const auto state = open_store(directory / "state", {.reserve = 1, .scale = small_scale});
  CHECK(eventually([&] {
    const auto files = state->figures().files;
    return files[1] + files[2] + files[3] + files[4] == 0;
  }));
  CHECK(state->figures().files[6] > 0);
  for (std::uint64_t i = 0; i < rows; ++i)
    REQUIRE(state->get(std::to_string(i * 7'919 % rows)) == value_of(i, 400));
}

}  // namespace quorate::testing::store_shape_test
