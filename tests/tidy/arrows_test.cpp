// SPDX-License-Identifier: BSD-3-Clause
// The arrows between folders: drawn in cmake/arrows, and nowhere else.

#include "tests/source_dir.hpp"
#include "tests/tidy/arrows.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>

using namespace quorate::tidy;

namespace {

std::pair<arrow_table, strings> drawn_table() {
  std::ifstream in{quorate::testing::source_dir() + std::string{"/cmake/arrows"}};
  return arrow_table::read({std::istreambuf_iterator<char>{in}, {}});
}

arrow_table table_of(const std::string& text) {
  auto [table, faults] = arrow_table::read(text);
  REQUIRE(faults.empty());
  return table;
}

}  // namespace

TEST_CASE("no file includes what no arrow leads to") {
  const auto [table, unread] = drawn_table();
  for (const auto& fault : unread)
    FAIL_CHECK(fault);
  const auto files = sources_below(quorate::testing::source_dir());
  REQUIRE(files.size() > 100);
  for (const auto& file : files)
    for (const auto& fault : faults_of_arrows(table, file))
      FAIL_CHECK(fault);
  for (const auto& fault : arrows_without_need(table, files))
    FAIL_CHECK(fault);
}

TEST_CASE("the arrows make no circle") {
  const auto circle = drawn_table().first.circle();
  std::string text;
  for (const auto& room : circle)
    text += room + " ";
  CHECK_MESSAGE(circle.empty(), text);
}

TEST_CASE("roles, and what they are made of, know no CAF, log, thread, clock or file") {
  const auto table = drawn_table().first;
  // The rooms of roles are pure whatever the table says.
  for (const auto* room :
       {"actors", "protocols", "protocols/mencius", "protocols/paxos", "protocols/raft", "balancers", "sync",
        "runtime/replica", "runtime/members", "runtime/edges", "runtime/node"})
    CHECK_MESSAGE(table.pure(room), room);
  for (const auto& fault : faults_of_purity(table, sources_below(quorate::testing::source_dir())))
    FAIL_CHECK(fault);
}

TEST_CASE("only programs and embedded nodes depend on the etcd module") {
  const auto table = drawn_table().first;
  const auto module = std::ranges::find(table.layers(), "etcd", &layer::name);
  REQUIRE(module != table.layers().end());
  words users;
  for (const auto& from : table.rooms())
    for (const auto& to : module->folders)
      if (!module->folders.contains(from) && table.may_include(from, to))
        users.insert(from);
  CHECK(users == words{"quorate/node", "runtime"});
}

TEST_CASE("an arrow that is not drawn is found between any two folders") {
  const auto table = drawn_table().first;
  const auto arrows = table.arrows();
  for (const auto& from : table.rooms()) {
    for (const auto& to : table.rooms()) {
      CAPTURE(from);
      CAPTURE(to);
      const auto harness = from.starts_with("tests/");
      const auto allowed =
          from == to || arrows.contains(from + " " + to) || (harness && !to.starts_with("tests/"));
      // A room that is a file pair has no other files.
      const auto name = [&](const std::string& room, const std::string& other) {
        return !std::filesystem::is_directory(quorate::testing::source_dir() + ("/" + room)) ? room
                                                                                             : room + other;
      };
      const auto target = name(to, "/y");
      CHECK(
          faults_of_arrows(table, {name(from, "/x") + ".cpp", "#include \"" + target + ".hpp\"\n"}).empty() ==
          allowed);
      CHECK(faults_of_arrows(table, {name(from, "/x") + ".cpp", "  #  include <" + target + ".pb.h>\n"})
                .empty() == allowed);
      CHECK(
          faults_of_arrows(table, {name(from, "/x") + ".proto", "import public \"" + target + ".proto\";\n"})
              .empty() == allowed);
    }
  }
}

