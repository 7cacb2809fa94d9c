// SPDX-License-Identifier: BSD-3-Clause
// The hashed memtable behaves like RocksDB's skip list.
#include "runtime/storage/hashed_memtable.hpp"

#include "actors/prng.hpp"
#include "runtime/storage/rocks_database.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

namespace quorate::testing::hashed_memtable_test {

namespace {

std::shared_ptr<rocks_database> open_database(const std::filesystem::path& path, bool hashed) {
  rocksdb::ColumnFamilyOptions family;
  if (hashed)
    family.memtable_factory = make_hashed_memtable_factory();
  auto options = rocks_database::small_options();
  options.avoid_flush_during_shutdown = true;
  return std::get<0>(rocks_database::open("test", path, database::may_be_new, options,
                                          {{rocksdb::kDefaultColumnFamilyName, family}}));
}

rocksdb::WriteOptions without_log() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

/// Keys that are empty, are prefixes of each other, end in zeros or share long prefixes; some are frequent.
std::string random_key(prng& random) {
  std::string key(random.chance(20) ? 300 : 6 * random.below(3), 'p');
  for (auto length = random.chance(15) ? random.below(2) : random.below(9); length > 0; --length)
    key.push_back(std::string_view{"\0a\xff", 3}[random.below(3)]);
  return key;
}

/// What a random walk of an iterator and some point reads return.
std::string read_randomly(rocksdb::DB& db, const rocksdb::Snapshot* moment, prng random) {
  rocksdb::ReadOptions options;
  options.snapshot = moment;
  const std::unique_ptr<rocksdb::Iterator> it{db.NewIterator(options)};
  std::string seen;
  for (auto step = 0; step < 60; ++step) {
    const auto key = random_key(random);
    const auto move = random.below(it->Valid() ? 16 : 4);
    if (move == 0)
      it->SeekToFirst();
    else if (move == 1)
      it->SeekToLast();
    else if (move == 2)
      it->Seek(key);
    else if (move == 3)
      it->SeekForPrev(key);
    else if (move < 10)
      it->Next();
    else
      it->Prev();
    seen += it->Valid() ? it->key().ToString(true) + "=" + it->value().ToString() : it->status().ToString();
    std::string value;
    seen += db.Get(options, key, &value).ok() ? " " + value + "\n" : " none\n";
  }
  return seen;
}

/// Named in tests/tsan.supp.
void release_flushed_snapshot(rocksdb::DB& db, const rocksdb::Snapshot* snapshot) {
  db.ReleaseSnapshot(snapshot);
}

}  // namespace

TEST_CASE("reads of the hashed memtable equal those of the skip list, at every snapshot and after a flush") {
  const temporary_directory directory;
  const auto hashed = open_database(directory / "hashed", true);
  const auto reference = open_database(directory / "reference", false);
  std::vector<std::pair<const rocksdb::Snapshot*, const rocksdb::Snapshot*>> moments{{nullptr, nullptr}};
  prng random{1};
  for (std::uint64_t round = 1; round <= 300; ++round) {
    CAPTURE(round);
    rocksdb::WriteBatch changes;
    for (auto n = random.below(round % 50 == 0 ? 8'000 : 60); n > 0; --n) {
      const auto key = random_key(random);
      REQUIRE(
          (random.chance(20) ? changes.Delete(key) : changes.Put(key, std::to_string(random.next()))).ok());
    }
    for (const auto& one : {hashed, reference}) {
      REQUIRE(one->db().Write(without_log(), &changes).ok());
      REQUIRE((round != 250 || one->db().Flush({}).ok()));
    }
    if (round % 20 == 0)
      moments.emplace_back(hashed->db().GetSnapshot(), reference->db().GetSnapshot());
    const auto moment = moments[random.chance(50) ? 0 : random.below(moments.size())];
    REQUIRE(read_randomly(hashed->db(), moment.first, prng{round}) ==
            read_randomly(reference->db(), moment.second, prng{round}));
  }
  for (const auto& moment : moments) {
    release_flushed_snapshot(hashed->db(), moment.first);
    release_flushed_snapshot(reference->db(), moment.second);
  }
}

TEST_CASE("readers of the hashed memtable see whole writes while it grows") {
  const temporary_directory directory;
  const auto hashed = open_database(directory / "hashed", true);
  auto& db = hashed->db();
  constexpr std::uint64_t writes = 6'000;
  const auto key_of = [](std::uint64_t n) { return "k" + std::to_string(n * 7'919 % writes); };
  std::atomic<bool> ended = false;
  std::atomic<std::uint64_t> wrong = 0;
  const auto read = [&] {
    for (auto last = false; !last;) {
      last = ended;
      rocksdb::ReadOptions options;
      options.snapshot = db.GetSnapshot();
      std::string value;
      const auto count = db.Get(options, "count", &value).ok() ? std::stoull(value) : 0;
      const std::unique_ptr<rocksdb::Iterator> it{db.NewIterator(options)};
      std::uint64_t found = 0;
      for (it->Seek("k"); it->Valid(); it->Next())
        ++found;
      if (found != count || (count > 0 && !db.Get(options, key_of(count), &value).ok()))
        ++wrong;
      db.ReleaseSnapshot(options.snapshot);
    }
  };
  std::thread first{read};
  std::thread second{read};
  for (std::uint64_t n = 1; n <= writes; ++n) {
    rocksdb::WriteBatch changes;
    CHECK((changes.Put(key_of(n), "v").ok() && changes.Put("count", std::to_string(n)).ok() &&
           db.Write(without_log(), &changes).ok()));
  }
  ended = true;
  first.join();
  second.join();
  CHECK(wrong == 0);
}

}  // namespace quorate::testing::hashed_memtable_test
