// SPDX-License-Identifier: BSD-3-Clause
// Compares searches with a plain filter over all runs, through changes, splits, restores and the upgrade.
#include "runtime/framework/effects/run_search.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "tests/workflows/model_keyspace.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <expected>
#include <set>

namespace workflows_test {

namespace {

namespace wire = quorate::workflow_wire;
using quorate::errc;
using wire::List;

/// A run with an odd number ends at once. Others take signals, which change an attribute or end the run.
std::string searched_run(const Begin& begin, quorate::flow& flow) {
  flow.set_attribute("tenant", std::string(static_cast<std::size_t>(begin.number % 3), '\xff'));
  flow.set_retention(1h);
  while (begin.number % 2 == 0) {
    const auto text = flow.receive<Say>().text;
    if (text == "end")
      break;
    if (text == "fail")
      throw quorate::rejection{"no"};
    if (text == "bug")
      throw std::logic_error{"a bug"};
    flow.set_attribute("stage", text);
  }
  return "done";
}

bool is_within(const List::Times& range, std::uint64_t time_ms) {
  if (range.from_ms() == 0 && !range.has_before_ms())
    return true;
  return time_ms != 0 && range.from_ms() <= time_ms &&
         (!range.has_before_ms() || time_ms < range.before_ms());
}

bool is_selected(const List& list, const wire::Report& report) {
  const auto& run = report.run();
  const auto has_key = [&](const List::Range& range) {
    return range.from() <= report.key() && (range.to().empty() || report.key() < range.to());
  };
  const auto has_attribute = [&](const wire::Attribute& wanted) {
    return std::ranges::any_of(run.attributes(), [&](const auto& own) {
      return own.name() == wanted.name() && own.value() == wanted.value();
    });
  };
  return (list.ranges().empty() || std::ranges::any_of(list.ranges(), has_key)) &&
         (list.statuses().empty() || std::ranges::count(list.statuses(), run.status()) > 0) &&
         std::ranges::all_of(list.attributes(), has_attribute) &&
         is_within(list.started(), run.started_ms()) && is_within(list.ended(), run.ended_ms()) &&
         (list.order() != List::ENDED || run.ended_ms() != 0);
}

struct searched_runs {
  searched_runs(std::uint64_t seed, std::uint32_t count, std::uint32_t level = UINT32_MAX)
      : random{seed}, shards{searched_run, count, level} {}

  template <class Message>
  void send(const Message& message) {
    keys.insert(message.run);
    shards.execute(quorate::make_actor_request(
        {"script", quorate::message_name<Message>(), message.run, quorate::encode_value(message)}, false));
  }

  std::string random_key() {
    return std::string{static_cast<char>(random.below(4) * 85)} + std::to_string(random.below(40));
  }

