// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/log_file.hpp"
#include "runtime/base/log/log_levels.hpp"
#include "runtime/base/log/logging.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <unistd.h>

#include <fstream>
#include <sstream>

namespace quorate::log_file_test {

namespace {

std::string content(const std::string& path) {
  std::ifstream file{path};
  std::ostringstream out;
  out << file.rdbuf();
  return out.str();
}

}  // namespace

TEST_CASE("a full log file makes room for a new one, and one that was moved away is made anew") {
  const testing::temporary_directory place;
  const auto path = (place.path() / "node.log").string();
  log_file file{path, 10};
  auto open = file.open();
  REQUIRE(open >= 0);
  std::uint64_t written = 0;
  const auto put = [&](std::string_view text) {
    if (const auto other = file.renew(written); other >= 0) {
      ::close(open);
      open = other;
      written = 0;
    }
    REQUIRE(::write(open, text.data(), text.size()) == static_cast<::ssize_t>(text.size()));
    written += text.size();
  };
  for (int i = 0; i < 20; ++i)
    put("line " + std::to_string(i) + "\n");
  CHECK(content(path) == "line 18\nline 19\n");
  CHECK(content(path + ".1") == "line 16\nline 17\n");
  CHECK(!content(path + ".4").empty());
  CHECK(!std::filesystem::exists(path + ".5"));
  std::filesystem::rename(path, path + ".moved");
  file.reopen();
  put("after\n");
  CHECK(content(path) == "after\n");
  ::close(open);
}

TEST_CASE("a level is for one part, or for all, and goes back when its time is over") {
  using clock = log_levels::clock;
  log_levels levels{log_level::info};
  const clock::time_point now{};
  levels.set("transport", log_level::debug, now + std::chrono::seconds{10});
  CHECK(levels.of("transport") == log_level::debug);
  CHECK(levels.of("edge") == log_level::info);
  CHECK(levels.lowest() == log_level::debug);
  CHECK(levels.text() == R"({"status":"success","level":"info","areas":{"transport":"debug"}})");
  levels.set("", log_level::error, now + std::chrono::seconds{20});
  CHECK(levels.of("edge") == log_level::error);
  CHECK(!levels.refresh(now + std::chrono::seconds{9}));
  CHECK(levels.refresh(now + std::chrono::seconds{10}));
  CHECK(levels.of("transport") == log_level::error);
  CHECK(levels.refresh(now + std::chrono::seconds{20}));
  CHECK(levels.lowest() == log_level::info);
  levels.set("", log_level::warn, {});
  CHECK(levels.of("edge") == log_level::warn);
}

}  // namespace quorate::log_file_test
