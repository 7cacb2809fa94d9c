// SPDX-License-Identifier: BSD-3-Clause
// Keeps sleeps, clocks, threads and sockets out of the quick tier, whose result must not depend on the machine's speed.
#include "tests/source_dir.hpp"
#include "tests/tidy/source.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <regex>
#include <set>

namespace quorate::tidy::quick_tier_test {

namespace {

/// Returns the first group of `pattern` for each matching line of a file of the project.
strings matches_in(const std::string& path, const std::regex& pattern) {
  std::ifstream file{testing::source_dir() + "/" + path};
  strings found;
  std::smatch match;
  for (std::string line; std::getline(file, line);)
    if (std::regex_search(line, match, pattern))
      found.push_back(match[1]);
  return found;
}

bool starts_with_any(const std::string& path, const strings& prefixes) {
  return std::ranges::any_of(prefixes, [&](const auto& prefix) { return path.starts_with(prefix); });
}

/// Returns the first name in a line of code that implies real time, or an empty string.
std::string real_time_name(const std::string& code) {
  for (const std::string_view name :
       {"this_thread", "usleep", "nanosleep", "::sleep(", "std::thread ", "std::thread>", "std::thread{",
        "std::thread(", "std::jthread", "std::async", "pthread_create", "<future>", "condition_variable",
        "clock::now", "clock_gettime", "gettimeofday", "<sys/socket.h>", "socket(", "socketpair",
        "boost/asio", "popen(", "std::system(",
        // These start threads.
        "actor_system_config", "embedded_node", "rocks_store"})
    if (code.find(name) != std::string::npos)
      return std::string{name};
  return {};
}

/// Returns "path:line: name" for each use of real time in the files `pending` and the test headers that they include.
strings real_time_uses(strings pending, const std::map<std::string, source>& files) {
  strings uses;
  std::set<std::string> seen;
  while (!pending.empty()) {
    const auto found = files.find(pending.back());
    pending.pop_back();
    if (found == files.end() || !seen.insert(found->first).second)
      continue;
    const auto& file = found->second;
    const auto lines = lines_of(file.text);
    const auto report = [&](std::size_t line, const std::string& name) {
      if (line == 1 || lines[line - 2].find("// Speed-independent: ") == std::string::npos)
        uses.push_back(file.path + ":" + std::to_string(line) + ": " + name);
    };
    for (const auto& include : includes_of(file))
      if (include.target.starts_with("tests/harness/process/"))
        report(include.line, include.target);
      else if (include.target.starts_with("tests/") && !include.target.starts_with("tests/harness/"))
        pending.push_back(include.target);
    const auto code = lines_of(code_of(file.text, false));
    for (std::size_t i = 0; i < code.size(); ++i)
      if (const auto name = real_time_name(code[i]); !name.empty())
        report(i + 1, name);
  }
  return uses;
}

strings uses_in(const std::string& text) {
  return real_time_uses(
      {"a.cpp"}, {{"a.cpp", {"a.cpp", text}}, {"tests/b.hpp", {"tests/b.hpp", "std::jthread worker;\n"}}});
}

}  // namespace

TEST_CASE("the quick tier uses no sleep, clock, thread or socket") {
  strings folders;
  for (const auto& name : matches_in("tests/suites", std::regex{R"(^(\w+?)(_quick)?_test\s+quick\s)"}))
    folders.push_back("tests/" + name + "/");
  const auto exempt = matches_in("tests/real_time_files", std::regex{"^(tests/.*)"});
  std::map<std::string, source> files;
  strings quick;
  for (const auto& file : sources_below(testing::source_dir())) {
    files.emplace(file.path, file);
    const auto is_test = file.path.starts_with("samples/")
                             ? file.path.ends_with("_test.cpp")
                             : file.path.ends_with(".cpp") && starts_with_any(file.path, folders);
    if (is_test && !starts_with_any(file.path, exempt))
      quick.push_back(file.path);
  }
  REQUIRE(std::ranges::count(quick, "tests/runtime/golden_test.cpp") == 1);
  for (const auto& use : real_time_uses(quick, files))
    FAIL_CHECK(
        use << " is not allowed in the quick tier. Move the test to a file of tests/real_time_files, or "
               "write \"// Speed-independent: REASON\" on the line before.");
  for (const auto& prefix : exempt) {
    const auto first = files.lower_bound(prefix);
    CHECK_MESSAGE((starts_with_any(prefix, {"tests/runtime/", "tests/api/"}) && first != files.end() &&
                   first->first.starts_with(prefix)),
                  "tests/real_time_files: no file of runtime_test or api_test begins with ", prefix);
  }
}

TEST_CASE("real time is found in a test and in its headers, but not in comments or with a reason") {
  CHECK(uses_in("\nstd::this_thread::sleep_for(1s);\n") == strings{"a.cpp:2: this_thread"});
  CHECK(uses_in("auto fd = ::socket(AF_INET, SOCK_STREAM, 0);\n").size() == 1);
  CHECK(uses_in("auto start = std::chrono::steady_clock::now();\n").size() == 1);
  CHECK(uses_in("#include \"tests/harness/process/http_client.hpp\"\n").size() == 1);
  CHECK(uses_in("#include \"tests/b.hpp\"\n") == strings{"tests/b.hpp:1: std::jthread"});
  CHECK(uses_in("// std::async\nauto text = \"std::async\";\n").empty());
  CHECK(uses_in("// Speed-independent: joined.\nstd::thread a;\nstd::thread b;\n") ==
        strings{"a.cpp:3: std::thread "});
}

}  // namespace quorate::tidy::quick_tier_test