  void change_something() {
    namespace names = quorate::workflow_messages;
    const auto key = random_key();
    const std::array texts{"end", "fail", "bug", "paid", "sent", "paid", ""};
    const std::array controls{names::cancel, names::terminate, names::retry};
    if (const auto choice = random.below(20); choice < 9)
      send(Begin{key, static_cast<std::int64_t>(random.below(6))});
    else if (choice < 16)
      send(Say{key, texts.at(random.below(texts.size()))});
    else if (choice < 18)
      shards.execute(quorate::workflow_request("script", controls.at(random.below(3)), key, wire::Control{}));
    else if (choice < 19)
      shards.execute(quorate::erase_run_request("script", key));
    else
      shards.erase_key("script", key);
    // Many runs share a millisecond, and the retention of some ends.
    shards.time_ms += random.chance(50) ? 0 : random.below(40'000);
    if (random.chance(20))
      shards.step(random, 30);
  }

  List random_list() {
    List list;
    list.set_order(static_cast<List::Order>(random.below(3)));
    list.set_limit(static_cast<std::uint32_t>(1 + random.below(12)));
    while (random.chance(40))
      list.add_statuses(static_cast<wire::Status>(random.below(wire::Status_ARRAYSIZE)));
    if (random.chance(40))
      quorate::add_attribute(*list.mutable_attributes(), "tenant", std::string(1 + random.below(2), '\xff'));
    if (random.chance(20))
      quorate::add_attribute(*list.mutable_attributes(), "stage", "paid");
    // The bounds are often the very time of a run.
    const auto time_ms = [&] { return std::max<std::uint64_t>(show(random_key()).run().started_ms(), 1); };
    for (auto* times : {list.mutable_started(), list.mutable_ended()}) {
      if (random.chance(20))
        times->set_from_ms(time_ms());
      if (random.chance(20))
        times->set_before_ms(time_ms());
    }
    std::set<std::string> bounds;
    while (random.chance(55))
      bounds.insert(random_key());
    for (auto is_open = false; const auto& bound : bounds)
      if (std::exchange(is_open, !is_open))
        list.mutable_ranges()->rbegin()->set_to(bound);
      else
        list.add_ranges()->set_from(bound);
    return list;
  }

  wire::Report show(const std::string& key) {
    const auto request =
        quorate::workflow_request("script", quorate::workflow_messages::show, key, wire::Show{});
    return quorate::effect_rows::parse<wire::Report>(shards.execute(request).body);
  }

  std::vector<wire::Report> expected_runs(const List& list) {
    std::vector<wire::Report> runs;
    for (const auto& key : keys)
      if (auto report = show(key); report.has_run() && is_selected(list, report))
        runs.push_back(std::move(report));
    if (list.order() != List::KEY)
      std::ranges::stable_sort(runs, std::greater{}, [&](const auto& report) {
        return list.order() == List::STARTED ? report.run().started_ms() : report.run().ended_ms();
      });
    return runs;
  }

  std::expected<wire::Listing, errc> search(const List& list) {
    quorate::run_search rounds{list};
    while (!rounds.is_done()) {
      const auto pages = shards.ask_all(
          quorate::workflow_request("script", quorate::workflow_messages::list, {}, rounds.query()));
      for (const auto& page : pages)
        reports_read += quorate::effect_rows::parse<wire::Listing>(page).runs_size();
      if (const auto failed = rounds.take(std::vector<std::string_view>{pages.begin(), pages.end()}))
        return std::unexpected{failed->code};
    }
    return rounds.result();
  }

  /// Returns whether all pages together, and the counts, are those of the plain filter.
  bool is_right(List list) {
    std::vector<std::string> expected;
    std::vector<std::uint64_t> counts(wire::Status_ARRAYSIZE);
    for (const auto& report : expected_runs(list)) {
      expected.push_back(report.key());
      ++counts.at(report.run().status());
    }
    matches += expected.size();
    auto counting = list;
    counting.set_counts(true);
    const auto counted = search(counting);
    std::vector<std::string> listed;
    for (auto has_more = true; has_more;) {
      const auto page = search(list).value();
      has_more = page.has_next();
      if (has_more && std::cmp_not_equal(page.runs_size(), list.limit()))
        return false;
      for (const auto& report : page.runs())
        listed.push_back(report.key());
      list.set_from(page.next());
    }
    return listed == expected && (counted ? std::ranges::equal(counted->counts(), counts) : is_upgrading);
  }

  void settle() {
    for (int turn = 0; turn < 20; ++turn)
      shards.step(random);
  }

  [[nodiscard]] std::size_t index_rows() const { return shards.count_rows(index_prefix); }

  const std::string index_prefix = quorate::detail::collection::prefix_of(
      "script", quorate::detail::collection::kind::map, quorate::run_index_map);
  quorate::prng random;
  model_keyspace shards;
  std::set<std::string> keys;
  std::size_t matches = 0;
  int reports_read = 0;
  bool is_upgrading = false;
};

List newest(std::uint32_t limit) {
  List list;
  list.set_order(List::STARTED);
  list.set_limit(limit);
  return list;
}

}  // namespace

TEST_CASE("a search finds and counts what a plain filter does, through splits and restores") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    searched_runs all{seed, 1 + static_cast<std::uint32_t>(seed % 3)};
    auto backup = all.shards.back_up();
    for (int round = 1; round <= 30; ++round) {
      for (int change = 0; change < 25; ++change)
        all.change_something();
      if (round % 12 == 0)
        all.shards.split();
      if (round == 14)
        backup = all.shards.back_up();
      if (round == 18)
        all.shards.restore(backup);
      for (int query = 0; query < 6; ++query) {
        const auto list = all.random_list();
        REQUIRE_MESSAGE(all.is_right(list), list.ShortDebugString());
      }
    }
    CHECK(all.matches > 1'000);

    for (const auto& key : all.keys)
      all.shards.execute(
          quorate::workflow_request("script", quorate::workflow_messages::terminate, key, wire::Control{}));
    REQUIRE(all.index_rows() > 0);
    all.shards.time_ms += 8ULL * 24 * 3'600'000;
    all.settle();
    CHECK(all.index_rows() == 0);
  }
}

TEST_CASE("the comparison of searches notices a missing and a stale row of the index") {
  searched_runs all{1, 1};
  all.send(Begin{"a", 0});
  const auto running = all.shards.back_up().front();
  all.send(Say{"a", "end"});
  const auto ended = all.shards.back_up().front();
  const auto is_right_with = [&](const auto& rows) {
    all.shards.restore({rows});
    return all.is_right(newest(5));
  };
  REQUIRE(is_right_with(ended));

  auto missing = ended;
  std::erase_if(missing, [&](const auto& row) { return row.first.starts_with(all.index_prefix); });
  CHECK(!is_right_with(missing));
  auto stale = ended;
  stale.insert(running.begin(), running.end());
  CHECK(!is_right_with(stale));
}

TEST_CASE("earlier runs are indexed while they change and their shard splits, and no search is incomplete") {
  searched_runs all{7, 1, quorate::run_search_level - 1};
  all.is_upgrading = true;
  for (int number = 0; number < 1'500; ++number)
    all.send(Begin{"U" + std::to_string(number), number % 6});
  for (int change = 0; change < 200; ++change)
    all.change_something();
  List running;
  running.add_statuses(wire::RUNNING);
  running.set_limit(200);
  CHECK(all.index_rows() == 0);
  CHECK(all.search(newest(5)).error() == errc::not_spoken);
  CHECK(all.is_right(running));

  all.shards.raise_level(quorate::run_search_level);
  all.shards.step(all.random);
  all.shards.split();
  all.send(Say{"U0", "end"});
  all.send(Say{"U998", "paid"});
  CHECK(all.search(newest(5)).error() == errc::overloaded);
  CHECK(all.is_right(running));
  for (int change = 0; change < 100; ++change)
    all.change_something();
  all.settle();
  all.is_upgrading = false;
  CHECK(all.is_right(newest(200)));
  for (int query = 0; query < 10; ++query) {
    auto list = all.random_list();
    list.set_limit(200);
    REQUIRE_MESSAGE(all.is_right(list), list.ShortDebugString());
  }
}

TEST_CASE("searches among many runs take several rounds, and read about as many runs as they return") {
  searched_runs all{1, 12};
  // The tag puts these into one shard, where they exceed the rows of one round.
  for (int number = 0; number < 20'000; ++number) {
    all.send(Begin{(number % 10 == 0 ? "" : "{big}") + std::to_string(number), 1});
    all.shards.time_ms += 1;
  }
  auto counting = newest(1);
  counting.set_counts(true);
  CHECK(all.search(counting)->counts(wire::COMPLETED) == 20'000);

  for (const auto& [from, to] : {std::pair{"1", "2"}, {"0", "{"}, {"{big}77", "{big}78"}}) {
    auto list = newest(250);
    list.add_ranges()->set_from(from);
    list.mutable_ranges(0)->set_to(to);
    CHECK_MESSAGE(all.is_right(list), from);
  }

  auto sparse = newest(5);
  sparse.mutable_ended()->set_before_ms(all.shards.time_ms - 19'990);
  CHECK(all.is_right(sparse));

  List spread;
  spread.set_limit(1'000);
  all.reports_read = 0;
  CHECK(all.search(spread)->runs_size() == 1'000);
  CHECK(all.reports_read < 1'600);
}

}  // namespace workflows_test
