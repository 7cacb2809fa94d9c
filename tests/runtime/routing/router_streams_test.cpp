// SPDX-License-Identifier: BSD-3-Clause
#include "tests/runtime/routing/routing_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::routing::router_streams_test {

namespace {

constexpr group_id g1{1};

struct watching_router : router_fixture {
  explicit watching_router(const feed_subscribe& request = stream_from(1, 3)) {
    on(n4, keyspace_subscribe{request});
    REQUIRE(subscribed() == "n1");
  }
  /// Where a subscription has begun since the last time.
  std::string subscribed() {
    std::string nodes;
    for (const auto& [node, group] : calls())
      for (const auto& call : group.streams)
        if (call.what == stream_call::step::begin) {
          nodes += text(at = node);
          begin = call;
        }
    return nodes;
  }
  /// Each row costs 20 bytes of credit.
  void send(std::uint64_t number, const std::vector<std::uint64_t>& positions, feed_part part = {},
            std::uint64_t subscription = 1) {
    part.id = begin.id;
    for (const auto position : positions)
      part.rows.push_back({ordered_key(position), payload{"four"}});
    reply(at, {.group = g1, .parts = {{subscription, number, std::move(part)}}});
  }
  void move_away() {
    send(0, {}, {{}, {}, errc::moved, {}}, 0);
    pass(5ms);
    REQUIRE(subscribed() == "n2");
  }
  /// The positions that the gateway got since the last time, with a "|" or the error after each part.
  std::string delivered() {
    std::string all;
    for (const auto& part : take_list<feed_parts>()) {
      for (const auto& row : part.rows)
        all += std::to_string(row.position());
      all += part.code == errc::ok ? "|" : to_string(part.code);
    }
    return all;
  }

  node_id at;
  stream_call begin;
};

}  // namespace

TEST_CASE("a stream's parts are delivered in order and once") {
  watching_router r;
  r.send(0, {});
  r.send(2, {5});
  CHECK(r.delivered() == "|");
  r.send(1, {9}, {}, 2);  // of a second subscription, from a repeated call
  r.send(1, {3, 4});
  r.send(1, {3, 4});
  r.send(3, {});
  CHECK(r.delivered() == "34|5|");
}

TEST_CASE("a stream continues behind its last row at another member, with the credits that are left") {
  watching_router r;
  r.send(0, {3, 4});
  r.on(n4, keyspace_credit{{token{1}, 20}});
  r.called();
  CHECK(r.last.streams.at(0).credits == 1'020);
  SUBCASE("the member has left") {
    r.send(1, {}, {{}, {}, errc::moved, {}});
    r.pass(5ms);
  }
  SUBCASE("its node is lost") {
    r.view.health[n1] = {false};
    r.show();
    r.pass(5ms);
  }
  SUBCASE("a part is lost") {
    r.send(2, {6});
    r.pass(1'900ms);
  }
  REQUIRE(r.subscribed() == "n2");
  CHECK(r.begin.from == 4);
  CHECK(r.begin.credits == 980);
  r.send(0, {4, 5, 6});
  CHECK(r.delivered() == "34|56|");
  r.called();
  CHECK(r.last.streams.at(0).credits == 1'000);  // the repeated row is returned
}

TEST_CASE("a stream of new rows keeps its start across a move") {
  auto request = stream_from(1, 0);
  request.only_new = true;
  watching_router r{request};
  CHECK(r.begin.only_new);
  r.send(0, {6}, {{}, {}, errc::ok, {}, true, event_window{2, 7}});
  const auto first = r.take_list<feed_parts>().at(0);
  CHECK(first.begins_before);
  CHECK(first.window.value_or(event_window{}).next == 7);
  r.move_away();
  CHECK(!r.begin.only_new);
  CHECK(r.begin.from == 7);
  r.send(0, {6}, {{}, {}, errc::ok, {}, false, event_window{2, 7}});
  CHECK(r.delivered() == "");
  r.send(1, {}, {{}, {}, errc::ok, {}, false, event_window{5, 7}});
  CHECK(r.delivered() == "|");  // a compaction
}

TEST_CASE("a resumed stream is checked against the history until it has reached its start") {
  auto request = stream_from(1, 9);
  request.resumed = true;
  watching_router r{request};
  r.send(0, {4});
  r.move_away();
  CHECK(r.begin.resumed);
  CHECK(r.begin.from == 9);
  r.send(0, {}, {{}, {}, errc::compacted, {}});
  CHECK(r.delivered() == "4|compacted");
}

TEST_CASE("a stream ends") {
  watching_router r;
  r.send(0, {});
  r.delivered();
  SUBCASE("when it is stopped") {
    r.on(n4, keyspace_credit{{token{1}, 0, true}});
    CHECK(text(r.take<shard_calls>().at(0).message) == "shard_calls{g1 stop 1}");
    r.send(1, {3});
    CHECK(r.delivered() == "");
  }
  SUBCASE("when its shard is restored") {
    r.view = view_with({keyspace_on({n1}, 1, 9)}, 2);
    r.show();
    CHECK(r.delivered() == "compacted");
  }
  SUBCASE("when its keyspace is dropped") {
    r.view = view_with({}, 2);
    r.show();
    CHECK(r.delivered() == "no_such_keyspace");
  }
  SUBCASE("when no member serves it for 5 s") {
    r.pass(5s);
    CHECK(r.delivered() == "");
    r.pass(4s);
    CHECK(r.delivered() == "no_quorum");
  }
  r.pass(2s);
  CHECK(!r.has_timers());
}

}  // namespace quorate::testing::routing::router_streams_test
