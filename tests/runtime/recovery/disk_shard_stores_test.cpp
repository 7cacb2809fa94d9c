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
#include <future>
#include <random>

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
  /// Clones group 1. The edit appends "+" to the key's value, after it has called `before`.
  [[nodiscard]] shard_stores::opened clone(std::uint32_t group,
                                           const std::function<status()>& before = {}) const {
    shards::Shard row;
    row.set_group(group);
    row.set_parent(1);
    return stores->clone(row, [&](const store_view& parent) -> std::variant<child_state, failure> {
      if (auto failed = before ? before() : std::nullopt)
        return *failed;
      child_state edited{{}, log_index{5}};
      edited.changes.put("key", parent.get("key").value_or("") + "+");
      return edited;
    });
  }
  /// Gives group 1 about 2 MB that cannot be compressed, in the rows from "row1000" to "row2999".
  void fill() const {
    std::mt19937 random{static_cast<unsigned>(boots)};
    store_batch rows;
    for (int i = 1'000; i < 3'000; ++i) {
      std::string value(1'000, ' ');
      std::ranges::generate(value, [&] { return static_cast<char>(random()); });
      rows.put("row" + std::to_string(i), std::move(value));
    }
    REQUIRE(!open(1)->write(rows, log_index{0}));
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

TEST_CASE("two children are cloned at once, share their parent's files, and outlive it") {
  fixture f;
  f.fill();
  f.write(1, "one");
  auto odd = std::async(std::launch::async, [&] { return std::get<0>(f.clone(3))->flushed(); });
  CHECK(std::get<0>(f.clone(2))->get("key") == "one+");
  CHECK(odd.get() == log_index{5});
  CHECK(f.open(1)->get("key") == "one");
  CHECK(f.stores->disk_bytes() < 3'000'000);
  CHECK(f.stores->store_bytes().at(group_id{3}) > 2'000'000);
  REQUIRE(!f.stores->erase(group_id{1}, false));
  f.write(2, "later");
  f.start();
  CHECK(std::get<0>(f.clone(2))->get("key") == "later");
  CHECK(f.open(3)->get("row2999").has_value());
  CHECK(entries_in(f.folder) == 2);
}

TEST_CASE("a clone is repeated after a crash at any step before its rename") {
  fixture f;
  f.write(1, "one");
  REQUIRE(!f.open(1)->keep_copy("unedited"));
  REQUIRE(f.clone(2).index() == 0);
  f.stores.reset();
  const auto unedited = f.directory / "unedited";
  const auto edited = f.directory / "edited";
  fs::rename(f.folder / "1.unedited", unedited);
  fs::rename(f.folder / "2", edited);
  for (const auto& [files, name] : {std::pair{unedited, "1.2.clone.tmp"}, std::pair{unedited, "1.2.clone"},
                                    std::pair{edited, "1.2.clone"}, std::pair{edited, "2"}}) {
    fs::copy(files, f.folder / name);
    f.start();
    CHECK(entries_in(f.folder) == (fs::exists(f.folder / "2") ? 2 : 1));
    REQUIRE(f.open(1));
    CHECK(std::get<0>(f.clone(2))->get("key") == "one+");
    REQUIRE(!f.stores->erase(group_id{2}, false));
  }
}

TEST_CASE("a failed clone leaves no store, and can be repeated") {
  fixture f;
  CHECK(std::get<failure>(f.clone(2)).code == errc::in_use);
  f.write(1, "one");
  const auto refuse = [] { return status{failure{errc::invalid_command, "refused"}}; };
  CHECK(std::get<failure>(f.clone(2, refuse)).message == "refused");
  CHECK(entries_in(f.folder) == 1);
  CHECK(std::get<0>(f.clone(2))->get("key") == "one+");
}

TEST_CASE("a child that has run and lost its store waits for a peer's state instead of a clone") {
  fixture f;
  f.write(1, "one");
  const auto mark = key_prefix_of(lasting_role(role_kind::replica, group_id{2})).append(replica_rows::mark);
  REQUIRE(!f.saved->commit({{mark, ordered_key(7), std::nullopt, false}}, true));
  CHECK(state_restore::awaited_index(*std::get<0>(f.clone(2))) == log_index{7});
}

TEST_CASE("a small, idle child returns the space of its pruned rows") {
  fixture f;
  f.fill();
  const auto child = std::get<0>(f.clone(2));
  auto& disk = dynamic_cast<rocks_store&>(*child);
  store_batch erasures;
  for (int i = 1'000; i < 3'000; i += 2)
    erasures.erase("row" + std::to_string(i));
  disk.compact_after_next_write();
  REQUIRE(!child->write(erasures, log_index{6}));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{30};
  while (disk.disk_bytes() >= 1'200'000 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  CHECK(disk.disk_bytes() < 1'200'000);
  CHECK(child->get("row1001").has_value());
}

}  // namespace quorate::testing::disk_shard_stores_test
