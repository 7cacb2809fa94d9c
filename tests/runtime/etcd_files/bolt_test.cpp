// SPDX-License-Identifier: BSD-3-Clause
#include "actors/prng.hpp"
#include "runtime/base/files/sha256.hpp"
#include "tests/runtime/etcd_files/memory_files.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::bolt_test {

using namespace etcd_files;
using bucket = std::map<std::string, std::string>;

std::string file_of(const bucket& content, std::uint32_t page_bytes) {
  std::string file;
  const auto fill = [&](bolt_writer& out) {
    for (const auto& [key, value] : content)
      out.add(key, value);
    out.end_bucket("full");
    out.end_bucket("empty");
  };
  bolt_writer::write(
      fill, [&](std::string_view bytes) { file += bytes; }, page_bytes);
  return file;
}

bucket content_of(std::string_view bytes) {
  const memory_file file{bytes};
  bucket content;
  bolt_reader{file}.scan("full",
                         [&](std::string_view key, std::string_view value) { content.emplace(key, value); });
  return content;
}

bucket random_bucket(std::size_t count) {
  prng random{count};
  bucket content;
  while (content.size() < count)
    content.emplace(std::to_string(random.below(100'000)),
                    std::string(random.below(random.chance(5) ? 9'000 : 40), 'v'));
  return content;
}

TEST_CASE("bbolt: trees of every size are read as they were written") {
  for (std::size_t count = 0; count < 600; count += 1 + count / 20) {
    const auto content = random_bucket(count);
    for (const auto page_bytes : {128U, 4'096U})
      REQUIRE(content_of(file_of(content, page_bytes)) == content);
  }
}

TEST_CASE("bbolt: a cut file or a zeroed page is refused, and never read as fewer records") {
  constexpr std::uint32_t page_bytes = 256;
  constexpr std::size_t free_list = 2;
  bucket content;
  for (int i = 0; i < 200; ++i)
    content.emplace(std::to_string(i), "value");
  const auto file = file_of(content, page_bytes);
  for (std::size_t page = 0; page < file.size() / page_bytes; ++page) {
    CAPTURE(page);
    CHECK_THROWS_AS(content_of(file.substr(0, page * page_bytes + 1)), bad_file);
    // The last page but one is the empty bucket.
    if (page != free_list && (page + 2) * page_bytes != file.size())
      CHECK_THROWS_AS(content_of(std::string{file}.replace(page * page_bytes, page_bytes, page_bytes, '\0')),
                      bad_file);
  }
}

TEST_CASE("bbolt: the checksum of a snapshot exposes a changed value") {
  const auto has_checksum = [](std::string_view bytes) {
    const memory_file file{bytes};
    return bolt_reader{file}.has_checksum();
  };
  auto file = file_of({{"key", "value"}}, 4'096);
  CHECK_FALSE(has_checksum(file));
  file += sha256{}.add(file).finish();
  CHECK(has_checksum(file));
  file[file.find("value")] = 'V';
  CHECK_THROWS_WITH(has_checksum(file), "the file is damaged: checksum mismatch");
}

TEST_CASE("record sorter: records beyond the memory are sorted on disk, unless that is too full") {
  const auto sort_twice = [](std::uint64_t reserve_bytes) {
    record_sorter sorter{{200'000, std::filesystem::temp_directory_path(), reserve_bytes}};
    prng random{1};
    std::vector<std::string> expected;
    while (expected.size() < 5'000)
      sorter.add(expected.emplace_back(std::to_string(random.below(3'000)) +
                                       std::string(random.below(400), '\xff')));
    std::ranges::sort(expected);
    for (int pass = 0; pass < 2; ++pass) {
      std::vector<std::string> sorted;
      sorter.for_each([&](std::string_view record) { sorted.emplace_back(record); });
      CHECK(sorted == expected);
    }
  };
  sort_twice(0);
  CHECK_THROWS_AS(sort_twice(INT64_MAX), bad_file);
}

}  // namespace quorate::testing::bolt_test
