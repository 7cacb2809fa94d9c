// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/feed.hpp"

#include "actors/bytes.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>

namespace quorate::testing::feed_test {

namespace {

constexpr node_id n1{1};

/// A feed, and the state that it reads.
struct fed {
  explicit fed(const role_limits& memory = {}) : role{n1, "toy", std::vector<event_rows>{{0, "e"}}, memory} {}

  /// Rows for these positions, of which only those at an even distance are there: positions have holes.
  void grow_to(std::uint64_t end) {
    store_batch changes;
    for (; next < end; next += 1 + next % 3)
      changes.put("me" + ordered_key(next), text_of(next));
    changes.put("mf", "no event");
    changes.put("md", "nor this");
    REQUIRE(!state.write(changes, log_index{++index}));
  }
  static std::string text_of(std::uint64_t position) {
    return std::string(position % 50, 'x') + std::to_string(position);
  }
  [[nodiscard]] std::vector<std::uint64_t> all() const {
    std::vector<std::uint64_t> out;
    for (std::uint64_t p = 0; p < next; p += 1 + p % 3)
      out.push_back(p);
    return out;
  }

  /// Does what the feed asks for, until it rests. \returns what subscribers were sent
  std::vector<feed_part> settle() {
    std::vector<feed_part> out;
    for (auto again = true; again;) {
      again = false;
      for (const auto& parts : role.sent<feed_parts>())
        out.insert(out.end(), parts.list.begin(), parts.list.end());
      for (const auto& t : role.wanted<timer_effect>())
        timers.push_back(t);
      for (const auto& w : role.sent<watch_state>())
        watching = w;
      if (watching && (!watching->beyond || log_index{index} > *watching->beyond)) {
        watching.reset();
        role.on(n1, state_moved{state.view(), log_index{index}, errc::ok, {}});
        again = true;
      } else if (!timers.empty()) {
        const auto t = timers.front();
        timers.pop_front();
        role.pass(t.after);
        role.tick(t.tag.value);
        again = true;
      }
    }
    role.role.verify();
    return out;
  }

  memory_store state;
  std::uint64_t next = 0;
  std::uint64_t index = 0;
  std::deque<timer_effect> timers;
  std::optional<watch_state> watching;
  lone_role<feed> role;
};

/// A feed of a machine that reports a given window, with one row at position 5.
struct windowed_feed {
  struct machine : tally, machine_extensions {
    [[nodiscard]] std::optional<event_window> retained_events(service_id, const store_view&) const override {
      return window;
    }
    event_window window{0, 6};
  };

  explicit windowed_feed(std::size_t row_bytes = 10) {
    store_batch row;
    row.put("me" + ordered_key(5), std::string(row_bytes, 'x'));
    REQUIRE(!state.write(row, log_index{1}));
  }
  template <class M>
  std::vector<feed_part> on(const M& message) {
    role.on(n1, message);
    const auto sent = role.sent<feed_parts>();
    role.role.verify();
    return sent.empty() ? std::vector<feed_part>{} : sent.front().list;
  }
  std::vector<feed_part> show_state(std::uint64_t barrier = 0) {
    return on(state_moved{state.view(), log_index{1}, errc::ok, {}, barrier});
  }