TEST_CASE("an include of a test or a sample, and a folder without a line, are found") {
  const auto table = table_of("actors:\nruntime: actors\nruntime/base/log: actors\n");
  CHECK(faults_of_arrows(table, {"runtime/x.cpp", "#include \"tests/harness/sim/simulator.hpp\"\n"}).size() ==
        1);
  CHECK(faults_of_arrows(table, {"runtime/x.cpp", "#include \"samples/x.hpp\"\n"}).size() == 1);
  CHECK(faults_of_arrows(table, {"runtime/new/x.cpp", ""}) ==
        strings{"runtime/new/x.cpp: its folder has no line in cmake/arrows"});
  CHECK(faults_of_arrows(table, {"runtime/x.cpp", "#include \"runtime/new/y.hpp\"\n"}).size() == 1);
  CHECK(faults_of_arrows(table, {"runtime/x.cpp", "#include \"runtime/base/log/y.hpp\"\n"}) ==
        strings{"runtime/x.cpp:1: runtime must not include runtime/base/log"});
  CHECK(
      faults_of_arrows(table, {"runtime/x.cpp", "#include <vector>\n#include \"actors/ids.hpp\"\n"}).empty());
}

TEST_CASE("a line for a file pair is stronger than its folder's") {
  const auto table = table_of("actors:\nactors/registry: actors plug\nplug: actors\n");
  CHECK(table.room_of("actors/registry.cpp") == "actors/registry");
  CHECK(table.room_of("actors/registry.pb.h") == "actors/registry");
  CHECK(table.room_of("actors/registry_of.cpp") == "actors");
  CHECK(table.room_of("actors/deep/registry.cpp").empty());
  CHECK(faults_of_arrows(table, {"actors/x.cpp", "#include \"actors/registry.hpp\"\n"}).size() == 1);
}

TEST_CASE("circles, unknown names, doubled lines and arrows without need are found") {
  CHECK(table_of("a: b\nb: c\nc:\nd: a c\n").circle().empty());
  CHECK(table_of("a: b\nb: c\nc: b\n").circle() == strings{"b", "c", "b"});
  CHECK(arrow_table::read("a: b\n").second.size() == 1);
  CHECK(arrow_table::read("a:\na:\n").second.size() == 1);
  CHECK(arrow_table::read("a\n").second.size() == 1);
  CHECK(arrow_table::read("a: pure b\nb:\n").second.size() == 1);
  const auto table = table_of("actors:\nsync: actors\n");
  CHECK(arrows_without_need(table, {{"sync/x.cpp", "#include \"actors/y.hpp\"\n"}}).empty());
  CHECK(arrows_without_need(table, {{"sync/x.cpp", "// #include \"actors/y.hpp\"\n"}}) ==
        strings{"cmake/arrows: nobody needs sync -> actors"});
}

TEST_CASE("what a pure folder must not know is found behind other includes") {
  const auto table = table_of("actors: pure\nsync: actors pure\nruntime: actors\n");
  const auto faults = [&](std::vector<source> files) { return faults_of_purity(table, files); };
  for (const auto* header : {"caf/actor.hpp", "spdlog/spdlog.h", "random", "thread", "fstream", "mutex"}) {
    CAPTURE(header);
    const auto text = "#include <" + std::string{header} + ">\n";
    CHECK(faults({{"sync/x.cpp", text}}).size() == 1);
    CHECK(faults({{"runtime/x.cpp", text}}).empty());
    // The file that includes it, and the one that includes that.
    CHECK(faults({{"actors/y.hpp", text}, {"sync/x.hpp", "#include \"actors/y.hpp\"\n"}}).size() == 2);
  }
  CHECK(faults({{"runtime/y.hpp", "#include <mutex>\n"},
                {"actors/z.hpp", "#include \"runtime/y.hpp\"\n"},
                {"sync/x.hpp", "#include <chrono>\n#include \"actors/z.hpp\"\n"}}) ==
        strings{"actors/z.hpp: a pure folder must not know <mutex>: runtime/y.hpp -> mutex",
                "sync/x.hpp: a pure folder must not know <mutex>: actors/z.hpp -> runtime/y.hpp -> mutex"});
}
