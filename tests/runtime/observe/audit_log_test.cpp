// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/audit_log.hpp"

#include "runtime/observe/audit_writer.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <sys/resource.h>
#include <sys/stat.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <thread>

using namespace quorate;

namespace audit_log_test {

namespace {

std::vector<nlohmann::json> lines_of(const std::filesystem::path& file) {
  std::vector<nlohmann::json> out;
  std::ifstream in{file};
  for (std::string line; std::getline(in, line);)
    out.push_back(nlohmann::json::parse(line));
  return out;
}

}  // namespace

TEST_CASE("each line is JSON, for the node's user alone, and of refusals that are alike some are counted") {
  const testing::temporary_directory place;
  const auto file = place.path() / "audit.log";
  audit_log log{file, "n1"};
  CHECK(log.write({"user/alice", "token", "10.0.0.1", "PUT /access/users/bob", "ok"}));
  for (int i = 0; i < 1'000; ++i)
    CHECK(log.write({"", "", "10.0.0.2", "GET /kv/a", "unauthenticated"}));
  const auto lines = lines_of(file);
  REQUIRE(lines.size() == 11);
  CHECK(lines[0]["principal"] == "user/alice");
  CHECK(lines[0]["node"] == "n1");
  CHECK(lines[0]["time"].get<std::string>().ends_with("Z"));
  struct stat about = {};
  REQUIRE(::stat(file.c_str(), &about) == 0);
  CHECK((about.st_mode & 0777) == 0600);
}

TEST_CASE("throttled logins are counted together whichever user they name, and the count is written") {
  const testing::temporary_directory place;
  const auto file = place.path() / "audit.log";
  audit_log log{file, "n1"};
  for (int i = 0; i < 100; ++i)
    CHECK(log.write({"user/u" + std::to_string(i), "password", "10.0.0.2", "login", "too_many_attempts"}));
  log.flush();
  CHECK(lines_of(file).size() == 10);
  log.flush(std::chrono::steady_clock::now() + std::chrono::minutes{2});
  REQUIRE(lines_of(file).size() == 11);
  CHECK(lines_of(file).back()["count"] == 90);
}

TEST_CASE("a file that was moved is replaced, and keys that are not UTF-8 stay distinguishable") {
  const testing::temporary_directory place;
  const auto file = place.path() / "audit.log";
  audit_log log{file, "n1"};
  REQUIRE(log.write({"", "", "", "first", "ok"}));
  std::filesystem::rename(file, place.path() / "moved");
  REQUIRE(log.write(
      {.action = "second",
       .outcome = "ok",
       .keys = {access_need::key(access_verb::write, "a%\xff"), {access_verb::read, 1, "b", "c"}}}));
  CHECK(lines_of(place.path() / "moved").size() == 1);
  REQUIRE(lines_of(file).size() == 1);
  CHECK(lines_of(file)[0]["keys"] ==
        nlohmann::json::parse(R"([{"verb":"write","service":0,"key_encoded":"a%25%FF"},
            {"verb":"read","service":1,"from":"b","to":"c"}])"));
}

TEST_CASE("it keeps so many files, and says when it cannot write") {
  const testing::temporary_directory place;
  const auto file = place.path() / "audit.log";
  audit_log log{file, "n1", {1'000, 3, 10}};
  for (int i = 0; i < 200; ++i)
    REQUIRE(log.write({"user/alice", "token", "10.0.0.1", std::to_string(i), "ok"}));
  CHECK(lines_of(file).back()["action"] == "199");
  CHECK(std::filesystem::exists(place.path() / "audit.log.2"));
  CHECK_FALSE(std::filesystem::exists(place.path() / "audit.log.3"));
  CHECK(std::filesystem::file_size(file) <= 1'000);

  audit_log nowhere{place.path() / "none" / "audit.log", "n1"};
  CHECK_FALSE(nowhere.write({"user/alice", "token", "10.0.0.1", "x", "begun"}));
  // A disk that is full: nothing of the line stays.
  const auto full = place.path() / "full.log";
  audit_log small{full, "n1"};
  REQUIRE(small.write({"", "", "", "first", "ok"}));
  const auto size = std::filesystem::file_size(full);
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_FSIZE, &before) == 0);
  const auto old = std::signal(SIGXFSZ, SIG_IGN);
  const rlimit tight{size + 10, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &tight) == 0);
  const auto written = small.write({"", "", "", "second", "ok"});
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &before) == 0);
  std::signal(SIGXFSZ, old);
  CHECK_FALSE(written);
  CHECK(std::filesystem::file_size(full) == size);
  CHECK(small.write({"", "", "", "third", "ok"}));
  CHECK(lines_of(full).size() == 2);
}

TEST_CASE("while the file hangs, lines wait in bounded memory, and the others are counted") {
  const testing::temporary_directory place;
  const auto file = place.path() / "audit.log";
  // Opening it for writing blocks until there is a reader.
  REQUIRE(::mkfifo(file.c_str(), 0600) == 0);
  audit_log log{file, "n1"};
  CHECK_FALSE(log.write({.action = "first", .outcome = "begun"}));
  CHECK_FALSE(log.write({.action = "refused", .outcome = "begun"}));
  constexpr std::size_t sent = 100;
  constexpr std::size_t action_bytes = 64 * 1024;
  for (std::size_t i = 0; i < sent; ++i)
    CHECK_FALSE(log.write({.action = std::string(action_bytes, 'a'), .outcome = "ok"}));

  std::filesystem::rename(file, place.path() / "pipe");
  const std::ifstream reader{place.path() / "pipe"};
  while (!log.write({.action = "last", .outcome = "begun"}))
    std::this_thread::yield();
  log.flush();
  const auto lines = lines_of(file);
  const auto kept = audit_writer::queued_bytes_max / action_bytes - 1;
  REQUIRE(lines.size() == kept + 2);
  CHECK(lines.back()["outcome"] == "dropped");
  CHECK(lines.back()["count"] == sent - kept);
}

}  // namespace audit_log_test
