// SPDX-License-Identifier: BSD-3-Clause
// Reads our own source text and fails where it breaks a rule of the house that no compiler knows.

#include "tests/source_dir.hpp"
#include "tests/tidy/arrows.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

namespace fs = std::filesystem;

using namespace quorate::tidy;

const words product_folders = {"actors", "protocols", "balancers", "sync", "runtime", "quorate"};

/// Words that say nothing about what a file is for.
const words empty_words = {"manager", "helper", "util", "impl", "base", "common"};

constexpr size_t lines_wanted_max = 400;

std::string folder_of(std::string_view path) {
  return std::string{path.substr(0, path.find('/'))};
}

/// What is wrong with `path` including (or importing) `target`; empty if nothing is.
std::string fault_of_include(const std::string& path, const std::string& target, bool quoted) {
  const auto top = folder_of(target);
  if (product_folders.contains(top) || top == "tests")
    return {};
  // A folder of samples is a project of its own, which users copy.
  const auto own =
      path.starts_with("samples/") && std::count(path.begin(), path.end(), '/') == 2 && top == target;
  if (quoted && !own)
    return "an include of ours is not written from the repository's root";
  if ((target.starts_with("caf/io/") || target.starts_with("caf/openssl/")) &&
      !path.starts_with("runtime/transport/"))
    return "CAF's network layer belongs to runtime/transport";
  return {};
}

