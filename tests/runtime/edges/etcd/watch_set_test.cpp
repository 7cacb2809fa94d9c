// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_set.hpp"

#include "actors/prng.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <list>

namespace quorate::testing::watch_set_test {

using namespace quorate::etcd;

namespace {

std::string random_key(prng& random) {
  std::string key;
  for (auto length = random.between(1, 2); length > 0; --length)
    key += std::string_view{"\0ab\xff", 4}[random.below(4)];
  return key;
}

watched_range random_range(prng& random) {
  const auto kind = random.below(4);
  return watched_range::of(random_key(random), kind == 0   ? std::string{}
                                               : kind == 1 ? std::string(1, '\0')
                                                           : random_key(random));
}

struct event {
  kvs::place at;
  bool last = false;
  std::string key;
  std::string value;  ///< empty: a deletion
  friend bool operator==(const event&, const event&) = default;
};

/// A store's history and a feed, whose parts are delayed at will.
class fake_node final : public watch_source {
public:
  struct subscriber {
    feed_subscribe request;
    std::int64_t credit = 0;
    std::size_t next_row = 0;
  };

  std::optional<event_window> window() override { return event_window{compacted, revision + 1}; }
  token subscribe(feed_subscribe request) override {
    const token id{++subscriptions};
    const auto holds_start = [&](const auto& row) { return row.back().at.main >= request.from; };
    const auto first = static_cast<std::size_t>(std::ranges::find_if(rows, holds_start) - rows.begin());
    const auto credit = static_cast<std::int64_t>(request.credits);
    subscribers[id] = {std::move(request), credit, first > 0 ? first - 1 : 0};
    return id;
  }
  void credit(token id, std::size_t bytes) override {
    subscribers.at(id).credit += static_cast<std::int64_t>(bytes);
  }
  void unsubscribe(token id) override { CHECK(subscribers.erase(id) == 1); }

  /// Writes one revision. `cut` says whether a change begins a new row.
  template <class Cut>
  void write(const std::vector<std::pair<std::string, std::string>>& changes, Cut cut) {
    ++revision;
    for (std::uint32_t sub = 0; sub < changes.size(); ++sub) {
      if (std::exchange(row_is_read, false) || cut())
        rows.emplace_back();
      rows.back().push_back(
          {{revision, sub}, sub + 1 == changes.size(), changes[sub].first, changes[sub].second});
    }
  }
  void put(const std::string& key, const std::string& value) {
    write({{key, value}}, [] { return true; });
  }
  void compact(std::uint64_t first) {
    compacted = std::max(compacted, first);
    while (erased_rows < rows.size() && rows[erased_rows].back().at.main < compacted)
      ++erased_rows;
  }

  void read(token id, std::size_t rows_max) {
    auto& to = subscribers.at(id);
    feed_part part{.id = id, .rows = {}, .why = {}, .window = window()};
    to.next_row = std::max(to.next_row, erased_rows);
    for (; to.next_row < rows.size() && to.credit > 0 && part.rows.size() < rows_max; ++to.next_row) {
      part.rows.push_back({{}, encode_row(rows[to.next_row], to.request.filter)});
      to.credit -= static_cast<std::int64_t>(part.rows.back().bytes.size() + 16);
    }
    row_is_read = true;
    in_flight.push_back(std::move(part));
  }
  void deliver(watch_set& to) {
    auto part = std::move(in_flight.front());
    in_flight.pop_front();
    static_cast<void>(to.receive(std::move(part)));
  }
  void deliver_all(watch_set& to) {
    for (const auto& [id, one] : subscribers)
      read(id, SIZE_MAX);
    while (!in_flight.empty())
      deliver(to);
  }

  std::uint64_t revision = 1;
  std::uint64_t compacted = 0;
  std::vector<std::vector<event>> rows;
  std::size_t erased_rows = 0;
  bool row_is_read = true;
  std::map<token, subscriber> subscribers;
  std::uint64_t subscriptions = 0;
  std::deque<feed_part> in_flight;

private:
  static payload encode_row(const std::vector<event>& row, const event_filter& filter) {
    kvs::change_writer writer;
    for (const auto& one : row) {
      kvs::entry entry;
      entry.mod = one.at;
      entry.deleted = one.value.empty();
      if (!filter || filter(one.key) != event_detail::metadata)
        entry.value = one.value;
      writer.add({one.at, one.last, one.key, kvs::encode(entry), {}});
    }
    return payload{writer.finish()};
  }
};

/// Checks each response against the history.
class checking_sink final : public watch_sink {
public:
  struct expectation {
    watch_spec spec;
    std::uint64_t start = 0;
    std::vector<event> received = {};
  };

