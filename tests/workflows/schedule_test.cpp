// SPDX-License-Identifier: BSD-3-Clause
// Schedules, and their cron expressions.
#include "quorate/schedule.hpp"
#include "runtime/framework/workflows/schedule_times.hpp"
#include "tests/workflows/program.hpp"

#include <ctime>

namespace workflows_test {

namespace {

using quorate::schedule_times;

constexpr std::int64_t tuesday_noon_ms = 1'799'150'400'000;  // 2027-01-05

std::string next_times(std::string_view cron) {
  const auto times = schedule_times::cron(cron);
  const auto first_ms = times.after(tuesday_noon_ms);
  return quorate::utc_text(first_ms) + " " + quorate::utc_text(times.after(first_ms));
}

/// The argument of a schedule is the number of seconds for which its runs sleep.
struct planner {
  static std::vector<quorate::replicated_actor> actors(const std::string& target = "script") {
    auto all = release([](const Begin& begin, quorate::flow& flow) {
      if (begin.number < 0)
        throw quorate::rejection{"not today"};
      flow.sleep(std::chrono::seconds{begin.number});
      return std::string{};
    });
    all.push_back(
        quorate::make_workflow<script>("successor", {[](const Begin&, quorate::flow&) { return ""; }}));
    all.push_back(quorate::make_schedule<script>("plans", target, [](const quorate::scheduled_run& due) {
      if (due.argument == "same key")
        return Begin{"once"};
      return Begin{due.key, std::stoll(due.argument)};
    }));
    return all;
  }

