// SPDX-License-Identifier: BSD-3-Clause
// The scrub of an open journal: what it finds, repairs and reports.
#include "runtime/storage/journal_scrub.hpp"

#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <cerrno>
#include <fstream>
#include <thread>

using namespace quorate;
using namespace quorate::testing;

namespace journal_scrub_test {

namespace fs = std::filesystem;

namespace {

struct observed_calls final : system_calls {
  ssize_t pread(int fd, char* to, std::size_t bytes, std::uint64_t at) override {
    read_bytes += bytes;
    return system_calls::pread(fd, to, bytes, at);
  }
  ssize_t pwrite(int fd, std::string_view bytes, std::uint64_t at) override {
    // Only the zeros of a new file need space.
    if (!is_full || bytes.find_first_not_of('\0') != std::string_view::npos)
      return system_calls::pwrite(fd, bytes, at);
    errno = ENOSPC;
    return -1;
  }

  std::atomic<std::size_t> read_bytes = 0;
  bool is_full = false;
};

struct scrubbed_journal {
  explicit scrubbed_journal(std::size_t file_bytes = 32u << 10) : sizes{file_bytes, 2, false, &calls} {
    reopen();
  }

  void reopen() {
    scrub.reset();
    journal.reset();
    auto opened = segment_journal::open(path(), database::may_be_new, sizes);
    if (const auto* failed = std::get_if<failure>(&opened))
      FAIL(failed->message);
    journal = std::move(std::get<0>(opened));
    scrub.emplace(*journal, [this](severity, const std::string& line) { lines.push_back(line); });
  }

  [[nodiscard]] fs::path path() const { return directory.path() / "journal"; }

  /// Each row has a batch of its own.
  void add(std::size_t count, std::size_t batch_bytes = 3'000) {
    for (; count > 0; --count) {
      const auto key = "k" + std::to_string(++added);
      const auto body = "batch-" + key + std::string(batch_bytes, '.');
      const batch_ref batch{{node_id{1}, boot_id{1}, added}, payload{body}};
      REQUIRE_FALSE(journal->commit({{key, "row-" + key, batch, false}}, false));
      expected[key] = "row-" + key + body;
    }
  }

  void erase(const std::string& key) {
    REQUIRE_FALSE(journal->commit({{key, key + '\0', std::nullopt, true}}, false));
    expected.erase(key);
  }

  const journal_scrub::report& rounds(int count) {
    for (; count > 0; --count)
      static_cast<void>(scrub->round());
    return scrub->latest();
  }

  void check_restart() {
    reopen();
    std::map<std::string, std::string> found;
    REQUIRE_FALSE(journal->scan("", "", [&](journal_row&& row) {
      found[row.key] = row.value + std::string{row.batch->body.view()};
      return true;
    }));
    CHECK((found == expected));
  }

  temporary_directory directory;
  observed_calls calls;
  segment_journal::tuning sizes;
  std::unique_ptr<segment_journal> journal;
  std::optional<journal_scrub> scrub;
  std::vector<std::string> lines;
  std::map<std::string, std::string> expected;
  std::uint64_t added = 0;
};

std::size_t offset_of(const fs::path& file, const std::string& text) {
  std::ifstream in{file, std::ios::binary};
  const auto at = std::string{std::istreambuf_iterator<char>{in}, {}}.find(text);
  REQUIRE(at != std::string::npos);
  return at;
}

void flip_byte(const fs::path& file, std::size_t at) {
  std::fstream io{file, std::ios::binary | std::ios::in | std::ios::out};
  const auto byte = io.seekg(static_cast<std::streamoff>(at)).get();
  io.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(~byte));
}

}  // namespace

TEST_CASE("the scrub repairs a journal file whose batches can still be read") {
  using outline = segment_file::outline;
  const std::map<std::string, std::function<void(const outline&)>> faults{
      {"deleted", [](const outline& f) { fs::remove(f.path); }},
      {"replaced",
       [](const outline& f) {
         fs::remove(f.path);
         std::ofstream{f.path} << std::string(f.size, '\0');
       }},
      {"cut behind its records", [](const outline& f) { fs::resize_file(f.path, f.end); }},
      {"header", [](const outline& f) { flip_byte(f.path, 9); }},
      {"record head", [](const outline& f) { flip_byte(f.path, segment_file::header_bytes + 5); }},
      {"row", [](const outline& f) { flip_byte(f.path, offset_of(f.path, "row-k")); }}};
  for (const auto& fault : faults)
    for (const std::size_t index : {0U, 2U, 3U}) {
      CAPTURE(fault.first);
      CAPTURE(index);
      scrubbed_journal s;
      s.add(35);
      const auto files = s.journal->outlines();
      REQUIRE(files.size() == 4);
      CHECK(s.rounds(2).damage == "");
      fault.second(files[index]);
      CHECK(s.rounds(1).damage.find(files[index].path.string()) != std::string::npos);
      s.add(1);
      CHECK(s.rounds(8).damage == "");
      CHECK(s.scrub->latest().repairs == 1);
      s.add(1);
      s.check_restart();
    }
}