/// The word of `path` that says nothing, or an empty string.
std::string empty_word_of(const std::string& path) {
  // Whole words only: "simple" and "database" are fine.
  static const std::regex word{"base64|[A-Za-z]+"};
  // This folder is named after its layer in cmake/arrows.
  constexpr std::string_view base_layer = "runtime/base/";
  const auto name = path.starts_with(base_layer) ? path.substr(base_layer.size()) : path;
  for (auto it = std::sregex_iterator(name.begin(), name.end(), word); it != std::sregex_iterator(); ++it) {
    auto found = it->str();
    std::transform(found.begin(), found.end(), found.begin(),
                   [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    if (found.size() > 1 && found.ends_with('s'))
      found.pop_back();
    if (empty_words.contains(found))
      return found;
  }
  return {};
}

/// Returns one line per broken rule, "path:line: what". `pure`: the file lies in a pure folder.
strings faults_of(const source& file, bool pure = false) {
  static const std::regex majority{R"re(/\s*2[uUlL]*\s*\)*\s*\+\s*1\b)re"};
  static const std::regex clock_read{R"re(clock\s*::\s*now\b)re"};

  strings faults;
  if (const auto word = empty_word_of(file.path); !word.empty())
    faults.push_back(file.path + ": '" + word + "' in a file's name says nothing");
  // tests/ may include everything.
  const auto top = folder_of(file.path);
  if (!product_folders.contains(top) && top != "samples")
    return faults;

  const auto fault = [&](std::size_t line, const std::string& what) {
    faults.push_back(file.path + ":" + std::to_string(line) + ": " + what);
  };
  for (const auto& one : includes_of(file))
    if (const auto what = fault_of_include(file.path, one.target, one.quoted); !what.empty())
      fault(one.line, what);
  const auto bare = lines_of(code_of(file.text, false));
  for (std::size_t i = 0; i < bare.size(); ++i) {
    const auto has = [&](const char* part) { return bare[i].find(part) != std::string::npos; };
    if (!file.path.starts_with("protocols/quorum.") && has("/") && std::regex_search(bare[i], majority))
      fault(i + 1, "only protocols/quorum knows how many members are enough");
    if (pure && has("now") && std::regex_search(bare[i], clock_read))
      fault(i + 1, "a role must not read a clock");
  }
  return faults;
}

/// A directory of its own that goes away with the object.
class scratch_tree {
public:
  scratch_tree() : root_{fs::temp_directory_path() / "quorate-tidy-XXXXXX"} {
    auto name = root_.string();
    REQUIRE(mkdtemp(name.data()) != nullptr);
    root_ = name;
  }
  scratch_tree(const scratch_tree&) = delete;
  scratch_tree& operator=(const scratch_tree&) = delete;
  ~scratch_tree() {
    std::error_code ignored;
    fs::remove_all(root_, ignored);
  }
  void add(const std::string& path, std::string_view text) const {
    fs::create_directories((root_ / path).parent_path());
    std::ofstream{root_ / path} << text;
  }
  [[nodiscard]] const fs::path& root() const { return root_; }

private:
  fs::path root_;
};

}  // namespace

TEST_CASE("every source file keeps the rules of the house") {
  const auto files = sources_below(quorate::testing::source_dir());
  // This file at least; an empty list would pass whatever is in the tree.
  REQUIRE(std::any_of(files.begin(), files.end(),
                      [](const source& file) { return file.path == "tests/tidy/tidy_test.cpp"; }));
  std::ifstream drawn{quorate::testing::source_dir() + "/cmake/arrows"};
  const auto table = arrow_table::read({std::istreambuf_iterator<char>{drawn}, {}}).first;
  for (const auto& file : files) {
    for (const auto& fault : faults_of(file, table.pure(table.room_of(file.path))))
      FAIL_CHECK(fault);
    if (const auto count = lines_of(file.text).size(); count > lines_wanted_max)
      MESSAGE(file.path << " has " << count << " lines; " << lines_wanted_max << " are wanted at most");
  }
}

TEST_CASE("an include that is not written from the root is found") {
  CHECK(faults_of({"protocols/paxos/x.cpp", "#include \"acceptor.hpp\"\n"}).size() == 1);
  CHECK(faults_of({"protocols/paxos/x.cpp", "#include \"../../runtime/node.hpp\"\n"}).size() == 1);
  CHECK(faults_of({"actors/x.proto", "import \"google/protobuf/duration.proto\";\n"}).empty());
}

TEST_CASE("CAF's network layer outside the transport is found") {
  for (const auto* header : {"caf/io/all.hpp", "caf/openssl/all.hpp"}) {
    const auto text = "#include <" + std::string{header} + ">\n";
    CHECK(faults_of({"runtime/node/node.cpp", text}).size() == 1);
    CHECK(faults_of({"actors/role.hpp", text}).size() == 1);
    CHECK(faults_of({"samples/x.cpp", text}).size() == 1);
    CHECK(faults_of({"runtime/transport/transport.cpp", text}).empty());
    CHECK(faults_of({"runtime/transport/dial.cpp", text}).empty());
  }
}

TEST_CASE("a clock that a pure folder reads is found") {
  for (const auto* text : {"auto t = std::chrono::steady_clock::now();\n", "auto t = clock :: now();\n"}) {
    CHECK(faults_of({"protocols/paxos/proposer.cpp", text}, true).size() == 1);
    CHECK(faults_of({"runtime/storage/x.cpp", text}).empty());
  }
}

TEST_CASE("quorum arithmetic outside the quorum is found") {
  for (const auto* text : {"n / 2 + 1", "n/2+1", "n / 2u + 1", "(n / 2) + 1"}) {
    CAPTURE(text);
    CHECK(faults_of({"protocols/paxos/ballots.cpp", text}).size() == 1);
    CHECK(faults_of({"runtime/node/node.cpp", text}).size() == 1);
    CHECK(faults_of({"protocols/quorum.hpp", text}).empty());
    CHECK(faults_of({"protocols/quorum.cpp", text}).empty());
  }
  CHECK(faults_of({"actors/x.cpp", "n / 2 + 10; n / 20 + 1"}).empty());
}

TEST_CASE("a file name that says nothing is found") {
  for (const auto* path : {"actors/manager.hpp", "runtime/node_manager.cpp", "sync/helpers.hpp",
                           "runtime/util/text.cpp", "protocols/raft_impl.cpp", "actors/base.hpp",
                           "tests/harness/common.hpp", "actors/common.proto", "runtime/base/log/base.hpp"}) {
    CAPTURE(path);
    CHECK(faults_of({path, ""}).size() == 1);
  }
  CHECK(faults_of({"samples/simple.cpp", ""}).empty());
  CHECK(faults_of({"runtime/database.cpp", ""}).empty());
}

TEST_CASE("comments and literals break no rule, and hide none behind them") {
  CHECK(faults_of({"actors/x.cpp", "// #include \"runtime/node/node.hpp\"\n/* n / 2 + 1 */\n"}).empty());
  CHECK(faults_of({"actors/x.cpp", "auto a = \"n / 2 + 1\"; auto b = R\"x(n / 2 + 1)\" )x\";\n"}).empty());
  CHECK(faults_of({"actors/x.cpp", "auto a = \"// \\\"\"; auto q = n / 2 + 1;\n"}).size() == 1);
  CHECK(faults_of({"actors/x.cpp", "auto a = 1'000; auto q = n / 2 + 1; auto b = '\"';\n"}).size() == 1);
  CHECK(faults_of({"actors/x.cpp", "auto b = R\"(\")\";\nauto q = n / 2 + 1;\n"}) ==
        strings{"actors/x.cpp:2: only protocols/quorum knows how many members are enough"});
}

TEST_CASE("planted files are found on disk, whatever their depth and kind") {
  const scratch_tree tree;
  tree.add("actors/deep/below/x.hpp", "#include \"x.hpp\"\n");
  tree.add("sync/y.cpp", "auto q = n / 2 + 1;\n");
  tree.add("protocols/paxos/paxos.proto", "import \"z.proto\";\n");
  tree.add("sync/.y.cpp", "#include \"x.hpp\"\n");
  tree.add("balancers/notes.txt", "#include \"x.hpp\"\n");
  strings found;
  for (const auto& file : sources_below(tree.root()))
    for (const auto& fault : faults_of(file))
      found.push_back(fault);
  CHECK(found ==
        strings{"actors/deep/below/x.hpp:1: an include of ours is not written from the repository's root",
                "protocols/paxos/paxos.proto:1: an include of ours is not written from the repository's root",
                "sync/y.cpp:1: only protocols/quorum knows how many members are enough"});
}
