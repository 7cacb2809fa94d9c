// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_keys.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <set>
#include <string>

using namespace quorate;

namespace spec_page_test {

namespace {

/// The keys that docs/reference/configuration.md has a row for: "| `cluster.name` | …", and "| … `host`, `port` | …" of
/// each node.
std::set<std::string> documented() {
  std::ifstream file{quorate::testing::source_dir() + "/docs/reference/configuration.md"};
  REQUIRE(file);
  std::set<std::string> out;
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with("| `cluster.") && !line.starts_with("| … `"))
      continue;
    const std::string parent = line.starts_with("| `") ? "" : "cluster.nodes[].";
    const auto cell = line.substr(0, line.find('|', 1));
    for (std::size_t at = 0; (at = cell.find('`', at)) != std::string::npos;) {
      const auto end = cell.find('`', at + 1);
      REQUIRE(end != std::string::npos);
      out.insert(parent + cell.substr(at + 1, end - at - 1));
      at = end + 1;
    }
  }
  return out;
}

}  // namespace

TEST_CASE("docs/reference/configuration.md has a row for every key of a spec, and for no other but options") {
  const auto told = documented();
  CHECK(told.size() > 20);
  for (const auto& key : all_keys())
    if (kind_of_key(key) != value_kind::dictionary)
      CHECK_MESSAGE(told.contains(key), key << " is not in docs/reference/configuration.md");
  // Options of protocols, policies and strategies stand in dictionaries of their own: "cluster.mencius.window".
  const std::set<std::string> owners{
      "cluster.mencius",  "cluster.paxos", "cluster.raft", "cluster.consistent_hash",
      "cluster.adaptive", "cluster.pull",  "cluster.push", "cluster.push-pull"};
  for (const auto& key : told)
    CHECK_MESSAGE((kind_of_key(key) || owners.contains(std::string{parent_of(key)})),
                  key << " is in docs/reference/configuration.md only");
}

}  // namespace spec_page_test
