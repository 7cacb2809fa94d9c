// SPDX-License-Identifier: BSD-3-Clause
// One run again: from a seed or a script, drawn, or made small. And every script that was ever found.
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/harness/sim/shrink.hpp"
#include "tests/harness/suites/replay.hpp"

#include "protocols/registry.hpp"
#include "tests/source_dir.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

using namespace quorate;
using namespace quorate::testing;

namespace replay_test {

namespace {

const std::filesystem::path scripts =
    std::filesystem::path{quorate::testing::source_dir()} / "tests" / "scripts";

options with_checks_of(const protocol& p, std::size_t members) {
  options how;
  how.checks = checks_of(p.name, members);
  return how;
}

std::string what_is_wrong(const std::string& text) {
  const auto result = parse_script(text);
  return std::holds_alternative<std::string>(result) ? std::get<std::string>(result) : "";
}

std::size_t faulty_nodes(const scenario& s) {
  std::size_t sum = 0;
  for (const auto& f : s.faults)
    sum += f.nodes.size();
  return sum;
}

}  // namespace

TEST_CASE("one run, as the environment asks for it") {
  const auto asked = run_options_of_environment();
  // All of them, unless one is named.
  for (const auto& p : asked.script.empty() ? asked.protocols() : std::vector{all_protocols().front()}) {
    const auto seen = replay_if_asked(
        {}, p,
        [](std::string_view name, std::size_t members) {
          options how;
          how.checks = checks_of(std::string{name}, members);
          return how;
        },
        scripts);
    if (seen)
      CHECK(seen->ok);
  }
}

TEST_CASE("every script that has found a bug passes") {
  if (run_options_of_environment().one_run())
    return;
  std::size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator{scripts}) {
    if (entry.path().extension() != ".txt")
      continue;
    const auto read = read_script(entry.path());
    REQUIRE_MESSAGE(std::holds_alternative<script>(read), std::get<std::string>(read));
    const auto& found = std::get<script>(read);
    const auto* p = find_protocol(found.protocol);
    REQUIRE_MESSAGE(p != nullptr, entry.path(), ": there is no protocol ", found.protocol);
    const auto result = run(found.plan, *p, with_checks_of(*p, found.plan.members));
    CHECK_MESSAGE(result.ok, entry.path(), ": ", result.failure);
    ++count;
  }
  CHECK(count > 0);
}

TEST_CASE("a script is the scenario that it was written from") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    const std::string name = seed % 2 == 0 ? "paxos" : "unknown";
    const auto text = to_text({name, scenario::from_seed(seed, 1 + seed % 7, name)});
    const auto read = parse_script(text);
    REQUIRE_MESSAGE(std::holds_alternative<script>(read), std::get<std::string>(read));
    CHECK(to_text(std::get<script>(read)) == text);
  }
  for (const auto& p : all_protocols())
    for (std::uint64_t seed = 1; seed <= seeds_for_tier(20, 10); ++seed) {
      const auto s = scenario::from_seed(seed, 3, p.name);
      const auto again = std::get<script>(parse_script(to_text({p.name, s}))).plan;
      CHECK(run(s, p).hash == run(again, p).hash);
    }
}

TEST_CASE("a broken script is refused with its line") {
  const std::string good = "quorate-scenario 1\nprotocol paxos\n";
  CHECK(what_is_wrong(good).empty());
  CHECK(what_is_wrong(good + "members 5 # comment\n\nfault split n1,n5 at 2ms for 30us\n").empty());
  CHECK(what_is_wrong("") == "a script begins with \"quorate-scenario 1\"");
  CHECK(what_is_wrong("members 3") == "line 1: a script begins with \"quorate-scenario 1\"");
  CHECK(what_is_wrong("quorate-scenario 1\n") == "it names no protocol");
  CHECK(what_is_wrong(good + "membres 3") == "line 3: there is no \"membres\"");
  CHECK(what_is_wrong(good + "members x") == "line 3: \"x\" is no value for \"members\"");
  CHECK(what_is_wrong(good + "members 3 4") == "line 3: there is more than belongs to \"members\": 4");
  CHECK(what_is_wrong(good + "members 0") == "members are 1 to 64");
  CHECK(what_is_wrong(good + "settle 3") == "line 3: \"3\" is no value for \"settle\"");
  CHECK(what_is_wrong(good + "settle -3ms") == "line 3: \"-3ms\" is no value for \"settle\"");
  CHECK(what_is_wrong(good + "fault fire n1 at 1ms for 1ms") == "line 3: there is no fault \"fire\"");
  CHECK(what_is_wrong(good + "fault crash 1 at 1ms for 1ms") == "line 3: nodes are written n1,n2,...");
  CHECK(what_is_wrong(good + "fault crash n1 at 1ms") ==
        "line 3: a fault needs \"for\" and a time (ms, us, ns)");
  CHECK(what_is_wrong(good + "fault crash n4 at 1ms for 1ms") == "a fault names n4, and there are 3 members");
  CHECK(what_is_wrong(good + "network.delay-min 9ms") == "a minimum is above its maximum");
}

