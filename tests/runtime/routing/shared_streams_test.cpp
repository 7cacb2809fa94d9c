// SPDX-License-Identifier: BSD-3-Clause
// Streams of single keys that share a subscription, against a model of the feed.
#include "runtime/routing/shared_streams.hpp"

#include "actors/prng.hpp"
#include "runtime/shards/shard_count.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::shared_streams_test {

namespace {

/// A row is its position, '+' if it continues or else '.', and its key. Positions count from 1.
std::optional<row_outline> outline_of_toy(std::string_view row) {
  const auto position = byte_reader{row}.big<std::uint64_t>();
  return row_outline{{std::string{row.substr(9)}}, {position - 1, 0}, {position, 0}, row[8] == '+'};
}

struct world {
  struct subscription {
    std::uint64_t next = 0;
    std::int64_t credits = 0;
    bool is_shared = false;
    std::string user;
  };
  struct owner {
    std::string key;
    std::uint64_t from = 0;
    std::uint64_t last = 0;
    std::size_t unacknowledged = 0;
    std::size_t parts = 0;
    std::vector<std::uint64_t> got = {};
    errc end = errc::ok;
  };

  explicit world(bool is_node)
      : streams{{[this] { return token{++ids}; }, 0,
                 is_node ? std::function<bool(const feed_subscribe&)>{[this](const feed_subscribe& request) {
                   return !revoked.contains(request.who.name);
                 }}
                         : nullptr}} {}

  void publish(const std::string& key, bool continues = false) {
    const auto position = ordered_key(rows.size() + 1);
    rows.push_back({position, payload{position + (continues ? '+' : '.') + key}});
  }

  /// The stream's user has the name of its key.
  owner& open(const std::string& key, std::uint64_t from, std::size_t credits = 1'000) {
    const token id{++ids};
    streams.open(
        {.id = id, .from = from, .credits = credits, .who = {key}, .only_key = {key, outline_of_toy}});
    auto& opened = owners[id] = {key, from, from - 1};
    carry_out();
    return opened;
  }

  void receive(owner& to, const feed_part& part) {
    ++to.parts;
    for (const auto& row : part.rows) {
      to.unacknowledged += row.bytes.size();
      if (to.end != errc::ok || row.position() < to.from)
        continue;
      REQUIRE(row.position() > to.last);
      if (row.position() != to.last + 1 && !row.follows_skipped)
        to.end = errc::compacted;
      else if (needs(to, row.position()))
        to.got.push_back(row.position());
      if (to.end == errc::ok)
        to.last = row.position();
    }
    if (to.end == errc::ok)
      to.end = part.code;
  }

  [[nodiscard]] bool needs(const owner& one, std::uint64_t position) const {
    for (; position >= one.from; --position) {
      if (rows[position - 1].bytes.view().substr(9) == one.key)
        return true;
      if (position == 1 || rows[position - 2].bytes.view()[8] != '+')
        break;
    }
    return false;
  }

  void carry_out() {
    auto todo = streams.take_effects();
    for (const auto& order : todo.orders) {
      if (const auto* request = std::get_if<feed_subscribe>(&order)) {
        const auto from = request->only_new ? rows.size() + 1 : request->from;
        subscriptions[request->id] = {std::max<std::uint64_t>(from, 2) - 1,
                                      static_cast<std::int64_t>(request->credits), request->credits > 1'000,
                                      request->who.name};
      } else if (const auto& credit = std::get<feed_credit>(order); credit.stop) {
        subscriptions.erase(credit.id);
      } else {
        subscriptions.at(credit.id).credits += static_cast<std::int64_t>(credit.bytes);
      }
    }
    for (const auto& part : todo.parts)
      receive(owners.at(part.id), part);
  }

  /// Sends a subscription its next part. Returns whether there was one.
  bool serve(token id, std::size_t rows_max = SIZE_MAX, errc code = errc::ok) {
    if (!subscriptions.contains(id))
      return false;
    auto& to = subscriptions.at(id);
    feed_part part{id, {}, !to.is_shared && revoked.contains(to.user) ? errc::forbidden : code, {}};
    to.next = std::max(to.next, first);
    for (; part.code == errc::ok && to.next <= rows.size() && to.credits > 0 && part.rows.size() < rows_max;
         ++to.next) {
      part.rows.push_back(rows[to.next - 1]);
      to.credits -= static_cast<std::int64_t>(part.rows.back().bytes.size());
    }
    if (part.rows.empty() && part.code == errc::ok)
      return false;
    REQUIRE(streams.take(part));
    carry_out();
    return true;
  }

  void acknowledge(token id) {
    streams.credit({id, std::exchange(owners.at(id).unacknowledged, 0)});
    carry_out();
  }

  void tick() {
    streams.tick(now += shared_streams::tick_interval);
    carry_out();
  }

  void settle() {
    for (auto again = true; std::exchange(again, false);) {
      for (const auto& [id, one] : owners)
        if (one.unacknowledged > 0)
          acknowledge(id);
      for (const auto& [id, one] : std::map{subscriptions})
        again = serve(id) || again;
    }
  }

  /// Opens so many streams of the keys "0", "1" and so on, and lets them catch up.
  void park(int count) {
    publish("busy");
    for (auto i = 0; i < count; ++i)
      open(std::to_string(i), rows.size() + 1);
    settle();
    tick();
    settle();
  }

