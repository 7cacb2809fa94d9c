// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/feed.hpp"

#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "tests/harness/core/lone_role.hpp"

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
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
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

}  // namespace quorate::testing::feed_test
