// SPDX-License-Identifier: BSD-3-Clause
// A router's requests and streams while a keyspace splits. Group 1 splits into 2 and 3, and those into 4 to 7.
#include "runtime/routing/routing_codec.hpp"
#include "runtime/shards/shard_count.hpp"
#include "tests/runtime/routing/routing_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::routing::router_split_test {

namespace {

using scope = shard_selector::scope;

/// The first group of a keyspace with `shards` shards has that ID. All earlier groups are parents.
keyspace_routes routes_with(std::uint32_t shards, std::uint32_t sealed_below = 0) {
  keyspace_routes routes{"k", "keys", 0, shards * 10 + sealed_below};
  routes.id = 5;
  routes.split_from = shards / 2;
  for (std::uint32_t count = 1; count <= shards; count *= 2)
    for (std::uint32_t shard = 0; shard < count; ++shard) {
      const shard_route route{group_id{count + shard}, 1, {n1}, 1};
      if (count == shards)
        routes.shards.push_back(route);
      else
        routes.parents.push_back({route, shard, count, count + shard < sealed_below});
    }
  return routes;
}

/// A key of the last shard, among up to four.
std::string last_key() {
  std::string key = "a";
  while (shard_of(key, 4) != 3)
    key += 'a';
  return key;
}

/// A client's router, with the test in the place of the one node.
struct splitting_router {
  explicit splitting_router(const keyspace_routes& routes) : core{client_setup()} { core.update(routes); }

  static shard_router_setup client_setup() {
    shard_router_setup setup;
    setup.next_nonce = [nonce = std::uint64_t{0}]() mutable { return ++nonce; };
    setup.at_most_once = true;
    return setup;
  }
  void submit(std::uint64_t id, request_kind kind = request_kind::write, const shard_selector& to = {"k"}) {
    auto request = request_for(id, last_key(), kind);
    request.shards = to;
    request.idempotency = std::to_string(id);
    core.submit(std::move(request), now);
  }
  void reply(group_replies replies) {
    replies.status = replies.status.value_or(shard_status{});
    core.on(n1, {0, {std::move(replies)}}, now);
  }
  void answer_write(std::uint64_t id, errc code) {
    const auto& [group, command] = writes.at(std::to_string(id));
    reply({.group = group, .outcomes = {{command, code, {}}}});
  }
  void answer_read(std::uint32_t group, errc code = errc::ok) {
    reply({.group = group_id{group}, .answers = {{reads.at(group), code, payload{std::to_string(group)}}}});
  }
  void send_part(std::uint32_t group, std::uint64_t number, feed_part part) {
    part.id = begun.at(group).id;
    reply({.group = group_id{group}, .parts = {{1, number, std::move(part)}}});
  }
  void send_rows(std::uint32_t group, const std::vector<std::uint64_t>& positions) {
    feed_part part;
    for (const auto position : positions)
      part.rows.push_back({ordered_key(position), payload{"data"}});
    send_part(group, 0, std::move(part));
  }

  /// Grants sessions, and describes all else that the router does, as in "g2 write 1, 2 ok".
  std::string turn() {
    std::string all;
    const auto note = [&](const std::string& what) { all += (all.empty() ? "" : ", ") + what; };
    for (auto again = true; std::exchange(again, false);) {
      const auto todo = core.take(now);
      core.verify();
      for (const auto& [node, message] : todo.calls)
        for (const auto& calls : message.list) {
          again = grant_sessions(calls) || again;
          for (const auto& what : record(calls))
            note("g" + std::to_string(calls.group.value) + " " + what);
        }
      for (const auto& one : todo.replies) {
        note(std::to_string(one.id.value) + " " + std::string{to_string(one.code)});
        body = one.body;
      }
      for (const auto& part : todo.parts) {
        for (const auto& row : part.rows)
          note("row " + std::to_string(row.position()));
        if (part.code != errc::ok)
          note("end " + std::string{to_string(part.code)});
        body = part.why;
      }
      if (!todo.lookups.empty())
        note("lookup");
    }
    return all;
  }

