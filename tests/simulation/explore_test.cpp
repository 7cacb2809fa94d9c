// SPDX-License-Identifier: BSD-3-Clause
// How seeds are run on all cores, and what becomes of a process that dies.
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"

#include "tests/harness/core/suite_time.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <cstdlib>
#include <unistd.h>

using namespace quorate;
using namespace quorate::testing;

namespace explore_test {

namespace {

constexpr std::uint64_t first = 10;

/// One worker, whose third run ends in `death`.
findings with_third_run(void (*death)()) {
  exploration what;
  what.first = first;
  what.seeds = 5;
  what.workers = 1;
  options how;
  how.work = [death, runs = std::make_shared<int>(0)] {
    if (++*runs == 3)
      death();
    return append_workload();
  };
  return explore(what, *find_protocol("paxos"), how);
}

/// Puts back what it found.
class environment_variable {
public:
  environment_variable(const char* name, const char* value) : name_(name) {
    if (const auto* found = std::getenv(name))
      before_ = found;
    set(value);
  }
  ~environment_variable() { set(before_ ? before_->c_str() : nullptr); }
  environment_variable(const environment_variable&) = delete;
  environment_variable& operator=(const environment_variable&) = delete;

  void set(const char* value) {
    if (value == nullptr)
      ::unsetenv(name_);
    else
      ::setenv(name_, value, 1);
  }

private:
  const char* name_;
  std::optional<std::string> before_;
};

}  // namespace

TEST_CASE("a seed that kills its process is reported like one that fails") {
  const auto killed = with_third_run([] { ::raise(SIGKILL); });
  CHECK(killed.seeds == 2);
  REQUIRE(killed.failures.size() == 1);
  CHECK(killed.failures[0].seed == first + 2);
  CHECK(killed.failures[0].failure.find("signal 9") != std::string::npos);
  CHECK(killed.failures[0].replay.find("--seed 12 --members 3") != std::string::npos);

  const auto ended = with_third_run([] { ::_exit(7); });
  REQUIRE(ended.failures.size() == 1);
  CHECK(ended.failures[0].seed == first + 2);
  CHECK(ended.failures[0].failure.find("exit code 7") != std::string::npos);
}

TEST_CASE("a process that ends in the middle of a seed has not passed it, and no exception gets out of one") {
  const auto ended = with_third_run([] { std::exit(0); });
  REQUIRE(ended.failures.size() == 1);
  CHECK(ended.failures[0].seed == first + 2);
  CHECK(ended.failures[0].failure.find("exit code 0") != std::string::npos);

  const auto thrown = with_third_run([] { throw std::runtime_error{"no work today"}; });
  REQUIRE(thrown.failures.size() == 1);
  CHECK(thrown.failures[0].seed == first + 2);
  CHECK(thrown.failures[0].failure == "exception: no work today");
  CHECK(thrown.failures[0].replay.find("--seed 12 --members 3") != std::string::npos);

  exploration what;
  what.seeds = 3;
  what.replay = "./mine";
  const auto odd = explore(what, [](std::uint64_t, std::size_t) -> report { throw 7; });
  REQUIRE(!odd.failures.empty());
  CHECK(odd.failures[0].failure.find("no std::exception") != std::string::npos);
  CHECK(odd.failures[0].replay == "./mine --seed " + std::to_string(odd.failures[0].seed) + " --members 3");
}

TEST_CASE("the line that replays a seed works where it is printed") {
  environment_variable command{"QUORATE_REPLAY", nullptr};
  const auto line = replay_line("paxos", 2, 3);
  CHECK(line.starts_with("QUORATE_PROTOCOL=paxos QUORATE_SEED=2 QUORATE_MEMBERS=3 "));
  CHECK(line.ends_with("simulation_test"));
  // An ordinary failure is replayed as the exploration says.
  exploration what;
  what.seeds = 1;
  what.replay = "./mine";
  options how;
  how.steps_max = 10;
  const auto found = explore(what, *find_protocol("paxos"), how);
  REQUIRE(found.failures.size() == 1);
  CHECK(found.failures[0].replay == "./mine --protocol paxos --seed 1 --members 3");
}

TEST_CASE("searches that gave up are a warning, and too many of them a failure") {
  const auto with = [](std::uint64_t gave_up) {
    exploration what;
    what.seeds = 10;
    what.workers = 1;
    return explore(what, [gave_up](std::uint64_t seed, std::size_t) {
      report r;
      r.ok = true;
      r.count.searches = 10;
      r.count.gave_up = seed == 1 ? gave_up : 0;
      return r;
    });
  };
  CHECK(with(0).warning.empty());
  CHECK(with(5).warning.starts_with(
      "5 of 100 searches for an order that explains a history gave up (5.0 %): split"));
  CHECK(with(5).failures.empty());
  REQUIRE(with(6).failures.size() == 1);
  CHECK(with(6).failures[0].failure.starts_with("searches: 6 of 100"));
}

TEST_CASE("every seed is run once, whatever the number of workers") {
  findings last;
  for (const std::size_t workers : {1, 2, 3, 7}) {
    exploration what;
    what.first = first;
    what.seeds = 12;
    what.workers = workers;
    const auto found = explore(what, *find_protocol("paxos"));
    CHECK(found.seeds == 12);
    CHECK(found.failures.empty());
    if (last.seeds > 0) {
      CHECK(found.events == last.events);
      CHECK(text(found.count) == text(last.count));
    }
    last = found;
  }
  CHECK(text(last).find("seeds/min") != std::string::npos);
  CHECK(text(last).find("events/s") != std::string::npos);
}

TEST_CASE("an exploration whose time is up runs its first seeds, no more, and says so") {
  exploration what;
  what.first = first;
  what.seeds = 100;
  what.seeds_min = 7;
  what.until = std::chrono::steady_clock::time_point::min();
  for (const std::size_t workers : {1, 2, 3}) {
    what.workers = workers;
    const auto found = explore(what, *find_protocol("paxos"));
    CHECK(found.seeds == 7);
    CHECK(text(found).starts_with("7 of 100 seeds in "));
  }
  what.until = std::chrono::steady_clock::time_point::max();
  what.seeds = 9;
  const auto found = explore(what, *find_protocol("paxos"));
  CHECK(found.seeds == 9);
  CHECK(text(found).starts_with("9 seeds in "));
}

TEST_CASE("a suite's time limits what explores, unless seeds are counted or all are wanted") {
  environment_variable seconds{"QUORATE_SECONDS", "1000000"};
  environment_variable full{"QUORATE_FULL", nullptr};
  environment_variable seeds{"QUORATE_SEEDS", nullptr};
  // Speed-independent: the readings before and after the call bound the one inside it.
  const auto now = std::chrono::steady_clock::now();
  run_options wanted;
  exploration what;
  what.seeds = 50;
  wanted.limit(what, 0.25);
  REQUIRE(what.until);
  CHECK(*what.until - now >= std::chrono::seconds{250'000});
  // Speed-independent: as above.
  CHECK(*what.until - std::chrono::steady_clock::now() <= std::chrono::seconds{250'000});
  CHECK(what.seeds_min == 5);

  // Whatever the share, the suite's own end counts: this program began before now.
  REQUIRE(end_of_share(1));
  CHECK(*end_of_share(1) <= now + std::chrono::seconds{1'000'000});
  seconds.set("0.000001");
  CHECK(*end_of_share(1) <= now);

  wanted.counted = true;
  exploration counted;
  wanted.limit(counted, 0.25);
  CHECK(!counted.until);
  for (auto* one : {&full, &seeds}) {
    one->set("1");
    CHECK(!end_of_share(0.25));
    one->set(nullptr);
  }
  seconds.set(nullptr);
  CHECK(!end_of_share(0.25));
}

TEST_CASE("where nobody fixes the members each seed has its own number of them, and its replay names it") {
  exploration what;
  what.seeds = 40;
  what.members = 0;
  what.stop_at_failure = false;
  const auto found = explore(what, *find_protocol("paxos"), [](std::size_t members) -> options {
    options how;
    // Fails at once, everywhere but among five.
    how.steps_max = members == 5 ? how.steps_max : 10;
    return how;
  });
  CHECK(found.seeds == 40);
  std::size_t expected = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed)
    expected += scenario::members_of(seed) == 5 ? 0 : 1;
  CHECK(expected < 40);
  CHECK(found.failures.size() == expected);
  for (const auto& f : found.failures) {
    CHECK(f.failure.starts_with("progress: "));
    CHECK(f.replay.ends_with("--members " + std::to_string(scenario::members_of(f.seed))));
  }
}

}  // namespace explore_test