  explicit checking_sink(const fake_node& node) : node_(node) {}

  void add(watch_set& set, const watch_spec& spec) {
    requested_ = spec;
    REQUIRE(set.add(*this, spec, 0));
    set.resume(*this);
  }

  void send(watch_response response) override {
    if (response.created && !response.canceled) {
      CHECK(response.revision == node_.revision);
      const auto start = requested_.start_revision != 0 ? requested_.start_revision : response.revision + 1;
      CHECK(watchers.emplace(response.id, expectation{requested_, start}).second);
    } else if (response.canceled && !response.created) {
      const auto& ended = watchers.at(response.id);
      if (response.compact_revision != 0)
        CHECK(ended.start < response.compact_revision);
      watchers.erase(response.id);
    } else if (!response.events.empty()) {
      receive_events(response);
    } else if (!response.created) {
      for (const auto& [id, one] : watchers)
        if (response.id == id || response.id == no_watch_id) {
          CHECK(response.revision + 1 >= one.start);
          check_complete(one, response.revision);
        }
    }
    last = std::move(response);
    ++responses;
  }
  bool congested() override { return room == 0; }
  std::optional<std::string> refusal(const watched_range& range) override {
    return range.contains(forbidden_key) ? std::optional<std::string>{"forbidden"} : std::nullopt;
  }

  void check_complete(const expectation& one, std::uint64_t revision) const {
    std::vector<event> expected;
    for (const auto& row : node_.rows)
      for (const auto& e : row)
        if (e.at.main >= one.start && e.at.main <= revision && one.spec.range.contains(e.key) &&
            !(e.value.empty() ? one.spec.no_delete : one.spec.no_put))
          expected.push_back(e);
    REQUIRE((one.received == expected));
  }

  std::map<std::int64_t, expectation> watchers;
  std::size_t room = SIZE_MAX;  ///< responses with events until it is congested
  std::string forbidden_key;
  watch_response last;
  std::size_t responses = 0;

private:
  void receive_events(const watch_response& response) {
    room -= room > 0 ? 1 : 0;
    auto& to = watchers.at(response.id);
    for (std::size_t at = 0; at < response.events.size(); ++at) {
      const auto& change = response.event(at);
      const auto entry = kvs::decode_entry(change.now).value_or(kvs::entry{});
      to.received.push_back({change.at, change.last, std::string{change.key}, std::string{entry.value}});
    }
    check_complete(to, response.revision);
  }