  memory_store state;
  std::shared_ptr<machine> source = std::make_shared<machine>();
  lone_role<feed> role{n1, "toy", std::vector<event_rows>{{0, "e"}}, role_limits{}, false, source};
};

}  // namespace

TEST_CASE("a subscriber is sent everything from where it wants, and then what comes") {
  fed f;
  f.grow_to(20);
  f.role.on(n1, feed_subscribe{token{5}, 7, 1'000'000});
  auto parts = f.settle();
  REQUIRE(!parts.empty());
  std::vector<std::uint64_t> got;
  const auto take = [&](const std::vector<feed_part>& all) {
    for (const auto& p : all)
      for (const auto& row : p.rows)
        got.push_back(row.position());
  };
  take(parts);
  // The one before it may hold it.
  const auto all = f.all();
  CHECK(got == std::vector<std::uint64_t>(std::ranges::upper_bound(all, std::uint64_t{7}) - 1, all.end()));
  // While nobody moves nothing happens.
  CHECK(f.settle().empty());
}

TEST_CASE("a feed without subscribers keeps nothing and asks for nothing") {
  fed f;
  f.grow_to(20);
  f.role.on(n1, feed_subscribe{token{5}, 0, 1'000});
  f.settle();
  f.role.on(n1, feed_credit{token{5}, 0, true});
  CHECK(f.role.effects().empty());
  f.role.role.verify();
  CHECK(f.role.tick(1) == "");
}

TEST_CASE(
    "who subscribes after the last one has gone is served at once, also where nothing is executed any more") {
  fed f;
  f.grow_to(20);
  f.role.on(n1, feed_subscribe{token{5}, 0, 1'000'000});
  f.settle();
  f.role.on(n1, feed_credit{token{5}, 0, true});
  f.role.on(n1, feed_subscribe{token{6}, 0, 1'000'000});
  std::size_t rows = 0;
  for (const auto& p : f.settle())
    rows += p.rows.size();
  CHECK(rows == f.all().size());
}

TEST_CASE("where the node serves nobody, or the machine tells nothing, a stream ends with the reason") {
  fed f;
  f.role.on(n1, feed_subscribe{token{5}, 0, 1'000});
  f.role.on(n1, state_moved{nullptr, log_index{3}, errc::state_differs, payload{"why"}});
  auto ends = f.role.sent<feed_parts>();
  REQUIRE(ends.size() == 1);
  CHECK(ends[0].list.at(0).code == errc::state_differs);
  CHECK(ends[0].list.at(0).why.view() == "why");
  lone_role<feed> silent{n1, "mute", std::vector<event_rows>{}};
  silent.on(n1, feed_subscribe{token{6}, 0, 1'000});
  ends = silent.sent<feed_parts>();
  REQUIRE(ends.size() == 1);
  CHECK(ends[0].list.at(0).code == errc::invalid_command);
  CHECK(ends[0].list.at(0).why.view() ==
        "this cluster's state machine (mute) does not support event streams");
}

TEST_CASE("however slowly it takes them, every subscriber gets each row once and in order") {
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(300, 5); ++seed) {
    CAPTURE(seed);
    prng random{seed};
    role_limits memory;
    memory.set("feed.kept_bytes_max", random.between(1, 2'000));
    memory.set("feed.page_bytes", random.between(1, 500));
    fed f{memory};
    f.grow_to(random.below(100));
    struct reader {
      std::uint64_t from = 0;
      std::vector<std::uint64_t> got;
      std::size_t taken = 0;
      std::size_t credits = 0;
    };
    std::map<token, reader> readers;
    const auto take = [&](const std::vector<feed_part>& parts) {
      for (const auto& p : parts) {
        REQUIRE(p.code == errc::ok);
        auto& r = readers.at(p.id);
        for (const auto& row : p.rows) {
          REQUIRE(row.bytes.view() == fed::text_of(row.position()));
          // One row more than there was room for, at the most.
          REQUIRE(r.taken < r.credits);
          r.taken += row.bytes.size() + 16;
          r.got.push_back(row.position());
        }
      }
    };
    for (int step = 0; step < 60; ++step) {
      switch (random.below(4)) {
      case 0:
        if (readers.size() < 5) {
          const token id{readers.size() + 1};
          const auto credits = random.between(1, 300);
          auto& r = readers[id];
          r.from = random.below(f.next + 5);
          r.credits = credits;
          f.role.on(n1, feed_subscribe{id, r.from, credits});
        }
        break;
      case 1:
        f.grow_to(f.next + random.below(random.chance(10) ? 500 : 10));
        break;
      default:
        if (!readers.empty()) {
          auto one = readers.begin();
          std::advance(one, static_cast<std::ptrdiff_t>(random.below(readers.size())));
          const auto more = random.between(1, 400);
          one->second.credits += more;
          f.role.on(n1, feed_credit{one->first, more, false});
        }
      }
      take(f.settle());
      // Once the replica has more.
      f.role.tick(1);
      take(f.settle());
    }
    for (auto& [id, r] : readers) {
      r.credits += 1'000'000'000;
      f.role.on(n1, feed_credit{id, 1'000'000'000, false});
      take(f.settle());
    }
    f.role.tick(1);
    take(f.settle());
    const auto all = f.all();
    for (const auto& reader : readers) {
      const auto& r = reader.second;
      CAPTURE(reader.first.value);
      CAPTURE(r.from);
      if (all.empty())
        continue;
      // From the last row at or before its start on.
      auto first = std::upper_bound(all.begin(), all.end(), r.from);
      first -= first == all.begin() ? 0 : 1;
      REQUIRE(r.got.size() >= static_cast<std::size_t>(all.end() - first));
      REQUIRE(std::vector<std::uint64_t>(r.got.end() - (all.end() - first), r.got.end()) ==
              std::vector<std::uint64_t>(first, all.end()));
      REQUIRE(std::adjacent_find(r.got.begin(), r.got.end(), std::greater_equal<>{}) == r.got.end());
    }
  }
}

TEST_CASE("after a restore, a stream from the old history ends although no row shows the gap") {
  windowed_feed f;
  f.source->window = {1'000, 1'001, true};
  f.on(feed_subscribe{token{1}, 7, 100});
  CHECK(f.show_state().back().code == errc::compacted);
  f.on(feed_subscribe{token{2}, 1'001, 100});
  CHECK(f.show_state().back().code == errc::ok);
}

TEST_CASE(
    "a stream that resumes beyond the state ends only once a barrier shows that the node is not behind") {
  windowed_feed f;
  f.on(feed_subscribe{.id = token{1}, .from = 8, .credits = 100, .resumed = true});
  f.on(feed_subscribe{.id = token{2}, .from = 9, .credits = 100, .resumed = true});
  f.on(feed_subscribe{.id = token{3}, .from = 9, .credits = 100});
  for (const auto& part : f.show_state())
    CHECK(part.code == errc::ok);
  const auto barrier = f.role.sent<watch_state>().at(0).barrier;
  // This barrier may have been reached before the event that the next subscriber has seen.
  f.on(feed_subscribe{.id = token{4}, .from = 9, .credits = 100, .resumed = true});
  f.source->window.next = 8;
  const auto ends = f.show_state(barrier);
  REQUIRE(ends.size() == 1);
  CHECK(ends[0].id == token{2});
  CHECK(ends[0].code == errc::compacted);
}

TEST_CASE("subscribers share one copy of a large row, and those of one connection take turns") {
  constexpr std::size_t row_bytes = 1'500'000;
  windowed_feed f{row_bytes};
  for (std::uint64_t id = 1; id <= 5; ++id)
    f.on(feed_subscribe{.id = token{id}, .from = 5, .credits = 100, .connection = 7});
  f.on(feed_subscribe{.id = token{6}, .from = 5, .credits = 100, .connection = 8});
  const auto served = [](const std::vector<feed_part>& parts) {
    std::vector<std::uint64_t> ids;
    for (const auto& part : parts)
      if (!part.rows.empty())
        ids.push_back(part.id.value);
    return ids;
  };
  const auto parts = f.show_state();
  REQUIRE(served(parts) == std::vector<std::uint64_t>{1, 2, 6});
  CHECK((parts.front().rows[0].bytes.view().data() == parts.back().rows[0].bytes.view().data()));
  CHECK(served(f.on(feed_credit{token{1}, row_bytes + 16, false})) == std::vector<std::uint64_t>{3});
  CHECK(served(f.on(feed_credit{token{4}, 0, true})).empty());
  CHECK(served(f.on(feed_credit{token{2}, 0, true})) == std::vector<std::uint64_t>{5});
}

}  // namespace quorate::testing::feed_test