TEST_CASE("a script that is cut off anywhere is read or refused, never more") {
  const auto text = to_text({"paxos", scenario::from_seed(7, 5, "paxos")});
  for (std::size_t n = 0; n <= text.size(); ++n) {
    const auto read = parse_script(text.substr(0, n));
    if (const auto* wrong = std::get_if<std::string>(&read))
      CHECK(!wrong->empty());
  }
}

TEST_CASE("a failure shrinks to a small scenario that fails in the same way, and always to the same") {
  const auto* p = find_protocol("paxos");
  auto forgetful = [&](std::size_t members) {
    auto how = with_checks_of(*p, members);
    how.mutants.forgetful = role_kind::acceptor;
    return how;
  };
  for (std::uint64_t seed = 1, found = 0; found < (full_run() ? 2U : 1U); ++seed) {
    REQUIRE(seed < 1000);
    const auto s = scenario::from_seed(seed, 5, p->name);
    const auto before = run(s, *p, forgetful(5));
    if (before.ok)
      continue;
    ++found;
    const auto small = shrink(s, *p, forgetful, 600);
    const auto after = run(small.smallest, *p, forgetful(small.smallest.members));
    CHECK(check_of(after.failure) == check_of(before.failure));
    CHECK(after.failure == small.failure);
    CHECK(small.smallest.faults.size() <= s.faults.size());
    CHECK(faulty_nodes(small.smallest) <= 5);
    CHECK(small.smallest.clients.operations_max <= s.clients.operations_max);
    CHECK(to_text({p->name, shrink(s, *p, forgetful, 600).smallest}) == to_text({p->name, small.smallest}));
    MESSAGE("seed ", seed, ", ", small.runs, " runs: ", s.faults.size(), " faults became ",
            small.smallest.faults.size());
  }
}

TEST_CASE("a run can be drawn") {
  const auto* p = find_protocol("paxos");
  diagram picture;
  auto how = with_checks_of(*p, 3);
  how.draw = &picture;
  const auto s = scenario::from_seed(11, 3, p->name);
  const auto result = run(s, *p, how);
  CHECK(result.hash == run(s, *p, with_checks_of(*p, 3)).hash);
  const auto text = draw_text(picture, s, "delivery: as a test");
  CHECK(text.find("Accept > n") != std::string::npos);
  CHECK(text.find("!! delivery: as a test") != std::string::npos);
  CHECK(text.find("own disk") != std::string::npos);
  const auto svg = draw_svg(picture, s, "delivery: a < b");
  CHECK(svg.starts_with("<svg "));
  CHECK(svg.ends_with("</svg>\n"));
  CHECK(svg.find("a &lt; b") != std::string::npos);
  CHECK(svg.size() < 1'000'000);
}

TEST_CASE("what batches wait for is known of each, and adds up") {
  for (const auto& p : all_protocols())
    for (std::uint64_t seed = 1; seed <= seeds_for_tier(20); ++seed) {
      CAPTURE(p.name);
      CAPTURE(seed);
      diagram picture;
      auto how = with_checks_of(p, 3);
      how.draw = &picture;
      auto s = scenario::from_seed(seed, 3, p.name);
      s.faults.clear();
      const auto result = run(s, p, how);
      REQUIRE_MESSAGE(result.ok, result.failure);
      const auto lines = batch_lines(picture, 10'000);
      CHECK(!lines.empty());
      std::size_t disks = 0;
      for (const auto& one : lines) {
        const auto& at = picture.reached();
        const auto found = std::ranges::find_if(at, [&](const auto& entry) {
          return std::get<node_id>(entry.first) == one.node && std::get<batch_id>(entry.first) == one.id;
        });
        const auto& reached = found->second;
        const auto when = [&](batch_stage stage) { return reached[static_cast<std::size_t>(stage)]; };
        CHECK(when(batch_stage::proposed) <= when(batch_stage::delivered));
        CHECK(when(batch_stage::delivered) <= when(batch_stage::executed));
        if (when(batch_stage::saved) != time_point{}) {
          CHECK(when(batch_stage::saving) <= when(batch_stage::saved));
          ++disks;
        }
        duration all{};
        for (const auto& [name, took] : one.waits)
          all += took;
        CHECK(all == when(batch_stage::executed) - one.proposed);
      }
      CHECK(disks > 0);
    }
}

}  // namespace replay_test
