// SPDX-License-Identifier: BSD-3-Clause
#include "actors/limits.hpp"
#include "tests/runtime/spec/spec_fixture.hpp"

namespace quorate::testing::node_limit_test {

namespace {

std::string config_with(std::size_t nodes) {
  std::string out = "cluster {\nname = \"demo\"\nprotocol = \"paxos\"\nnodes = [\n";
  for (std::size_t i = 0; i < nodes; ++i)
    out += "{ name = \"n" + std::to_string(i) + R"(", host = "127.0.0.1", port = )" +
           std::to_string(10'000 + i) + R"(, http = "127.0.0.1:)" + std::to_string(20'000 + i) +
           (i == 0 ? "\" },\n" : "\", votes = false },\n");
  return out + "]\n}\n";
}

}  // namespace

TEST_CASE("a config file lists up to 1,000 nodes") {
  const auto spec = spec_fixture::spec_of(config_with(1'000));
  CHECK(spec.nodes.size() == 1'000);
  CHECK(std::ranges::max(spec.nodes, {}, &node_spec::id).id.value < limits::node_numbers_max);
  CHECK(
      spec_fixture::message_of(parse_spec(config_with(1'001), spec_fixture::known())) ==
      "spec:4:1: cluster.nodes: there are 1001 nodes, but a config file can list at most 1000; list only the "
      "voting nodes and this one, and start it with --join");
}

}  // namespace quorate::testing::node_limit_test