TEST_CASE("the scrub writes NEWEST again, also if all files are deleted") {
  for (const auto all : {false, true}) {
    scrubbed_journal s;
    s.add(35);
    for (const auto& entry : fs::directory_iterator{s.path()})
      if (all || entry.path().filename() == "NEWEST")
        fs::remove(entry.path());
    CHECK(s.rounds(12).repairs == 1);
    s.check_restart();
  }
}

TEST_CASE("a lost batch is reported until it is erased, and the journal stays usable") {
  scrubbed_journal s;
  s.add(35);
  const auto second = s.journal->outlines()[1].path;
  flip_byte(second, offset_of(second, "batch-k15"));
  CHECK(s.rounds(5).obstacle.find("do not match their checksum") != std::string::npos);
  CHECK(s.lines.size() == 2);
  CHECK(s.journal->oldest_generation() == 1);
  s.add(30);
  s.erase("k15");
  CHECK(s.rounds(5).damage == "");
  s.check_restart();
}

TEST_CASE("a journal file that is cut in its batches is reported") {
  scrubbed_journal s;
  s.add(35);
  fs::resize_file(s.journal->outlines()[0].path, 10'000);
  CHECK(s.rounds(3).obstacle.find("truncated") != std::string::npos);
  s.add(1);
}

TEST_CASE("the scrub writes nothing into a directory that has replaced the journal's") {
  scrubbed_journal s;
  s.add(5);
  fs::rename(s.path(), s.directory.path() / "moved");
  fs::create_directory(s.path());
  CHECK(s.rounds(3).obstacle.find("removed or replaced") != std::string::npos);
  CHECK(fs::is_empty(s.path()));
  s.add(1);
}

TEST_CASE("a repair waits for disk space without failing the journal") {
  scrubbed_journal s;
  s.add(35);
  fs::remove(s.journal->outlines()[0].path);
  s.calls.is_full = true;
  CHECK(s.rounds(3).obstacle != "");
  s.add(1);
  s.calls.is_full = false;
  CHECK(s.rounds(1).repairs == 1);
  s.check_restart();
}

TEST_CASE("a journal file that was deleted is not used again, even without a scrub") {
  for (const auto is_spare : {false, true}) {
    scrubbed_journal s;
    s.add(35);
    const auto first = s.journal->outlines()[0].path;
    if (!is_spare)
      fs::remove(first);
    for (int i = 1; i <= 10; ++i)
      s.erase("k" + std::to_string(i));
    REQUIRE(s.journal->oldest_generation() == 2);
    CHECK(fs::remove(first) == is_spare);
    s.add(15);
    s.check_restart();
  }
}

TEST_CASE("a round of the scrub reads a bounded part, and later rounds reach the rest") {
  scrubbed_journal s{4u << 20};
  s.add(200, 100'000);
  const auto last = s.journal->outlines().back().path;
  flip_byte(last, offset_of(last, "row-k200"));
  for (int round = 0; round < 2; ++round) {
    s.calls.read_bytes = 0;
    CHECK((s.scrub->round() == journal_scrub::round_every));
    CHECK(s.calls.read_bytes.load() < journal_scrub::round_bytes * 3 / 2);
    CHECK(s.scrub->latest().damage == "");
  }
  CHECK(s.rounds(1).damage != "");
}

TEST_CASE("the scrub raises no alarm while files are reused and removed") {
  scrubbed_journal s;
  {
    const std::jthread scrubbing{[&s](const std::stop_token& stop) {
      while (!stop.stop_requested())
        s.rounds(1);
    }};
    for (int i = 1; i <= 1'500; ++i) {
      s.add(1);
      // In bursts, so that some files become spares and others are removed.
      for (int old = i - 79; i % 50 == 0 && old <= i - 30; ++old)
        s.erase("k" + std::to_string(old));
    }
  }
  CHECK(s.journal->oldest_generation() > 100);
  CHECK(s.lines.empty());
  s.check_restart();
}

}  // namespace journal_scrub_test