  const fake_node& node_;
  watch_spec requested_;
};

watch_spec watch_of(std::string_view key, std::uint64_t start = 0) {
  return {.range = watched_range::of(key, {}), .start_revision = start};
}

void run_model(std::uint64_t seed) {
  CAPTURE(seed);
  prng random{seed};
  fake_node node;
  watch_set set{node, random.between(1, 3)};
  std::array sinks{checking_sink{node}, checking_sink{node}, checking_sink{node}};
  const auto chance = [&](std::uint64_t one_in) { return random.below(one_in) == 0; };
  for (int step = 0; step < 300; ++step) {
    auto& sink = sinks.at(random.below(sinks.size()));
    const auto action = random.below(100);
    if (action < 22) {
      std::vector<std::pair<std::string, std::string>> changes(random.between(1, 3));
      for (auto& change : changes)
        change = {random_key(random), chance(4) ? "" : std::to_string(step)};
      node.write(changes, [&] { return chance(3); });
    } else if (action < 32) {
      sink.add(set, {.range = random_range(random),
                     .id = chance(4) ? static_cast<std::int64_t>(random.below(8)) : 0,
                     .start_revision = chance(2) ? 0 : random.between(1, node.revision + 3),
                     .no_put = chance(5),
                     .no_delete = chance(5),
                     .progress_notify = chance(2)});
    } else if (action < 52 && !node.subscribers.empty()) {
      const auto index = static_cast<std::ptrdiff_t>(random.below(node.subscribers.size()));
      node.read(std::next(node.subscribers.begin(), index)->first, random.between(1, 12));
    } else if (action < 74 && !node.in_flight.empty()) {
      node.deliver(set);
    } else if (action < 84) {
      sink.room = chance(2) ? SIZE_MAX : random.below(4);
      set.resume(sink);
    } else if (action < 88) {
      set.cancel(sink, static_cast<std::int64_t>(random.below(10)));
    } else if (action < 92) {
      set.request_progress(sink, node.revision);
    } else if (action < 96) {
      set.retry();
      set.notify_idle_watchers();
    } else if (action == 96) {
      node.compact(random.between(1, node.revision));
    } else if (action == 97) {
      set.close(sink);
      sink.watchers.clear();
    } else if (!node.subscribers.empty()) {
      node.in_flight.push_back({node.subscribers.begin()->first, {}, errc::no_quorum, {}});
    }
  }
  for (int round = 0; round < 8; ++round) {
    for (auto& sink : sinks) {
      sink.room = SIZE_MAX;
      set.resume(sink);
    }
    set.retry();
    node.deliver_all(set);
  }
  CHECK(node.subscribers.size() == std::min<std::size_t>(set.size(), 1));
  for (auto& sink : sinks) {
    for (const auto& [id, one] : sink.watchers)
      sink.check_complete(one, node.revision);
    set.close(sink);
  }
  CHECK(set.size() == 0);
  CHECK(node.subscribers.empty());
}

}  // namespace

TEST_CASE("the watch index finds the same ranges as a linear search") {
  prng random{5};
  watch_index index;
  std::list<index_entry> entries;
  for (std::uint64_t step = 1; step <= 1'500; ++step) {
    if (entries.size() < random.below(120)) {
      index.insert(entries.emplace_back(index_entry{random_range(random), step}));
    } else if (!entries.empty()) {
      const auto gone = std::next(entries.begin(), static_cast<std::ptrdiff_t>(random.below(entries.size())));
      index.erase(*gone);
      entries.erase(gone);
    }
    const auto key = random_key(random);
    std::vector<std::uint64_t> expected;
    for (const auto& entry : entries)
      if (entry.range.contains(key))
        expected.push_back(entry.number);
    std::vector<std::uint64_t> found;
    index.for_each_match(key, [&](const index_entry& entry) { found.push_back(entry.number); });
    std::ranges::sort(found);
    REQUIRE(found == expected);
    REQUIRE(index.has_match(key) == !expected.empty());
  }
}

TEST_CASE("watchers get each event once and in order, despite congestion, compaction and failures") {
  for (std::uint64_t seed = 1; seed <= (full_run() ? 1'000U : 50U); ++seed)
    run_model(seed);
}

TEST_CASE("current watchers share one subscription, and a stalled stream holds none") {
  fake_node node;
  watch_set set{node};
  checking_sink fast{node};
  checking_sink slow{node};
  for (int i = 0; i < 5; ++i) {
    fast.add(set, watch_of("a"));
    slow.add(set, watch_of("a"));
  }
  CHECK(node.subscriptions == 1);

  slow.room = 0;
  node.put("a", std::string(watch_batcher::bytes_max, 'x'));
  node.deliver_all(set);
  CHECK(fast.responses == 10);
  CHECK(slow.responses == 5);
  CHECK(node.subscribers.size() == 1);

  slow.room = 2;
  set.resume(slow);
  node.deliver_all(set);
  CHECK(slow.responses == 7);
  CHECK(node.subscribers.size() == 2);
  set.retry();
  set.retry();
  CHECK(node.subscribers.size() == 1);

  slow.room = SIZE_MAX;
  set.resume(slow);
  node.deliver_all(set);
  CHECK(slow.responses == 10);
  CHECK(node.subscribers.size() == 1);
}

TEST_CASE("resuming and cancelling a watcher costs the same beside many others") {
  struct silent_sink final : watch_sink {
    void send(watch_response) override {}
    bool congested() override { return false; }
  };
  // Processor time, unlike the time of day, does not depend on the machine's load.
  const auto cost_beside = [](int others, bool are_behind) {
    fake_node node;
    watch_set set{node};
    silent_sink sink;
    node.put("a", "1");
    node.put("a", "2");
    for (int i = 0; i < others; ++i)
      static_cast<void>(set.add(sink, watch_of(std::to_string(i), are_behind ? 3 : 0), 0));
    const auto began = std::clock();
    for (int i = 0; i < 1'000; ++i) {
      auto resumed = watch_of("a", 2);
      resumed.id = -2;
      static_cast<void>(set.add(sink, resumed, 0));
      set.resume(sink);
      node.read(node.subscribers.rbegin()->first, are_behind ? 1 : 2);
      node.deliver(set);
      set.request_progress(sink, node.revision);
      set.cancel(sink, -2);
    }
    const auto cost = std::clock() - began;
    CHECK(set.size() == static_cast<std::size_t>(others));
    return cost;
  };
  for (const auto are_behind : {false, true})
    CHECK(cost_beside(20'000, are_behind) < 10 * cost_beside(20, are_behind) + CLOCKS_PER_SEC / 50);
}

TEST_CASE("a watcher gets the history in responses of whole revisions and bounded size") {
  fake_node node;
  watch_set set{node};
  checking_sink sink{node};
  const std::string value(watch_batcher::bytes_max / 5, 'x');
  node.put("a", "1");
  node.put("a", "2");
  node.write({{"a", value}, {"b", value}, {"c", value}}, [] { return false; });
  node.write({{"a", value}, {"b", value}}, [] { return false; });
  sink.add(set, {.range = watched_range::of("a", "z"), .start_revision = 2});
  node.deliver_all(set);
  CHECK(sink.responses == 3);
  CHECK((sink.last.revision == 5 && sink.last.events.size() == 2));
}

TEST_CASE("streams take turns at catching up") {
  fake_node node;
  watch_set set{node, 1};
  std::array sinks{checking_sink{node}, checking_sink{node}};
  for (int i = 0; i < 10; ++i)
    node.put("a", "1");
  for (auto& sink : sinks)
    sink.add(set, watch_of("a", 2));
  for (auto& sink : sinks) {
    REQUIRE(node.subscribers.size() == 2);
    node.read(node.subscribers.rbegin()->first, 3);
    node.deliver(set);
    CHECK(sink.watchers.at(0).received.size() == 3);
    set.retry();
  }
}

TEST_CASE("compaction ends only the watchers that still need an erased revision") {
  fake_node node;
  watch_set set{node};
  checking_sink current{node};
  checking_sink stalled{node};
  current.add(set, watch_of("a"));
  stalled.add(set, watch_of("a"));
  stalled.add(set, watch_of("idle"));
  stalled.room = 0;
  node.put("a", "1");
  node.put("a", "2");
  node.compacted = 3;
  node.deliver_all(set);
  CHECK(current.watchers.at(0).received.size() == 2);

  stalled.room = SIZE_MAX;
  set.resume(stalled);
  node.deliver_all(set);
  CHECK(stalled.last.compact_revision == 3);
  CHECK(!stalled.watchers.contains(0));
  CHECK(stalled.watchers.contains(1));
}

TEST_CASE("a progress request waits for the watchers that are behind, and is dropped for a future start") {
  fake_node node;
  watch_set set{node};
  checking_sink sink{node};
  node.put("a", "1");
  node.put("b", "2");
  sink.add(set, watch_of("a", 2));
  set.request_progress(sink, node.revision);
  CHECK(sink.responses == 1);
  node.deliver_all(set);
  CHECK(sink.responses == 3);
  CHECK((sink.last.id == no_watch_id && sink.last.revision == 3));

  sink.add(set, watch_of("a", 5));
  set.request_progress(sink, node.revision);
  node.put("b", "3");
  node.deliver_all(set);
  CHECK(sink.responses == 4);
}

TEST_CASE("a watcher that has lost its permission gets no further event") {
  fake_node node;
  watch_set set{node};
  checking_sink sink{node};
  sink.add(set, watch_of("a"));
  sink.add(set, watch_of("b"));
  sink.forbidden_key = "a";
  set.set_rules_version(1);
  node.put("a", "1");
  node.deliver_all(set);
  CHECK((sink.responses == 3 && sink.last.id == 0 && sink.last.cancel_reason == "forbidden"));

  sink.forbidden_key = "b";
  set.set_rules_version(2);
  set.check_permissions();
  CHECK(sink.watchers.empty());
  CHECK(node.subscribers.empty());
}

}  // namespace quorate::testing::watch_set_test
