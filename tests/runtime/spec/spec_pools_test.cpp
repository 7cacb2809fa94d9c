// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_check.hpp"
#include "tests/runtime/spec/spec_fixture.hpp"

namespace quorate::testing::spec_pools_test {

using namespace spec_fixture;
using namespace std::chrono_literals;

namespace {

std::string with_pools(const std::string& entries) {
  return with("protocol = \"paxos\"", "pools = [" + entries + "]");
}

}  // namespace

TEST_CASE("a spec's pools set only the keys that they name, also when a program fills in the spec") {
  const auto spec = spec_of(with_pools(R"({ name = "plain" }, { name = "one", nodes = "n?" },
    { Name = "Renderer", nodes = ["n*", "n2"], instances = 8, balancer = "Local", balancer_options { x = 2 },
      concurrency = 4, detached = 1, user = "ann", drain = 0s, handler_timeout = "1m", lease = 2s })"));
  using names = std::vector<std::string>;
  CHECK((spec.pools ==
         std::vector<pool_spec>{
             {"plain"},
             {"one", names{"n?"}},
             {"Renderer", names{"n*", "n2"}, 8, "local", 4, true, "ann", 0s, 1min, 2s, {{"x", "2"}}}}));
  CHECK(spec.warnings.empty());
  CHECK((std::get<cluster_spec>(check_spec(spec, known())).pools == spec.pools));
  auto wrong = spec;
  wrong.pools[1].instances = 0;
  CHECK(message_of(check_spec(wrong, known())).find("cluster.pools[1].instances: 0 is out") !=
        std::string::npos);
}

TEST_CASE("a pool's node that is not in the spec is a warning") {
  const auto spec = spec_of(with_pools(R"({ name = "a", nodes = ["n1", "gpu-*"] })"));
  REQUIRE(spec.warnings.size() == 1);
  CHECK(spec.warnings[0] == R"(spec:3:26: cluster.pools[0].nodes[1]: "gpu-*" matches none of cluster.nodes)");
}

TEST_CASE("a mistake in a spec's pools names the key") {
  std::string many;
  for (int i = 0; i < 65; ++i)
    many += "{ name = \"p" + std::to_string(i) + "\" },";
  const std::pair<std::string, std::string> mistakes[] = {
      {R"("a")", "cluster.pools[0]: must be a dictionary such as"},
      {"{ instances = 2 }", "cluster.pools[0].name: missing"},
      {R"({ name = "a/b" })", "is not a valid name"},
      {R"({ name = "a" }, { name = "a" })", "already the name of cluster.pools[0]"},
      {R"({ name = "a", instance = 1 })",
       "spec:3:26: cluster.pools[0].instance: unknown key; did you mean instances?"},
      {R"({ name = "a", instances = 0 })", "must be from 1 to 100000"},
      {R"({ name = "a", instances = 1025, detached = true })", "must be from 1 to 1024"},
      {R"({ name = "a", concurrency = 65537 })", "must be from 1 to 65536"},
      {R"({ name = "a", lease = 999ms })", "lease: 999ms is out of range"},
      {R"({ name = "a", handler-timeout = 0s })", "handler-timeout: 0s is out of range"},
      {R"({ name = "a", drain = 10 })", "drain: must be a duration"},
      {R"({ name = "a", nodes = 1 })", "nodes: must be a list"},
      {R"({ name = "a", nodes = [1] })", "nodes[0]: must be a quoted name"},
      {R"({ name = "a", nodes = "n1,n2" })", "is not one name"},
      {R"({ name = "a", user = "" })", "is not a valid name of a user"},
      {R"({ name = "a", balancer = "best" })", "balancer: \"best\" is not known"},
      {R"({ name = "a", balancer-options { x = [1] } })", "x: must be a single value"},
      {many, "at most 64"},
  };
  for (const auto& [entries, expected] : mistakes) {
    const auto message = message_of(parse_spec(with_pools(entries), known()));
    CHECK_MESSAGE(message.find(expected) != std::string::npos, message);
  }
}

}  // namespace quorate::testing::spec_pools_test
