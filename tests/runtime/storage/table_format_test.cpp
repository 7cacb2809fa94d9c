// SPDX-License-Identifier: BSD-3-Clause
// Every build writes the format of RocksDB 7.8, and takes no newer one for damage.
#include "runtime/storage/table_format.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <fstream>

namespace quorate::testing::table_format_test {

namespace {

namespace fs = std::filesystem;

void write_store(const fs::path& path) {
  auto opened = rocks_store::open(path, database::may_be_new);
  auto& store = *std::get<0>(opened);
  store_batch rows;
  rows.put("key", "value");
  REQUIRE_FALSE(store.write(rows, log_index{1}));
  REQUIRE_FALSE(store.flush_and_wait());
}

fs::path file_named(const fs::path& folder, std::string_view part) {
  for (const auto& entry : fs::directory_iterator{folder})
    if (entry.path().filename().string().find(part) != std::string::npos)
      return entry.path();
  return {};
}

/// Replaces the format version and the magic number.
void set_footer(const fs::path& table, std::uint32_t version, std::uint64_t magic) {
  std::string end;
  put_little(end, version);
  put_little(end, magic);
  std::fstream{table, std::ios::binary | std::ios::in | std::ios::out}.seekp(-12, std::ios::end) << end;
}

/// Appends a record with a valid checksum, in the format of RocksDB's logs.
void append_record(const fs::path& log, std::string_view content) {
  const auto typed = '\1' + std::string{content};
  const auto sum = crc32c(typed);
  std::string record;
  put_little(record, static_cast<std::uint32_t>((sum >> 15 | sum << 17) + 0xa282ead8));
  put_little(record, static_cast<std::uint16_t>(content.size()));
  std::ofstream{log, std::ios::binary | std::ios::app} << record << typed;
}

errc error_of_opening(const fs::path& path) {
  const auto opened = rocks_store::open(path, database::read_only);
  return std::holds_alternative<failure>(opened) ? std::get<failure>(opened).code : errc::ok;
}

}  // namespace

TEST_CASE("only an intact footer with a version that the library lacks is a newer table") {
  constexpr std::uint64_t magic = 0x88e241b785f4cff7;
  const temporary_directory folder;
  write_store(folder.path());
  CHECK_FALSE(check_table_formats(folder.path()));
  const auto table = file_named(folder.path(), ".sst");
  set_footer(table, 99, magic);
  CHECK(check_table_formats(folder.path()).value_or(failure{}).code == errc::bad_config);
  set_footer(table, 99, magic + 1);
  CHECK_FALSE(check_table_formats(folder.path()));
  set_footer(table, 0x10000005, magic);
  CHECK_FALSE(check_table_formats(folder.path()));
  fs::resize_file(table, 5);
  CHECK_FALSE(check_table_formats(folder.path()));
  CHECK(error_of_opening(folder.path()) == errc::corrupt);
}

TEST_CASE("a manifest with a record of a newer RocksDB is not damaged") {
  const temporary_directory folder;
  write_store(folder.path());
  REQUIRE(error_of_opening(folder.path()) == errc::ok);
  append_record(file_named(folder.path(), "MANIFEST-"), "\x7f");
  CHECK(error_of_opening(folder.path()) == errc::bad_config);
}

TEST_CASE("a system row of a newer version is not damaged") {
  const temporary_directory folder;
  write_store(folder.path());
  {
    auto opened =
        rocks_database::open("the state", folder.path(), database::must_exist,
                             rocks_database::small_options(), {{rocksdb::kDefaultColumnFamilyName, {}}});
    REQUIRE(std::get<0>(opened)->db().Put({}, rocksdb::Slice{"\0state", 6}, "\2 and more").ok());
  }
  CHECK(error_of_opening(folder.path()) == errc::bad_config);
}

}  // namespace quorate::testing::table_format_test
