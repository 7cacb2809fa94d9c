// SPDX-License-Identifier: BSD-3-Clause
#include "actors/bytes.hpp"
#include "actors/memory/memory_journal.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/replica/state_restore.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <fstream>

namespace quorate::testing::disk_shard_stores_test {

namespace {

namespace fs = std::filesystem;

struct fixture {
  fixture() { start(); }
  void start() {
    stores.reset();
    storage_options options;
    options.sizes.reserve = 1;
    options.on_damage = [](const std::string& why) { FAIL_CHECK(why); };
    options.shard_files = 4'096;
    stores = std::make_unique<disk_shard_stores>(
        disk_shard_stores::site{folder, boot_id{++boots}, disk_id{1}}, saved, options, *log);
  }
  [[nodiscard]] std::shared_ptr<store> open(std::uint32_t group) const {
    shards::Shard row;
    row.set_group(group);
    row.mutable_first()->add_members()->set_disk(1);
    return std::get<std::shared_ptr<store>>(stores->open(row));
  }
  void write(std::uint32_t group, const std::string& value) const {
    store_batch changes;
    changes.put("key", value);
    REQUIRE(!open(group)->write(changes, log_index{0}));
  }

  temporary_directory directory;
  fs::path folder = directory / "shards";
  std::shared_ptr<memory_journal> saved = std::make_shared<memory_journal>();
  std::shared_ptr<node_logger> log = callback_logger(log_level::error, {});
  std::uint64_t boots = 0;
  std::unique_ptr<disk_shard_stores> stores;
};

std::ptrdiff_t entries_in(const fs::path& folder) {
  return std::distance(fs::directory_iterator{folder}, {});
}

}  // namespace

TEST_CASE("shard stores share their threads, and keep their own data across a restart") {
  fixture f;
  CHECK(!fs::exists(f.folder));
  f.write(1, "one");
  const auto threads = entries_in("/proc/self/task");
  f.write(2, "two");
  f.write(3, "three");
  CHECK(entries_in("/proc/self/task") <= threads);
  f.start();
  CHECK(!f.stores->find(group_id{1}));
  CHECK(f.open(1)->get("key") == "one");
  CHECK(f.open(2)->get("key") == "two");
  CHECK(f.stores->disk_bytes() > 0);
}

TEST_CASE("a shard store is erased only after its last view, and comes back empty") {
  fixture f;
  f.write(1, "one");
  auto view = f.open(1)->view();
  CHECK(f.stores->erase(group_id{1}, false).value_or(failure{}).code == errc::in_use);
  CHECK(view->get("key") == "one");
  view.reset();
  CHECK(!f.stores->erase(group_id{1}, false));
  CHECK(!f.stores->erase(group_id{1}, false));
  CHECK(entries_in(f.folder) == 0);
  CHECK(!f.open(1)->get("key"));
}

TEST_CASE("a start finishes an interrupted erasure, and keeps what was set aside") {
  fixture f;
  f.write(1, "one");
  f.write(2, "two");
  REQUIRE(!f.stores->erase(group_id{2}, true));
  f.stores.reset();
  fs::rename(f.folder / "1", f.folder / "1.erased");
  f.start();
  CHECK(entries_in(f.folder) == 1);
  const auto kept = rocks_store::open(f.folder / "2.set-aside-1", database::read_only);
  CHECK(std::get<std::unique_ptr<rocks_store>>(kept)->get("key") == "two");
}

TEST_CASE("a shard store whose creation was interrupted is not taken for damaged") {
  fixture f;
  fs::create_directories(f.folder / "1");
  for (const auto* name : {"LOCK", "MANIFEST-000001", "000001.dbtmp"})
    std::ofstream{f.folder / "1" / name} << "torn";
  std::ofstream{f.folder / "1" / "IDENTITY"} << "0e6cbd05-1d38-4b0c-9c2f-6a1f7d3b5e84";
  f.write(1, "one");
  f.start();
  CHECK(f.open(1)->get("key") == "one");
  for (const auto& entry : fs::directory_iterator{f.folder / "1"})
    CHECK(!entry.path().filename().string().starts_with("damaged-"));
}

TEST_CASE("a damaged or missing shard store waits for a peer's state, and leaves the others alone") {
  fixture f;
  f.write(1, "one");
  f.write(2, "two");
  for (const auto group : {group_id{1}, group_id{3}})
    REQUIRE(
        !f.saved->commit({{key_prefix_of(lasting_role(role_kind::replica, group)).append(replica_rows::mark),
                           ordered_key(7), std::nullopt, false}},
                         true));
  f.stores.reset();
  std::ofstream{f.folder / "1" / "CURRENT"} << "damaged";
  f.start();
  CHECK(state_restore::awaited_index(*f.open(1)) == log_index{7});
  CHECK(fs::exists(f.folder / "1" / "damaged-2" / "CURRENT"));
  CHECK(state_restore::awaited_index(*f.open(3)) == log_index{7});
  CHECK(f.open(2)->get("key") == "two");
}

}  // namespace quorate::testing::disk_shard_stores_test
