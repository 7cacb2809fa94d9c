// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_streams.hpp"

#include "actors/bytes.hpp"
#include "actors/prng.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>

using namespace quorate;
using namespace std::chrono_literals;

namespace client_streams_test {

namespace {

feed_row row_at(std::uint64_t position) {
  return {ordered_key(position), payload{std::to_string(position)}};
}

/// Three nodes that know the same rows, each up to another one, and serve streams as a feed does.
struct nodes {
  struct subscription {
    token id;
    std::uint64_t next = 0;
    std::int64_t credits = 0;
    bool told = false;
    bool only_new = false;
  };

  void take(const client_streams::order& o) {
    using kind = client_streams::order::kind;
    auto& list = open.at(o.node);
    const auto known = std::ranges::find(list, o.id, &subscription::id);
    if (o.what == kind::begin)
      list.push_back({o.id, o.wanted.from, static_cast<std::int64_t>(o.credits), false, o.wanted.only_new});
    else if (known != list.end() && o.what == kind::more)
      known->credits += static_cast<std::int64_t>(o.credits);
    else if (known != list.end())
      list.erase(known);
  }

  /// What a node has for its streams now.
  std::vector<feed_part> serve(std::size_t node) {
    std::vector<feed_part> out;
    for (auto& s : open.at(node)) {
      feed_part part{s.id, {}, errc::ok, {}};
      if (std::exchange(s.only_new, false)) {
        part.begins_before = at[node] > 0;
        s.next = at[node] > 0 ? at[node] - 1 : 0;
      }
      for (; s.next < at[node] && s.credits > 0; ++s.next) {
        part.rows.push_back(row_at(s.next));
        s.credits -= static_cast<std::int64_t>(part.rows.back().bytes.size()) + 16;
      }
      if (!part.rows.empty() || !std::exchange(s.told, true))
        out.push_back(std::move(part));
    }
    return out;
  }

  std::array<std::vector<subscription>, 3> open;
  std::array<std::uint64_t, 3> at{};  ///< rows that each has
};

}  // namespace

TEST_CASE("a stream has every row once, in order, whichever nodes are lost, refuse or lag") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    client_streams streams{3, 50ms};
    nodes cluster;
    std::array<bool, 3> up{};
    std::map<token, std::uint64_t> next;  // the row that each owner needs
    const auto begin = random.below(5);
    streams.begin(token{1}, {0, begin, false}, 0ns);
    next[token{1}] = begin;
    streams.begin(token{2}, {0, 0, true}, 0ns);
    std::optional<std::uint64_t> newest;  // the first row that it was told
    time_point now{};
    const auto carry_out = [&] {
      auto todo = streams.take();
      for (const auto& o : todo.orders)
        if (up.at(o.node))
          cluster.take(o);
      for (const auto& part : todo.parts) {
        REQUIRE(part.code == errc::ok);
        for (const auto& row : part.rows) {
          if (part.id == token{2} && !newest)
            newest = next[part.id] = row.position();
          REQUIRE(row.position() == next[part.id]);
          ++next[part.id];
        }
      }
    };
    const auto step = [&](bool healthy) {
      now += 10ms;
      const auto node = static_cast<std::size_t>(random.below(3));
      if (healthy || random.chance(60))
        cluster.at[node] = std::min(cluster.at[node] + random.below(4), std::ranges::max(cluster.at) + 1);
      if (!up[node] && (healthy || random.chance(30))) {
        up[node] = true;
        streams.connected(node, now);
      } else if (!healthy && up[node] && random.chance(10)) {
        up[node] = false;
        cluster.open[node].clear();
        streams.lost(node, now);
      } else if (!healthy && up[node] && random.chance(5) && !cluster.open[node].empty()) {
        const auto id = cluster.open[node].back().id;
        cluster.open[node].pop_back();
        streams.on(node, {id, {}, errc::state_differs, {}}, now);
      }
      streams.tick(now);
      carry_out();
      for (std::size_t n = 0; n < 3; ++n)
        for (auto& part : cluster.serve(n))
          if (up[n])
            streams.on(n, std::move(part), now);
      carry_out();
    };
    for (int i = 0; i < 300; ++i)
      step(false);
    const auto most = std::ranges::max(cluster.at);
    for (int i = 0; i < 300; ++i)
      step(true);
    CHECK(next[token{1}] >= most);
    CHECK(next[token{2}] >= most);
  }
}

