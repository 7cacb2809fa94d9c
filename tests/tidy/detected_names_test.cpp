// SPDX-License-Identifier: BSD-3-Clause
// Pins the names that the framework looks for in a user's program. See "Compatibility" in CONTRIBUTING.md before adding one.
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <regex>
#include <set>

namespace quorate::tidy::detected_names_test {

namespace {

/// Returns the first group of all matches in the headers of `folders`, sorted and without repetitions.
std::string names_in(std::initializer_list<const char*> folders, const std::regex& pattern) {
  std::set<std::string> names;
  for (const auto* folder : folders)
    for (const auto& entry : std::filesystem::recursive_directory_iterator{
             std::filesystem::path{testing::source_dir()} / folder}) {
      if (entry.path().extension() != ".hpp")
        continue;
      std::ifstream in{entry.path()};
      const std::string text{std::istreambuf_iterator<char>{in}, {}};
      for (std::sregex_iterator match{text.begin(), text.end(), pattern}, end; match != end; ++match)
        names.insert((*match)[1]);
    }
  std::string out;
  for (const auto& name : names)
    out += (out.empty() ? "" : " ") + name;
  return out;
}

}  // namespace

TEST_CASE("the framework gives no further member of a user's class a meaning") {
  const std::regex member{R"(\b(?:Class|Pool|Flow|Message|Value|T)::(?:template )?([a-z_]+))"};
  CHECK(names_in({"quorate", "runtime/framework/replicated"}, member) ==
        "asked default_instance descriptor frees_space handle idempotent in_every_keyspace internal key "
        "key_type keyspace mapped_type message message_name period question_type rep run signals split "
        "stored value_type version");
}

TEST_CASE("no further message name is built in") {
  const std::regex name{R"re("quorate\.([\w.]+)")re"};
  CHECK(names_in({"quorate", "runtime/access", "runtime/framework", "runtime/machines"}, name) ==
        "queue.Wake workflow. workflow.Answer workflow.Cancel workflow.List workflow.Retry "
        "workflow.Show workflow.TaskDone "
        "workflow.Terminate workflow.Wake workflow_wire.Ended workflow_wire.Response");
}

}  // namespace quorate::tidy::detected_names_test