  shard_router core;
  time_point now{};
  payload body;  ///< of the last reply or part
  std::map<std::string, std::pair<group_id, command_id>> writes;
  std::map<std::uint32_t, token> reads;
  std::map<std::uint32_t, stream_call> begun;

private:
  bool grant_sessions(const group_calls& calls) {
    const auto opening = std::ranges::find(calls.commands, command_kind::open_session,
                                           [](const command_call& call) { return call.what.kind; });
    if (opening != calls.commands.end())
      reply({.group = calls.group, .outcomes = {{opening->what.id, errc::ok, number_bytes(8)}}});
    return opening != calls.commands.end();
  }
  std::vector<std::string> record(const group_calls& calls) {
    std::vector<std::string> all;
    for (const auto& call : calls.commands)
      if (call.what.kind != command_kind::open_session) {
        writes[call.what.idempotency] = {calls.group, call.what.id};
        all.push_back("write " + call.what.idempotency);
      }
    for (const auto& query : calls.queries) {
      reads[calls.group.value] = query.id;
      all.emplace_back("read");
    }
    for (const auto& call : calls.streams)
      if (call.what == stream_call::step::begin) {
        begun[calls.group.value] = call;
        all.push_back("from " + std::to_string(call.from));
      }
    return all;
  }
};

feed_subscribe stream_of_key() {
  auto request = stream_from(1, 3);
  request.shards = {"k", scope::key, 0, "", 1};
  request.key = last_key();
  return request;
}

}  // namespace

TEST_CASE("a request by key goes to the parent until that turns one away, and then needs no lookup") {
  for (const auto kind : {request_kind::read, request_kind::read_local}) {
    splitting_router r{routes_with(2)};
    r.submit(1, kind);
    REQUIRE(r.turn() == "g1 read");
    r.answer_read(1, errc::no_such_keyspace);
    CHECK(r.turn() == "g3 read");
    // Routes that do not show the seal yet change nothing.
    r.core.update(routes_with(2));
    r.submit(2);
    CHECK(r.turn() == "g3 write 2");
  }
}

TEST_CASE("writes in doubt are settled at the sealed parent, and the rest reach the child in order") {
  splitting_router r{routes_with(1)};
  for (std::uint64_t id = 1; id <= 3; ++id)
    r.submit(id);
  REQUIRE(r.turn() == "g1 write 1, g1 write 2, g1 write 3");
  r.core.update(routes_with(2, 2));
  r.submit(4);
  r.answer_write(3, errc::no_such_keyspace);
  r.answer_write(2, errc::no_such_keyspace);
  CHECK(r.turn() == "");
  // The response to the first one is lost.
  r.answer_write(1, errc::unknown_outcome);
  CHECK(r.turn() == "g1 write 1");
  r.answer_write(1, errc::ok);
  CHECK(r.turn() == "1 ok, g3 write 2, g3 write 3, g3 write 4");
}

TEST_CASE(
    "a router that is one or two doublings behind looks the keyspace up, and keeps its writes in order") {
  for (const auto shards : {2U, 4U}) {
    splitting_router r{routes_with(1)};
    r.submit(1);
    REQUIRE(r.turn() == "g1 write 1");
    r.answer_write(1, errc::no_such_keyspace);
    CHECK(r.turn() == "lookup");
    r.core.update(routes_with(shards, shards));
    r.submit(2);
    CHECK(r.turn() == (shards == 2 ? "g3 write 1, g3 write 2" : "g7 write 1, g7 write 2"));
  }
}

TEST_CASE("a client that slept through a split learns that the erased parent has not executed its write") {
  splitting_router r{routes_with(1)};
  r.submit(1);
  REQUIRE(r.turn() == "g1 write 1");
  auto finished = routes_with(2);
  finished.parents.clear();
  r.core.update(finished);
  CHECK(r.turn() == "");
  r.reply({.group = group_id{1},
           .status = shard_status{false},
           .refusals = {{r.writes.at("1").second, errc::moved, {}}}});
  CHECK(r.turn() == "g3 write 1");
}

TEST_CASE("a child that has not started is asked again every few milliseconds") {
  splitting_router r{routes_with(2, 2)};
  r.submit(1, request_kind::read);
  REQUIRE(r.turn() == "g3 read");
  r.reply(
      {.group = group_id{3}, .status = shard_status{false}, .answers = {{r.reads.at(3), errc::moved, {}}}});
  REQUIRE(r.turn() == "");
  for (auto probes = 0; probes < 40; ++probes) {
    r.now += 5ms;
    REQUIRE(r.core.take(r.now).calls.size() == 1);
    r.reply({.group = group_id{3}, .status = shard_status{false}});
  }
  r.reply({.group = group_id{3}});
  CHECK(r.turn() == "g3 read");
}

TEST_CASE("a merged read asks each group once, and any other read of every shard asks the children") {
  splitting_router r{routes_with(4, 3)};
  shard_selector every{"k", scope::every};
  r.submit(1, request_kind::read, every);
  CHECK(r.turn() == "g4 read, g5 read, g6 read, g7 read");
  every.merged = true;
  r.submit(2, request_kind::read, every);
  REQUIRE(r.turn() == "g4 read, g5 read, g3 read");
  r.answer_read(5);
  r.answer_read(4);
  SUBCASE("the parent responds") {
    r.answer_read(3);
    CHECK(r.turn() == "2 ok");
    CHECK(split_responses(r.body.view()) == std::vector<std::string_view>{"4", "5", "3"});
  }
  SUBCASE("it is sealed meanwhile") {
    r.answer_read(3, errc::no_such_keyspace);
    CHECK(r.turn() == "g4 read, g5 read, g6 read, g7 read");
  }
}