TEST_CASE("what the service itself says ends a stream, and a stopped one gets nothing more") {
  client_streams streams{1, 50ms};
  streams.connected(0, 0ns);
  streams.begin(token{7}, {1, 5, false}, 0ns);
  const auto id = streams.take().orders.at(0).id;
  streams.on(0, {id, {}, errc::invalid_command, payload{"no such log"}}, 0ns);
  const auto end = streams.take();
  REQUIRE(end.parts.size() == 1);
  CHECK(end.parts[0].id == token{7});
  CHECK(end.parts[0].code == errc::invalid_command);

  streams.begin(token{8}, {1, 5, false}, 0ns);
  const auto second = streams.take().orders.at(0).id;
  streams.stop(token{8});
  const auto todo = streams.take();
  REQUIRE(todo.orders.size() == 1);
  CHECK(todo.orders[0].what == client_streams::order::kind::stop);
  streams.on(0, {second, {row_at(5)}, errc::ok, {}}, 0ns);
  CHECK(streams.take().parts.empty());
}

TEST_CASE(
    "a stream that has had a row says so to the next node, and one that waits for the future does not") {
  client_streams streams{2, 50ms};
  streams.connected(0, 0ns);
  streams.connected(1, 0ns);
  streams.begin(token{7}, {1, 5, false}, 0ns);
  CHECK(!streams.take().orders.at(0).wanted.resumed);
  streams.lost(0, 0ns);
  const auto second = streams.take().orders.at(0);
  CHECK(!second.wanted.resumed);
  streams.on(1, {second.id, {row_at(5)}, errc::ok, {}}, 0ns);
  streams.connected(0, 0ns);
  streams.lost(1, 0ns);
  CHECK(streams.take().orders.back().wanted.resumed);
}

TEST_CASE("a stream tries every node in turn, whether the others refuse or stay silent") {
  client_streams streams{3, 50ms};
  for (std::size_t node = 0; node < 3; ++node)
    streams.connected(node, 0ns);
  streams.begin(token{1}, {1, 5, false}, 0ns);
  streams.on(0, {streams.take().orders.at(0).id, {}, errc::moved, {}}, 0ns);
  streams.tick(50ms);
  CHECK(streams.take().orders.at(0).node == 1);
  streams.tick(3s);
  const auto orders = streams.take().orders;
  REQUIRE(orders.size() == 2);
  CHECK(orders[0].what == client_streams::order::kind::stop);
  CHECK(orders[1].node == 2);
  // An idle stream stays with a node that has responded.
  streams.on(2, {orders[1].id, {}, errc::ok, {}}, 3s);
  streams.tick(1h);
  const auto later = streams.take();
  CHECK(later.orders.empty());
  CHECK(later.stalls.empty());
}

TEST_CASE("a stream that stays forbidden ends, and one that stays unserved is reported once") {
  for (const auto code : {errc::forbidden, errc::no_quorum}) {
    client_streams streams{1, 50ms};
    streams.connected(0, 0ns);
    streams.begin(token{1}, {1, 5, false}, 0ns);
    std::vector<errc> ends;
    std::vector<std::string> stalls;
    for (time_point now{}; now < 20s; now += 10ms) {
      streams.tick(now);
      const auto todo = streams.take();
      for (const auto& order : todo.orders)
        streams.on(0, {order.id, {}, code, payload{"the reason"}}, now);
      for (const auto& part : todo.parts) {
        CHECK(now > 1s);
        ends.push_back(part.code);
      }
      stalls.insert(stalls.end(), todo.stalls.begin(), todo.stalls.end());
    }
    CHECK(ends == std::vector<errc>(code == errc::forbidden ? 1 : 0, code));
    CHECK(stalls == std::vector<std::string>(code == errc::forbidden ? 0 : 1, "the reason"));
  }
}

}  // namespace client_streams_test
