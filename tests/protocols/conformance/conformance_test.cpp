// SPDX-License-Identifier: BSD-3-Clause
// Every registered protocol passes the suite, and a broken one does not.
#include "tests/harness/suites/conformance.hpp"

#include "actors/role_host.hpp"
#include "protocols/paxos/acceptor.hpp"
#include "protocols/paxos/learner.hpp"
#include "protocols/paxos/proposer.hpp"
#include "protocols/paxos/shell/type_ids.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/caf/local_run.hpp"
#include "tests/harness/suites/protocol_rules.hpp"
#include "tests/source_dir.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>
#include <fstream>

using namespace quorate;
using namespace quorate::testing;

namespace conformance_test {

namespace {

/// Paxos whose quorums are one too small among three.
std::vector<std::unique_ptr<any_role>> with_small_quorum(const protocol_context& context) {
  std::vector<std::unique_ptr<any_role>> out;
  out.push_back(std::make_unique<role_host<paxos::proposer>>(context, majority{1}));
  out.push_back(std::make_unique<role_host<paxos::acceptor>>(context));
  out.push_back(std::make_unique<role_host<paxos::learner>>(context, majority{1}));
  return out;
}

status accept_anything(const std::map<std::string, std::string>&) {
  return {};
}

}  // namespace

TEST_CASE("one schedule of actors, as the environment asks for it") {
  const auto wanted = run_options_of_environment();
  if (!wanted.seed)
    return;
  for (const auto& p : all_protocols()) {
    const auto members = wanted.members.value_or(scenario::members_of(*wanted.seed));
    const auto result = run_local(*wanted.seed, members, p);
    std::printf("%s, seed %llu, %zu members, %s: %s\n", p.name.c_str(),
                static_cast<unsigned long long>(*wanted.seed), members, text(result.count).c_str(),
                result.ok ? "ok" : result.failure.c_str());
    CHECK(result.ok);
  }
}

TEST_CASE("every registered protocol conforms, from thousands of schedules") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run() && std::getenv("QUORATE_STAGE") == nullptr)
    return;
  for (const auto& p : all_protocols()) {
    conformance_options how;
    how.first = wanted.first;
    how.simulated_seeds = seeds_for_tier(how.simulated_seeds);
    how.local_seeds = seeds_for_tier(wanted.seeds, 80);
    how.limit = [&](exploration& what) { wanted.limit(what, 0.2); };
    how.adjust = [&p](options& simulated, std::size_t members) {
      simulated.checks = checks_of(p.name, members);
      simulated.without.clear();
    };
    how.tell = [&p](const std::string& line) { std::printf("%s, %s\n", p.name.c_str(), line.c_str()); };
    for (const auto& failure : conformance(p, how))
      FAIL_CHECK(p.name << ": " << failure);
  }
}

TEST_CASE("one seed runs the same actors in the same way, twice") {
  for (const auto& p : all_protocols())
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      const auto first = run_local(seed, 3, p);
      CHECK(first.ok);
      CHECK(first.hash == run_local(seed, 3, p).hash);
      CHECK(first.hash != run_local(seed + 100, 3, p).hash);
    }
}

TEST_CASE("a protocol with a small quorum does not conform") {
  auto broken = *find_protocol("paxos");
  broken.name = "small-quorum";
  broken.make_roles = &with_small_quorum;
  conformance_options how;
  how.members = {3};
  how.simulated_seeds = 2'000;
  how.local_seeds = 0;
  const auto failures = conformance(broken, how);
  REQUIRE(!failures.empty());
  CHECK(failures.front().starts_with("simulator, 3 members"));
}

TEST_CASE("a protocol with a small quorum is caught among actors, too") {
  auto broken = *find_protocol("paxos");
  broken.name = "small-quorum";
  broken.make_roles = &with_small_quorum;
  exploration what;
  what.seeds = 2'000;
  const auto found = explore_local(what, broken);
  REQUIRE(!found.failures.empty());
  CHECK(found.failures.front().replay.starts_with("./tests/run.sh --local --seed "));
}

TEST_CASE("a protocol that accepts unknown options does not conform") {
  auto broken = *find_protocol("paxos");
  broken.check_options = &accept_anything;
  conformance_options how;
  how.members.clear();
  CHECK(conformance(broken, how) == std::vector<std::string>{"options: an unknown option is accepted"});
}

TEST_CASE("an incomplete protocol and an unknown stage are reported") {
  CHECK(conformance(protocol{}).at(0).starts_with("roles: "));
  conformance_options how;
  how.stages = {"contact"};
  CHECK(conformance(*find_protocol("paxos"), how).at(0).starts_with("there is no stage \"contact\""));
}

TEST_CASE("a protocol with two learners does not conform") {
  auto broken = *find_protocol("paxos");
  broken.make_roles = [](const protocol_context& context) {
    auto roles = find_protocol("paxos")->make_roles(context);
    roles.push_back(std::make_unique<role_host<paxos::learner>>(context));
    return roles;
  };
  conformance_options how;
  how.stages = {"contract"};
  CHECK(conformance(broken, how).at(0).find("roles: make_roles returns an extra learner") !=
        std::string::npos);
}

TEST_CASE("a protocol that forwards commands conforms under a name that the suite does not know") {
  auto renamed = *find_protocol("raft");
  renamed.name = "forwarding";
  conformance_options how;
  how.members = {3};
  how.simulated_seeds = how.local_seeds = 2;
  for (const auto& failure : conformance(renamed, how))
    FAIL_CHECK(failure);
}

TEST_CASE("every rule refers to a section of the manual") {
  std::set<std::string, std::less<>> anchors;
  std::ifstream page{source_dir() + "/docs/internals/protocols.md"};
  for (std::string line; std::getline(page, line);) {
    if (!line.starts_with("##"))
      continue;
    line.erase(0, line.find(' ') + 1);
    for (auto& c : line)
      c = c == ' ' ? '-' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    anchors.insert(line);
  }
  for (const auto& rule : protocol_rules())
    CHECK_MESSAGE(anchors.contains(rule.anchor), rule.anchor);
}

}  // namespace conformance_test
