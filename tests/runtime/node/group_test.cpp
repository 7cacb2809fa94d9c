// SPDX-License-Identifier: BSD-3-Clause
// What a node and its group start, and under which addresses, without any actor.
#include "actors/memory/memory_journal.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/node/node.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "tests/harness/core/invariant_trap.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::group_test {

namespace {

/// Keeps what it is to run.
struct recording_runner : role_runner {
  struct started {
    role_identity who;
    std::vector<role_kind> kinds;
  };
  void run(std::unique_ptr<any_role> role, const role_identity& identity) override {
    runs.push_back({identity, {role->kinds().begin(), role->kinds().end()}});
    roles.push_back(std::move(role));
  }
  void adopt(const role_identity& identity) override { adopted.push_back(identity); }
  void retire(group_id, epoch_id below) override { retired.push_back(below); }
  void restart() override { ++restarts; }

  std::vector<started> runs;
  std::vector<role_identity> adopted;
  std::vector<epoch_id> retired;
  int restarts = 0;
  std::vector<std::unique_ptr<any_role>> roles;
};

struct parts {
  memory_journal journal;
  memory_store state;
  cluster_spec spec;

  parts() {
    spec.name = "demo";
    for (std::uint32_t i = 1; i <= 3; ++i) {
      node_spec n;
      n.id = node_id{i};
      n.name = "n" + std::to_string(i);
      spec.nodes.push_back(n);
    }
  }
  node_setup setup() {
    auto s = node_of_spec(spec, spec.nodes[1], disk_id{22}, boot_id{3});
    s.state = &state;
    s.saved = &journal;
    return s;
  }
};

std::vector<member> three_members() {
  return {{node_id{1}, "n1", disk_id{21}}, {node_id{2}, "n2", disk_id{22}}, {node_id{3}, "n3", disk_id{23}}};
}

std::vector<std::string> addresses(const recording_runner& runner, std::size_t from = 0) {
  std::vector<std::string> out;
  for (auto i = from; i < runner.runs.size(); ++i)
    out.push_back(text(runner.runs[i].who.at));
  return out;
}

}  // namespace

TEST_CASE("a group starts its roles at its own group and epoch, those that outlive epochs at epoch 0") {
  parts p;
  const auto setup = p.setup();
  recording_runner runner;
  group g{setup, {group_id{4}, epoch_id{7}, three_members(), {}}, runner};
  node_identity who{99, node_id{2}, disk_id{22}, boot_id{3}, three_members()};
  g.start(who);
  CHECK(addresses(runner) == std::vector<std::string>{"replica g4 e0", "reader g4 e0", "feed g4 e0",
                                                      "timekeeper g4 e0", "sync g4 e0", "proposer g4 e7",
                                                      "acceptor g4 e7", "learner g4 e7"});
  for (const auto& one : runner.runs) {
    CHECK(one.who.self.address() == one.who.at);
    CHECK(one.who.self.cluster == 99);
    CHECK(one.who.self.node == node_id{2});
    CHECK(one.who.self.boot == boot_id{3});
    CHECK(one.who.members.size() == 3);
  }
  CHECK(g.id() == group_id{4});
  CHECK(g.epoch() == epoch_id{7});
}

TEST_CASE("a node starts edge and founding at once, and its group, once, when the cluster is founded") {
  parts p;
  recording_runner runner;
  node n{p.setup(), runner};
  n.start();
  CHECK(addresses(runner) == std::vector<std::string>{"edge g0 e0", "founding g0 e0"});
  CHECK_FALSE(n.has_group());
  founded news;
  news.members = three_members();
  news.cluster = 5;
  news.protocol = p.spec.protocol;
  news.machine = p.spec.machine;
  n.on(news);
  CHECK(n.has_group());
  CHECK(n.members().size() == 3);
  CHECK(addresses(runner, 2) == std::vector<std::string>{"replica g0 e0", "reader g0 e0", "feed g0 e0",
                                                         "timekeeper g0 e0", "sync g0 e0", "proposer g0 e0",
                                                         "acceptor g0 e0", "learner g0 e0", "balancer g0 e0",
                                                         "membership g0 e0"});
  // The edge is told whose messages to take now, and founding whom to answer.
  REQUIRE(runner.adopted.size() == 2);
  CHECK(text(runner.adopted[0].at) == "edge g0 e0");
  CHECK(text(runner.adopted[1].at) == "founding g0 e0");
  CHECK(runner.adopted[0].self.cluster == 5);
  n.on(news);
  CHECK(runner.runs.size() == 12);
}

TEST_CASE("a node does not run another protocol or machine than the founded one") {
  parts p;
  recording_runner runner;
  node n{p.setup(), runner};
  founded news;
  news.members = three_members();
  news.protocol = "another";
  news.machine = p.spec.machine;
  const invariant_trap trap;
  CHECK_THROWS_AS(n.on(news), invariant_broken);
}

TEST_CASE(
    "a node's setup has what the spec says, and own machines and protocols take the place of named ones") {
  parts p;
  p.spec.limits.requests_in_flight = 17;
  p.spec.limits.log_entries = 18;
  p.spec.timeouts.suspect = std::chrono::seconds{19};
  p.spec.nodes[0].host = "10.0.0.1";
  p.spec.nodes[0].port = 7;
  p.spec.nodes[2].founded_without = true;
  const auto s = node_of_spec(p.spec, p.spec.nodes[1], disk_id{22}, boot_id{3});
  CHECK(s.clients.requests_max == 17);
  CHECK(s.log.entries_max == 18);
  CHECK(s.timings.suspect_after == std::chrono::seconds{19});
  CHECK(s.addresses == std::map<std::string, std::string>{{"n1", "10.0.0.1:7"}});
  CHECK(s.nodes.size() == 2);
  CHECK(s.unfounded.size() == 1);
  CHECK(s.self == node_id{2});
  REQUIRE(s.ordering);
  CHECK(s.ordering->name == p.spec.protocol);
  p.spec.machine = "unheard-of";
  p.spec.protocol = "unheard-of";
  const protocol own{};
  const auto mine = node_of_spec(p.spec, p.spec.nodes[1], disk_id{22}, boot_id{3}, s.make_machine, &own);
  CHECK(mine.ordering == &own);
  CHECK_THROWS_AS(static_cast<void>(node_of_spec(p.spec, p.spec.nodes[1], disk_id{22}, boot_id{3})),
                  std::invalid_argument);
}

}  // namespace quorate::testing::group_test