  /// Returns the seconds of the runs' times, from the first one on. A cancelled run has an x.
  std::string runs() {
    const auto page = cluster.list_runs<script>("script", {.limit = 1'000});
    REQUIRE(page);
    std::string text;
    std::optional<std::time_t> first;
    for (const auto& run : page->runs) {
      std::tm parts{};
      REQUIRE(strptime(run.key.c_str(), "p@%Y-%m-%dT%H:%M:%SZ", &parts) != nullptr);
      first = first.value_or(timegm(&parts));
      text += std::to_string(timegm(&parts) - *first) +
              (run.status == quorate::run_status::cancelled ? "x " : " ");
    }
    return text;
  }
  quorate::schedule_status status() {
    const auto shown = cluster.call(plans, quorate::show_run{"p"});
    REQUIRE(shown);
    return shown->status_value<quorate::schedule_status>().value_or(quorate::schedule_status{});
  }
  std::chrono::milliseconds until_first_time() {
    const auto started = cluster.call(plans, quorate::show_run{"p"}).value().started;
    return std::chrono::milliseconds{status().next_ms} - started.time_since_epoch();
  }
  /// Creates the schedule, and runs until a second after its first time.
  void begin(const quorate::schedule_rule& rule) {
    REQUIRE(cluster.call(plans, rule) == true);
    cluster.run_for(until_first_time() + 1s);
  }

  quorate::test_cluster cluster{{.shards = 2}, actors()};
  quorate::workflow_handle<quorate::workflow_schedule> plans =
      cluster.workflow<quorate::workflow_schedule>("plans");
};

}  // namespace

TEST_CASE("a cron expression names its times in UTC") {
  CHECK(next_times("* * * * *") == "2027-01-05T12:01:00Z 2027-01-05T12:02:00Z");
  CHECK(next_times(" */25\t12 * * ?\n") == "2027-01-05T12:25:00Z 2027-01-05T12:50:00Z");
  CHECK(next_times("05/50 6,18 * * *") == "2027-01-05T18:05:00Z 2027-01-05T18:55:00Z");
  CHECK(next_times("0 0 * * SAT-Sun") == "2027-01-09T00:00:00Z 2027-01-10T00:00:00Z");
  CHECK(next_times("0 0 * * 7") == next_times("@WEEKLY"));
  CHECK(next_times("0 0 29 february *") == "2028-02-29T00:00:00Z 2032-02-29T00:00:00Z");
  CHECK(next_times("0 0 31 * *") == "2027-01-31T00:00:00Z 2027-03-31T00:00:00Z");
  // With two restricted days either counts, unless one begins with a star.
  CHECK(next_times("0 0 13 * fri") == "2027-01-08T00:00:00Z 2027-01-13T00:00:00Z");
  CHECK(next_times("0 0 */2 * fri") == "2027-01-15T00:00:00Z 2027-01-29T00:00:00Z");
  for (const auto* wrong :
       {"", "* * * *", "0 * * * * *", "60 * * * *", "* * 0 * *", "5-1 * * * *", "*/0 * * * *", "1,,2 * * * *",
        "-1 * * * *", "1-2-3 * * * *", "* * L * *", "0 0 30 2 *", "@reboot", "*/4294967295 * * * *"})
    CHECK_THROWS_AS_MESSAGE(static_cast<void>(schedule_times::cron(wrong)), quorate::rejection,
                            std::string{wrong});
}

TEST_CASE("the search for a cron time agrees with a test of each minute") {
  quorate::prng random{1};
  for (int round = 0; round < 40; ++round) {
    const auto step = static_cast<int>(random.between(1, 30));
    const auto hour = static_cast<int>(random.below(24));
    const auto weekday = static_cast<int>(random.below(7));
    const auto times = schedule_times::cron("*/" + std::to_string(step) + " " + std::to_string(hour) +
                                            "-23 * * " + std::to_string(weekday));
    const auto from_ms = static_cast<std::int64_t>(random.below(4'000'000'000'000));
    auto second = static_cast<std::time_t>(from_ms / 60'000 * 60);
    for (std::tm parts{}; gmtime_r(&(second += 60), &parts) != nullptr;)
      if (parts.tm_min % step == 0 && parts.tm_hour >= hour && parts.tm_wday == weekday)
        break;
    CHECK(times.after(from_ms) == second * 1'000);
    CHECK(times.up_to(second * 1'000 + 59'999) == second * 1'000);
    CHECK(times.up_to(second * 1'000 - 1) <= from_ms);
  }
}

TEST_CASE("a schedule follows its rule for overlaps") {
  const std::map<std::string, std::string> expected{{"skip", "0 30 "},
                                                    {"queue", "0 20 40 "},
                                                    {"cancel", "0x 10x 20x 30x 40x 50 "},
                                                    {"allow", "0 10 20 30 40 50 "}};
  for (const auto& [overlap, runs] : expected) {
    planner p;
    p.begin({.name = "p", .every_ms = 10'000, .overlap = overlap, .missed = "latest", .argument = "23"});
    p.cluster.run_for(52s);
    CHECK_MESSAGE(p.runs() == runs, overlap);
    CHECK(p.status().overlapped == (overlap == "skip" ? 2U : 0U));
  }
}

TEST_CASE("a schedule follows its rule for missed times") {
  const std::map<std::string, std::string> expected{
      {"latest", "0 10800 "}, {"all", "0 3600 7200 10800 "}, {"skip", "0 "}};
  for (const auto& [missed, runs] : expected) {
    planner p;
    REQUIRE(p.cluster.call(
        p.plans, quorate::schedule_rule{
                     .name = "p", .cron = "@hourly", .overlap = "queue", .missed = missed, .argument = "0"}));
    p.cluster.skip(p.until_first_time());
    p.cluster.run_for(10s);
    p.cluster.skip(3h + 10min);
    p.cluster.run_for(10s);
    CHECK_MESSAGE(p.runs() == runs, missed);
    CHECK(p.status().missed == 4 - static_cast<std::uint64_t>(std::ranges::count(runs, ' ')));
  }
}

TEST_CASE("a rule that is read, edited and sent back keeps the queue, and does not make up a pause") {
  planner p;
  p.begin({.name = "p", .every_ms = 10'000, .overlap = "queue", .missed = "all", .argument = "35"});
  const auto edit = [&](bool is_paused) {
    auto rule = p.status().rule;
    rule.paused = is_paused;
    rule.argument = "0";
    REQUIRE(p.cluster.call(p.plans, quorate::change_schedule{rule}));
  };
  p.cluster.run_for(22s);
  edit(false);
  p.cluster.run_for(14s);
  edit(true);
  p.cluster.run_for(30s);
  edit(false);
  p.cluster.run_for(6s);
  CHECK(p.runs() == "0 10 20 30 70 ");
}

TEST_CASE("a schedule shows why its last run was refused") {
  planner p;
  p.begin({.name = "p", .every_ms = 10'000, .overlap = "skip", .missed = "latest", .argument = "-1"});
  CHECK(p.status().last_failure.ends_with("Z: not today"));
  CHECK(contains(p.cluster.call(p.plans, quorate::show_run{"p"})->status_text, "not today"));
}

TEST_CASE("a schedule is changed, paused and cancelled, and refuses a wrong rule") {
  planner p;
  quorate::schedule_rule rule{
      .name = "p", .every_ms = 10'000, .overlap = "skip", .missed = "latest", .argument = "5"};
  p.begin(rule);
  CHECK(p.status().running.starts_with("p@"));
  const auto change = [&] { return p.cluster.call(p.plans, quorate::change_schedule{rule}); };
  rule.paused = true;
  CHECK(change()->next_ms == 0);
  p.cluster.run_for(40s);
  rule.overlap = "never";
  CHECK(contains(quorate::error_message(change().error()), "overlap"));
  CHECK(p.status().rule.paused);
  rule = {.name = "p", .every_ms = 10'000, .overlap = "skip", .missed = "latest", .argument = "0"};
  CHECK(change()->next_ms > 0);
  p.cluster.run_for(10s);
  REQUIRE(p.cluster.call(p.plans, quorate::cancel_run{"p"}));
  p.cluster.run_for(30s);
  CHECK(p.runs() == "0 50 ");
  for (const auto& wrong : {quorate::schedule_rule{"p", "", 0, "skip", "skip"},
                            {"p", "@daily", 1'000, "skip", "skip"},
                            {"p", "", 999, "skip", "skip"},
                            {"", "@daily", 0, "skip", "skip"},
                            {"p", "x", 0, "skip", "skip"},
                            {"p", "@daily", 0, "skip", "all"},
                            {"p", "@daily", 0, "skip"},
                            {"p", "@daily", 0, "", "skip"},
                            {"p", "@daily", 0, "skip", "skip", false, "", 1'799'150'400},
                            {"p", "@daily", 0, "skip", "skip", false, "", 0, "", "Europe/Atlantis"}})
    CHECK(p.cluster.call(p.plans, wrong).error() == quorate::request_error::rejected);
  CHECK(p.cluster.call(p.plans, rule) == true);
}

TEST_CASE("a schedule goes on after times that start no run, and counts them") {
  for (const std::string overlap : {"queue", "allow"})
    for (const std::string argument : {"no number", "same key"}) {
      CAPTURE(overlap);
      CAPTURE(argument);
      planner p;
      p.begin({.name = "p", .every_ms = 10'000, .overlap = overlap, .missed = "all", .argument = argument});
      p.cluster.run_for(20s);
      CHECK(p.status().failed == (argument == "same key" ? 2U : 3U));
      CHECK(p.status().last_failure.starts_with("p@"));
      CHECK(p.cluster.call(p.plans, quorate::show_run{"p"})->status == quorate::run_status::running);
    }
}

TEST_CASE("a schedule keeps its start date through a pause") {
  planner p;
  const auto start_ms = (p.cluster.now() + 1h).time_since_epoch().count();
  quorate::schedule_rule rule{.name = "p",
                              .every_ms = 10'000,
                              .overlap = "queue",
                              .missed = "all",
                              .argument = "0",
                              .after_ms = start_ms};
  REQUIRE(p.cluster.call(p.plans, rule));
  rule = {.name = "p", .every_ms = 10'000};
  for (const auto is_paused : {true, false}) {
    rule.paused = is_paused;
    REQUIRE(p.cluster.call(p.plans, quorate::change_schedule{rule}));
  }
  CHECK(p.status().rule.after_ms == start_ms);
  CHECK(p.status().rule.missed == "all");
  CHECK(p.status().next_ms > start_ms);
}

TEST_CASE("a schedule gets another target while its last run is open, and a missing one is refused") {
  planner p;
  p.begin({.name = "p", .every_ms = 10'000, .overlap = "queue", .missed = "all", .argument = "60"});
  p.cluster.roll_out(planner::actors("successor"));
  p.cluster.run_for(70s);
  CHECK(p.runs() == "0 ");
  CHECK(p.cluster.list_runs<script>("successor").value().runs.size() >= 7);
  CHECK(p.status().failed == 0);
  CHECK_THROWS_WITH_AS(quorate::test_cluster({}, planner::actors("sucessor")), doctest::Contains("sucessor"),
                       std::invalid_argument);
}

TEST_CASE("a local time that the clocks skip or repeat starts one run") {
  planner p;
  REQUIRE(p.cluster.call(p.plans, quorate::schedule_rule{.name = "p",
                                                         .cron = "30 2 27,31 mar,oct *",
                                                         .overlap = "queue",
                                                         .missed = "all",
                                                         .argument = "0",
                                                         .time_zone = "Europe/Berlin"}));
  p.cluster.run_for(5s);
  p.cluster.skip(std::chrono::days{360});
  p.cluster.run_for(10s);
  std::string keys;
  for (const auto& run : p.cluster.list_runs<script>("script").value().runs)
    keys += run.key.substr(7, 11) + ' ';
  CHECK(keys == "03-27T01:30 03-31T01:00 10-27T00:30 10-31T01:30 ");
}

TEST_CASE("the text of a time, which is part of stored keys, does not change") {
  CHECK(quorate::utc_text(0) == "1970-01-01T00:00:00Z");
  CHECK(quorate::utc_text(7) == "1970-01-01T00:00:00.007Z");
  CHECK(quorate::utc_text(951'868'799'120) == "2000-02-29T23:59:59.120Z");
  CHECK(quorate::utc_text(tuesday_noon_ms) == "2027-01-05T12:00:00Z");
  CHECK(quorate::utc_text(schedule_times::last_ms) == "9000-01-01T00:00:00Z");
  CHECK(quorate::utc_text(253'402'300'800'000) == "10000-01-01T00:00:00Z");
}

}  // namespace workflows_test
