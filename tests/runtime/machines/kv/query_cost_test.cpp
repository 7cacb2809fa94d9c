// SPDX-License-Identifier: BSD-3-Clause
// The shortcuts of reads give the results of a plain map, and touch few rows.
#include "actors/cached_view.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <map>

namespace quorate::testing::query_cost_test {

namespace {

using namespace kvs;
using contents = std::map<std::string, std::string>;

class counting_view final : public store_view {
public:
  explicit counting_view(const store_view& rows) : rows_(rows) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    ++touched;
    return rows_.get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    rows_.scan(from, to, [&](std::string_view key, std::string_view value) {
      ++touched;
      return pair(key, value);
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    ++touched;
    return rows_.last(from, upto);
  }

  mutable std::size_t touched = 0;

private:
  const store_view& rows_;
};

std::string numbered(std::string_view prefix, std::uint64_t number) {
  return std::string{prefix} + std::to_string(100'000 + number);
}

msg::Command put_of(const std::string& key, const std::string& value = "v") {
  msg::Command c;
  c.mutable_put()->set_key(key);
  c.mutable_put()->set_value(value);
  return c;
}

msg::Command delete_of(const key_range& range) {
  msg::Command c;
  range.name(*c.mutable_delete_range());
  return c;
}

struct counted_store {
  std::vector<machine_answer> execute(const std::vector<msg::Command>& commands, std::uint32_t level = 4) {
    std::vector<std::string> bodies;
    std::vector<command_view> views(commands.size());
    bodies.reserve(commands.size());
    for (std::size_t i = 0; i < commands.size(); ++i)
      views[i].body = bodies.emplace_back(commands[i].SerializeAsString());
    batch_state state{&rows, level};
    std::vector<machine_answer> answers;
    machine.apply(log_index{batches}, views, state, answers);
    store_batch changes;
    state.keep(changes);
    REQUIRE(!rows.write(changes, log_index{++batches}));
    return answers;
  }
  void compact() {
    msg::Command c;
    c.mutable_compact()->set_revision(static_cast<std::int64_t>(revision()));
    execute({c});
  }
  [[nodiscard]] std::uint64_t revision() const { return kvs::head_of(rows).revision; }

  /// Leaves the number of rows that the query has touched in `touched`.
  contents read(const key_range& range, std::uint64_t at = 0, std::int64_t limit = 0) {
    msg::Query query;
    range.name(*query.mutable_range());
    query.mutable_range()->set_revision(static_cast<std::int64_t>(at));
    query.mutable_range()->set_limit(limit);
    query.mutable_range()->set_no_count(true);
    const counting_view counted{rows};
    const auto answer = machine.query(query.SerializeAsString(), cached_view{counted, &cache});
    touched = counted.touched;
    REQUIRE_MESSAGE(answer.code == errc::ok, answer.body);
    msg::RangeAnswer found;
    REQUIRE(found.ParseFromString(answer.body));
    contents out;
    for (const auto& entry : found.entries())
      out[entry.key()] = entry.value();
    return out;
  }

  key_value machine;
  memory_store rows;
  std::any cache;
  std::uint64_t batches = 0;
  std::size_t touched = 0;
};

contents part_of(const contents& all, const key_range& range, std::size_t limit = 0) {
  contents out;
  for (auto at = all.lower_bound(range.from);
       at != all.end() && range.contains(at->first) && (limit == 0 || out.size() < limit); ++at)
    out.insert(*at);
  return out;
}

}  // namespace

TEST_CASE("past revisions are read correctly, however the changes of the keys are distributed") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    counted_store store;
    std::vector<contents> states(2);
    for (int phase = 0; phase < 8; ++phase) {
      const auto first_key = random.below(6);
      const auto keys = random.between(1, 3);
      for (auto batches = random.between(5, 120); batches > 0; --batches) {
        std::vector<msg::Command> commands;
        for (auto count = random.between(1, 4); count > 0; --count) {
          const auto key = numbered("k", first_key + random.below(keys));
          auto state = states.back();
          if (random.chance(15) && state.erase(key) > 0)
            commands.push_back(delete_of(key_range::of(key, {})));
          else
            commands.push_back(put_of(key, state[key] = std::to_string(states.size())));
          states.push_back(std::move(state));
        }
        store.execute(commands);
      }
    }
    REQUIRE(store.revision() + 1 == states.size());
    for (int read = 0; read < 40; ++read) {
      const auto at = random.between(1, store.revision());
      const auto range = random.chance(50) ? key_range::of(numbered("k", random.below(8)), {})
                                           : key_range{numbered("k", random.below(4)), {}};
      REQUIRE(store.read(range, at) == part_of(states[at], range));
    }
  }
}

TEST_CASE("reading an old revision does not walk through all later versions") {
  constexpr std::uint64_t versions = 4'000;
  counted_store store;
  store.execute({put_of("late", "first")});
  for (std::uint64_t i = 0; i < versions; ++i)
    store.execute({put_of(numbered("hot", i % 20), std::to_string(i))});
  for (std::uint64_t i = 0; i < versions; ++i)
    store.execute({put_of("late")});

  CHECK(store.read(key_range::of(numbered("hot", 0), {}), 3).begin()->second == "0");
  CHECK(store.touched < 60);
  CHECK(store.read(key_range::under("hot"), 100).size() == 20);
  CHECK(store.touched < 200);
  CHECK(store.read(key_range::of("late", {}), 2).begin()->second == "first");
  CHECK(store.touched < versions / 3);
}

TEST_CASE("the head of a queue is read without passing the jobs that are done") {
  counted_store store;
  const auto queue = key_range::under("q");
  std::uint64_t jobs = 0;
  const auto work = [&](std::uint64_t count) {
    std::vector<msg::Command> commands;
    for (const auto end = jobs + count; jobs < end; ++jobs)
      commands.push_back(put_of(numbered("q", jobs)));
    commands.push_back(delete_of({"q", numbered("q", jobs - 1)}));
    store.execute(commands);
    CHECK(store.read(queue, 0, 1).begin()->first == numbered("q", jobs - 1));
  };
  work(3'000);
  for (int round = 0; round < 20; ++round) {
    work(2);
    CHECK(store.touched < 10);
  }

  // A job that is put back among the deleted ones is found, and leaves the rest skippable.
  store.execute({put_of(numbered("q", 7))});
  CHECK(store.read(queue, 0, 1).begin()->first == numbered("q", 7));
  store.execute({delete_of(queue)});
  CHECK(store.read(queue, 0, 1).empty());
  CHECK(store.touched < 20);
  work(1);
  CHECK(store.touched < 10);
}

TEST_CASE("range reads with a cache of deleted keys agree with a map, across compactions") {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    counted_store store;
    contents model;
    const auto draw_range = [&] {
      const auto from = random.chance(40) ? 0 : random.below(600);
      return key_range{numbered("k", from),
                       random.chance(30) ? "" : numbered("k", from + random.between(1, 400))};
    };
    for (int step = 0; step < 120; ++step) {
      std::vector<msg::Command> commands;
      if (random.chance(35)) {
        const auto range = draw_range();
        std::erase_if(model, [&](const auto& entry) { return range.contains(entry.first); });
        commands.push_back(delete_of(range));
      } else {
        auto key = random.below(600);
        for (auto count = random.chance(12) ? 150 : 1; count > 0; --count, ++key)
          commands.push_back(put_of(numbered("k", key), model[numbered("k", key)] = std::to_string(step)));
      }
      store.execute(commands);
      if (random.chance(4))
        store.compact();
      for (auto reads = random.below(3); reads > 0; --reads) {
        const auto range = draw_range();
        const auto limit = random.below(3);
        REQUIRE(store.read(range, 0, static_cast<std::int64_t>(limit)) == part_of(model, range, limit));
      }
    }
  }
}

TEST_CASE("a page may begin behind a key of the maximum length") {
  counted_store store;
  const std::string longest(key_bytes_max, 'a');
  store.execute({put_of(longest), put_of("b")});
  CHECK(store.read({longest + '\0', {}}) == contents{{"b", "v"}});
}

TEST_CASE("the window of events shows compaction, and a restore until the next change") {
  counted_store store;
  const auto window = [&] { return store.machine.retained_events(0, store.rows).value_or(event_window{}); };
  CHECK(window().next == 2);
  store.execute({put_of("a"), put_of("b")});
  store.compact();
  CHECK(window().first == 3);
  CHECK(window().next == 4);
  CHECK_FALSE(window().skipped);

  batch_state state{&store.rows};
  store.machine.go_on_from_earlier(state);
  store_batch changes;
  state.keep(changes);
  REQUIRE(!store.rows.write(changes, log_index{++store.batches}));
  CHECK(window().first > lost_revisions);
  CHECK(window().skipped);
  store.execute({put_of("a")});
  CHECK_FALSE(window().skipped);
}

TEST_CASE("from level 4 on, searching the history counts against a command's limit of rows" *
          doctest::skip(!full_run())) {
  counted_store store;
  for (int version = 0; version < 5; ++version)
    for (const auto* key : {"a", "b", "c", "d"})
      store.execute({put_of(key, std::string(pair_bytes_max / 2, 'v'))});
  msg::Command reads;
  for (int i = 0; i < txn_ops_max; ++i) {
    auto& range = *reads.mutable_txn()->add_success()->mutable_range();
    key_range{"a", "e"}.name(range);
    range.set_revision(1);
  }
  CHECK(store.execute({reads}, 4).front().code == errc::too_large);
  CHECK(store.execute({reads}, 3).front().code == errc::ok);
}

TEST_CASE("the pages of a list at a past revision read each row of the history about once") {
  constexpr std::uint64_t keys = 2'000;
  prng random{1};
  counted_store store;
  contents then;
  std::vector<msg::Command> puts;
  for (std::uint64_t i = 0; i < keys; ++i) {
    puts.push_back(put_of(numbered("k", i)));
    then[numbered("k", i)] = "v";
  }
  store.execute(puts);
  const auto revision = store.revision();
  const auto change_some = [&] {
    std::vector<msg::Command> changes;
    for (int i = 0; i < 40; ++i) {
      const auto key = numbered("k", random.below(keys + 100));
      changes.push_back(random.chance(10) ? delete_of(key_range::of(key, {})) : put_of(key, "later"));
    }
    store.execute(changes);
  };
  for (int i = 0; i < 100; ++i)
    change_some();
  contents listed;
  std::size_t touched = 0;
  for (auto rest = key_range::under("k"); listed.size() < keys; rest.from = listed.rbegin()->first + '\0') {
    auto page = store.read(rest, revision, 50);
    REQUIRE(page.size() == 50);
    listed.merge(page);
    touched += store.touched;
    change_some();
  }
  CHECK(listed == then);
  CHECK(touched < keys + 600);
}

}  // namespace quorate::testing::query_cost_test
