// SPDX-License-Identifier: BSD-3-Clause
// An empty store takes another one's files, and nothing that is incomplete or damaged.
#include "actors/prng.hpp"
#include "actors/state_files.hpp"
#include "runtime/storage/file_list.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <thread>

namespace quorate::testing::checkpoint_test {

namespace {

namespace fs = std::filesystem;

std::map<std::string, std::string> rows_of(const store_view& view) {
  std::map<std::string, std::string> rows;
  view.scan({}, {}, [&](auto key, auto value) { return rows.emplace(key, value).second; });
  return rows;
}

struct two_stores {
  two_stores() {
    for (std::uint64_t index = 1; index <= 3; ++index) {
      REQUIRE(!sender->flush_and_wait());
      write(*sender, index);
    }
    source = sender->offer_files();
    REQUIRE(source);
  }

  [[nodiscard]] std::unique_ptr<rocks_store> open(const std::string& name) const {
    return std::get<0>(rocks_store::open(directory / name, database::may_be_new,
                                         {.reserve = 1 << 20, .sent_files_bytes_min = 0}));
  }
  static void write(store& to, std::uint64_t index) {
    store_batch changes;
    prng random{index};  // the sizes of files must not depend on compression
    for (std::uint64_t i = 0; i < 100; ++i) {
      std::string value(20 * i, '\0');
      std::ranges::generate(value, [&] { return static_cast<char>(random.next()); });
      changes.put("k" + std::to_string(i * index), value);
    }
    REQUIRE(!to.write(changes, log_index{index}));
  }
  /// Returns all that the sink lacks.
  [[nodiscard]] std::string stream() const {
    source->begin(sink->begin(source->description()));
    std::string bytes;
    while (source->read(bytes, 10'000))
      std::this_thread::yield();
    return bytes;
  }
  [[nodiscard]] status receive(std::string_view bytes) const {
    const auto failed = sink->write(bytes);
    return failed ? failed : sink->finish();
  }
  void restart_receiver() {
    sink.reset();
    receiver.reset();
    receiver = open("to");
    sink = receiver->expect_files(0);
  }
  void check_taken() const {
    REQUIRE(receiver->take_files());
    CHECK(receiver->flushed() == log_index{3});
    CHECK(rows_of(*receiver->view()) == rows_of(*sender));
    CHECK(!receiver->verify_files());
  }

  temporary_directory directory;
  std::unique_ptr<rocks_store> sender = open("from");
  std::unique_ptr<rocks_store> receiver = open("to");
  std::shared_ptr<file_source> source;
  std::shared_ptr<file_sink> sink = receiver->expect_files(0);
};

}  // namespace

TEST_CASE_FIXTURE(two_stores, "a store continues from copied files, also after a restart") {
  const auto empty = receiver->view();
  CHECK(!receiver->get("k1"));
  CHECK(sink->accepts(source->description()));
  CHECK(!sink->accepts("stream 1 of RocksDB 6.0: x"));
  const auto bytes = stream();
  for (std::size_t at = 0, size = 1; at < bytes.size(); at += size++)
    REQUIRE(!sink->write(std::string_view{bytes}.substr(at, size)));
  REQUIRE(!sink->finish());
  CHECK(sink->index() == log_index{3});
  check_taken();
  CHECK(receiver->get("k1"));
  CHECK(rows_of(*empty).empty());
  write(*sender, 4);
  write(*receiver, 4);
  CHECK(receiver->flushed() == log_index{3});
  restart_receiver();
  CHECK(!sink);
  CHECK(rows_of(*receiver) == rows_of(*sender));
  source.reset();
  CHECK(fs::is_empty(directory / "from" / "outgoing"));
  CHECK(!fs::exists(directory / "to" / "arriving"));
}

TEST_CASE_FIXTURE(two_stores, "an interrupted copy of files continues, unless its origin changes") {
  const auto all = stream();
  REQUIRE(!sink->write(all.substr(0, all.size() / 2)));
  std::size_t least = 0;
  auto most = all.size() / 2 + 1'000;
  SUBCASE("in the same process") {}
  SUBCASE("after a restart, with a newer checkpoint") {
    restart_receiver();
    source = sender->offer_files();
    most = all.size() * 3 / 4;
  }
  SUBCASE("from another origin") {
    source.reset();
    sender.reset();
    sender = open("from");
    source = sender->offer_files();
    least = all.size() * 3 / 4;  // the new start may have compacted the files
    most = SIZE_MAX;
  }
  const auto rest = stream();
  CHECK(rest.size() >= least);
  CHECK(rest.size() <= most);
  REQUIRE(!receive(rest));
  check_taken();
}

TEST_CASE_FIXTURE(two_stores, "damaged, short and long streams of files are refused") {
  for (std::size_t eighth = 0; eighth < 8; ++eighth) {
    auto bytes = stream();
    bytes[bytes.size() * eighth / 8] ^= 1;
    CHECK(receive(bytes));
    sink->discard();
  }
  CHECK(receive(stream().substr(0, 50'000)));
  CHECK(receive(stream() + "x"));
  CHECK(!decode_file_list(encode(file_list{{"../1.sst", 1}})));
  sink = receiver->expect_files(UINT64_MAX / 2);
  CHECK(receive(stream()).value_or(failure{}).code == errc::disk_full);
  CHECK(rows_of(*receiver).empty());
}

TEST_CASE_FIXTURE(two_stores, "files do not replace a store that was written meanwhile") {
  REQUIRE(!receive(stream()));
  write(*receiver, 1);
  CHECK(!receiver->take_files());
  CHECK(rows_of(*receiver).size() == 100);
  CHECK(!fs::exists(directory / "to" / "arriving"));
}

TEST_CASE_FIXTURE(two_stores,
                  "a crash while files are installed leaves an empty store that takes them again") {
  REQUIRE(!receive(stream()));
  // All but the switch of CURRENT has happened.
  const auto crashed = directory / "crashed";
  fs::copy(directory / "to", crashed);
  for (const auto& file : fs::directory_iterator{directory / "to" / "arriving"})
    if (const auto name = file.path().filename().string(); is_data_file(name) || is_manifest(name))
      fs::copy(file, crashed / (is_manifest(name) ? "MANIFEST-000002" : name));
  receiver = open("crashed");
  CHECK(rows_of(*receiver).empty());
  for (const auto& file : fs::directory_iterator{crashed})
    CHECK(!is_data_file(file.path().filename().string()));
  sink = receiver->expect_files(0);
  REQUIRE(!receive(stream()));
  check_taken();
}

TEST_CASE_FIXTURE(two_stores, "files are not sent while they hold a write that is still hidden") {
  sender->pin_view(sender->view());
  source->begin(sink->begin(source->description()));
  std::string bytes;
  for (int i = 0; i < 300; ++i, std::this_thread::sleep_for(std::chrono::milliseconds{1}))
    REQUIRE(source->read(bytes, 1'000));
  CHECK(bytes.empty());
  sender->pin_view(nullptr);
  CHECK(!receive(stream()));
}

}  // namespace quorate::testing::checkpoint_test