TEST_CASE("a shard of the new count is the child, and only a node can name a parent") {
  splitting_router r{routes_with(2)};
  r.submit(1, request_kind::read, {"k", scope::shard, 1, "", 2});
  CHECK(r.turn() == "g3 read");
  r.submit(2, request_kind::read, {"k", scope::shard, 0, "", 1});
  CHECK(r.turn() == "lookup");
  r.core.looked_up("k", shard_router::lookup::done, r.now);
  CHECK(r.turn() == "2 precondition_failed");

  r.core.update(routes_with(2, 2));
  auto own = request_for(3, "");
  own.idempotency = "3";
  own.from_node = true;
  own.shards = {"k", scope::shard, 0, "", 1};
  r.core.submit(own, r.now);
  REQUIRE(r.turn() == "g1 write 3");
  r.answer_write(3, errc::no_such_keyspace);
  CHECK(r.turn() == "3 precondition_failed");
  CHECK(shard_count_in(errc::precondition_failed, r.body) == 2);
}

TEST_CASE("a stream of a key continues in the child behind its last row, with its credits") {
  splitting_router r{routes_with(1)};
  r.core.subscribe(stream_of_key(), r.now);
  REQUIRE(r.turn() == "g1 from 3");
  r.send_rows(1, {3, 4});
  REQUIRE(r.turn() == "row 3, row 4");
  const feed_part sealed{{}, {}, errc::moved, shard_split_error()};
  SUBCASE("the parent reports the seal") {
    r.core.update(routes_with(2));
    CHECK(r.turn() == "");
    r.send_part(1, 1, sealed);
    r.core.credit({token{1}, 20});
  }
  SUBCASE("the routes show it") {
    r.core.update(routes_with(2, 2));
    r.core.credit({token{1}, 20});
  }
  SUBCASE("the router is cut off from before the seal until the parent is erased") {
    r.core.update(routes_with(2));
    CHECK(r.turn() == "");
    auto finished = routes_with(2, 2);
    finished.parents.clear();
    r.core.update(finished);
    r.core.credit({token{1}, 20});
  }
  SUBCASE("the router has not heard of the split") {
    r.send_part(1, 1, sealed);
    CHECK(r.turn() == "lookup");
    r.core.credit({token{1}, 20});
    r.core.update(routes_with(2));
    r.core.looked_up("k", shard_router::lookup::done, r.now);
  }
  REQUIRE(r.turn() == "g3 from 4");
  CHECK(r.begun.at(3).credits == 980);
  r.send_rows(3, {4, 5});
  CHECK(r.turn() == "row 5");
}

TEST_CASE("a stream that began before the nodes sent keyspace IDs continues in the child") {
  auto without_id = routes_with(1);
  without_id.id = 0;
  splitting_router r{without_id};
  r.core.subscribe(stream_of_key(), r.now);
  REQUIRE(r.turn() == "g1 from 3");
  r.send_rows(1, {3, 4});
  REQUIRE(r.turn() == "row 3, row 4");
  r.core.update(routes_with(1));
  r.core.update(routes_with(2, 2));
  CHECK(r.turn() == "g3 from 4");
}

TEST_CASE("a stream of a whole shard ends with the new count") {
  splitting_router r{routes_with(1)};
  r.core.subscribe(stream_from(1, 3), r.now);
  REQUIRE(r.turn() == "g1 from 3");
  r.core.update(routes_with(2));
  CHECK(r.turn() == "end precondition_failed");
  CHECK(shard_count_in(errc::precondition_failed, r.body) == 2);
}

TEST_CASE("a drop ends the streams at a parent") {
  splitting_router r{routes_with(2)};
  r.core.subscribe(stream_of_key(), r.now);
  REQUIRE(r.turn() == "g1 from 3");
  r.send_rows(1, {3});
  r.core.remove("k");
  CHECK(r.turn() == "row 3, end no_such_keyspace");
}

TEST_CASE("a client receives the parents, unless their count is impossible") {
  routes_reply sent;
  sent.routes = routes_with(4, 2);
  routes_reply received;
  REQUIRE(decode_routing(payload{encode_routing(sent)}, received));
  CHECK(received.routes == sent.routes);
  sent.routes.parents.front().shards = 0;
  received = {};
  REQUIRE(decode_routing(payload{encode_routing(sent)}, received));
  CHECK(received.routes.parents.empty());
}

}  // namespace quorate::testing::routing::router_split_test