  std::uint64_t ids = 0;
  time_point now{};
  std::vector<feed_row> rows;
  std::uint64_t first = 1;  ///< earlier rows are erased
  std::set<std::string> revoked;
  std::map<token, subscription> subscriptions;
  std::map<token, owner> owners;
  shared_streams streams;
};

template <class Map>
token any_key_of(const Map& map, prng& random) {
  return map.empty() ? token{}
                     : std::next(map.begin(), static_cast<std::ptrdiff_t>(random.below(map.size())))->first;
}

void take_random_step(world& w, prng& random, bool is_node, bool erases) {
  const auto key = std::to_string(random.below(8));
  const auto choice = random.below(100);
  const auto subscription = any_key_of(w.subscriptions, random);
  if (choice < 20) {
    w.publish(key, random.below(5) == 0);
  } else if (choice < 23) {
    w.open(key, w.rows.size() + 2 - std::min<std::uint64_t>(random.below(6), w.rows.size() + 1),
           1 + random.below(60));
  } else if (choice < 24 && erases) {
    w.first = std::max<std::uint64_t>(w.rows.size(), 1);
  } else if (choice < 25 && w.subscriptions.contains(subscription) &&
             w.subscriptions.at(subscription).is_shared) {
    w.serve(subscription, 0, is_node ? errc::forbidden : errc::ok);
  } else if (choice < 30) {
    w.tick();
  } else if (choice < 60 && !w.owners.empty()) {
    w.acknowledge(any_key_of(w.owners, random));
  } else {
    w.serve(subscription, 1 + random.below(4));
  }
}

}  // namespace

TEST_CASE("shared streams: each owner gets all rows of its key, or sees a gap") {
  for (std::uint64_t seed = 0; seed < 80; ++seed) {
    CAPTURE(seed);
    const auto is_node = seed % 2 == 0;
    const auto erases = seed % 4 >= 2;
    prng random{seed};
    world w{is_node};
    for (auto step = 0; step < 1'000; ++step)
      take_random_step(w, random, is_node, erases);
    w.settle();
    for (const auto& [id, one] : w.owners) {
      REQUIRE((one.end == errc::ok || (erases && one.end == errc::compacted && one.last + 1 < w.first)));
      std::vector<std::uint64_t> expected;
      for (auto position = one.from; position <= (one.end == errc::ok ? w.rows.size() : one.last); ++position)
        if (w.needs(one, position))
          expected.push_back(position);
      REQUIRE(one.got == expected);
    }
  }
}

TEST_CASE("shared streams: rows of other keys reach no quiet stream, and erasing them is no gap") {
  for (const auto is_node : {true, false}) {
    world w{is_node};
    w.park(200);
    REQUIRE(w.subscriptions.size() == 1);
    for (auto& [id, one] : w.owners)
      one.parts = 0;
    for (auto i = 0; i < 50; ++i) {
      w.publish("busy");
      w.settle();
      w.first = w.rows.size();
    }
    w.publish("7");
    w.settle();
    for (const auto& [id, one] : w.owners)
      CHECK((one.end == errc::ok && one.parts == (one.key == "7" ? 1U : 0U) && one.got.size() == one.parts));
    // They learn a position from which they could resume, a few at a time.
    const auto is_current = [&](const auto& one) { return one.second.last == w.rows.size(); };
    w.tick();
    CHECK(!std::ranges::all_of(w.owners, is_current));
    for (auto i = 0; i < 4; ++i)
      w.tick();
    CHECK(std::ranges::all_of(w.owners, is_current));
    for (const auto& [id, one] : w.owners)
      w.streams.credit({id, 0, true});
    w.carry_out();
    CHECK(w.subscriptions.empty());
  }
}

TEST_CASE("shared streams: a user who has lost the permission gets no further row, and the others go on") {
  world w{true};
  w.park(5);
  w.revoked = {"0", "1"};
  for (const auto* key : {"0", "2"})
    w.publish(key);
  w.settle();
  w.streams.check_permissions();
  w.carry_out();
  w.settle();
  for (const auto& [id, one] : w.owners) {
    CHECK(one.end == (w.revoked.contains(one.key) ? errc::forbidden : errc::ok));
    CHECK(one.got.size() == (one.key == "2" ? 1U : 0U));
  }
}

TEST_CASE("shared streams: a client's stream relies only on a subscription that is younger than itself") {
  world w{false};
  w.park(4);
  const auto shared = w.subscriptions.begin()->first;
  w.open("just granted", w.rows.size() + 1);
  w.settle();
  CHECK(w.subscriptions.size() == 2);
  w.tick();
  REQUIRE(w.subscriptions.size() == 1);
  CHECK(!w.subscriptions.contains(shared));
  w.serve(w.subscriptions.begin()->first, 0, errc::invalid_command);
  for (const auto& [id, one] : w.owners)
    CHECK(one.end == errc::invalid_command);
}

TEST_CASE("parked streams go on by their keys after a split, and share a subscription in each child") {
  world w{true};
  w.publish("busy");
  for (auto i = 0; i < 32; ++i) {
    const token id{++w.ids};
    const auto key = std::to_string(i);
    w.streams.open({.id = id,
                    .from = 2,
                    .credits = 1'000,
                    .shards = {"k", shard_selector::scope::key, 0, "", 1},
                    .key = key,
                    .only_key = {key, outline_of_toy}});
    w.owners[id] = {key, 2, 1};
    w.carry_out();
  }
  w.publish("3");
  w.settle();
  REQUIRE(w.subscriptions.size() == 1);

  feed_part last{w.subscriptions.begin()->first, {}, errc::precondition_failed, other_shard_count("k", 1, 2)};
  REQUIRE(w.streams.take(last));
  w.publish("3");
  w.carry_out();
  w.settle();
  w.publish("4");
  w.settle();
  CHECK(w.subscriptions.size() == 2);
  using positions = std::vector<std::uint64_t>;
  for (const auto& [id, one] : w.owners) {
    CHECK(one.end == errc::ok);
    CHECK(one.got == (one.key == "3" ? positions{2, 3} : one.key == "4" ? positions{4} : positions{}));
  }
}

}  // namespace quorate::testing::shared_streams_test
