// SPDX-License-Identifier: BSD-3-Clause
// Sessions, failover and the meaning of each reply.
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/runtime/routing/routing_fixture.hpp"

#include <doctest/doctest.h>

template <>
struct quorate::testing::spoil<quorate::shard_router> {
  static void miscount(shard_router& core) { ++core.context_.writes; }
};

namespace quorate::testing::routing::router_test {

namespace {

constexpr group_id g1{1};
constexpr shard_status not_serving{false};
constexpr shard_status no_majority{true, {true}};
constexpr shard_status no_room{true, {false, false, true}};

void refuse(router_fixture& r, node_id from, const shard_status& status) {
  const auto code = status.verdict(call_kind::growing_write);
  r.reply(from, {.group = g1, .status = status, .refusals = {{r.last_command().id, code, {}}}});
}

void report(router_fixture& r, const std::vector<node_id>& nodes, const shard_status& status) {
  for (const auto node : nodes)
    r.reply(node, {g1, status});
}

}  // namespace

TEST_CASE("a router opens a session per shard at first use, and sends one message per node") {
  router_fixture r{setup_at(n4), 12};
  CHECK(r.outgoing.empty());
  CHECK(!r.has_timers());
  auto first = request_for(1, "a");
  first.idempotency = "once";
  first.who.name = "user/alice";
  r.on(n4, keyspace_requests{{first, request_for(2, "{alice}/cart"), request_for(3, "a")}});
  REQUIRE(r.outgoing.size() == 1);
  r.open();
  const auto calls = r.calls();
  REQUIRE(calls.size() == 2);
  const auto& [node, group] = calls[0];
  CHECK(node == n1);
  CHECK(group.group == group_id{5});
  CHECK(group.timeout == 5s);
  REQUIRE(group.commands.size() == 2);
  const auto& c = group.commands[0].what;
  CHECK(c.id == command_id{session_id{8}, sequence{0}});
  CHECK(c.body == with_scope({"a"}, "a"));
  CHECK(c.idempotency == "once");
  CHECK(c.who.name == "user/alice");

  r.reply(n1, {.group = group.group, .outcomes = {{c.id, errc::ok, payload{"body"}, payload{"shown"}}}});
  CHECK(r.answers() == "1 ok");
  CHECK(r.last_reply.shard == 4U);
  CHECK(r.last_reply.shown.view() == "shown");
  r.complete(n1, c, errc::ok, group.group);
  CHECK(r.answers() == "");

  r.pass(20s);
  CHECK(r.answers() == "3 unknown_outcome, 2 unknown_outcome");
  CHECK(!r.has_timers());
  const auto stats = r.take<routing_stats>();
  REQUIRE(stats.size() == 1);
  CHECK(stats[0].message.keyspaces.at("k").commands == 3);
  CHECK(stats[0].message.keyspaces.at("k").forwarded == 3);
}

TEST_CASE("a write goes to the next holder under the same ID") {
  router_fixture r;
  r.warm_up();
  r.submit(request_for(1, "a"));
  REQUIRE(r.called() == "n1");
  const auto id = r.last_command().id;
  SUBCASE("after moved") {
    refuse(r, n1, not_serving);
  }
  SUBCASE("when the node is lost") {
    r.view.health[n1] = {false};
    r.show();
  }
  SUBCASE("after 50 ms of silence") {
    r.pass(49ms);
    CHECK(r.called() == "");
    r.pass(2ms);
  }
  REQUIRE(r.called() == "n2");
  CHECK(r.last_command().id == id);
  r.complete(n2, r.last_command());
  CHECK(r.answers() == "1 ok");

  // Later writes pass the first member over until it answers a probe.
  r.submit(request_for(2, "a"));
  CHECK(r.called() == "n2");
  CHECK(r.probed == std::set{n1});
  report(r, {n1}, {});
  r.submit(request_for(3, "a"));
  CHECK(r.called() == "n1");
}

TEST_CASE("a node that answers other calls gets four times as long") {
  router_fixture r;
  r.warm_up();
  r.submit(request_for(1, "a"));
  r.called();
  for (int i = 0; i < 19; ++i) {
    r.pass(10ms);
    report(r, {n1}, {});
  }
  CHECK(r.called() == "");
  r.pass(15ms);
  CHECK(r.called() == "n2");
}

TEST_CASE("retries stop once slow responses are usual") {
  router_fixture r;
  r.warm_up();
  std::size_t copies = 0;
  for (std::uint64_t i = 0; i < 10; ++i) {
    report(r, {n1, n2, n3}, {});
    r.submit(request_for(i, "a"));
    r.pass(300ms);
    const auto calls = r.calls();
    copies = calls.size();
    CHECK(copies <= 3);
    r.complete(n1, calls.at(0).second.commands.at(0).what);
  }
  CHECK(copies == 1);
}

TEST_CASE("a large write is not repeated while its link still carries it") {
  struct busy_link final : link_account {
    [[nodiscard]] mark handed(node_id) const override { return {}; }
    [[nodiscard]] bool taken(node_id, const mark&) const override { return done; }
    [[nodiscard]] bool arriving(node_id) const override { return false; }
    [[nodiscard]] bool arriving_in_background(node_id) const override { return false; }
    bool done = false;
  };
  const auto link = std::make_shared<busy_link>();
  auto setup = setup_at(n4);
  setup.account = link;
  setup.settings.machines.clear();
  router_fixture r{setup};
  r.warm_up();
  auto large = request_for(1, "a");
  large.body = payload{std::string(100'000, 'x')};
  r.submit(large);
  r.pass(3s);
  CHECK(r.called() == "n1");
  link->done = true;
  r.pass(70ms);
  CHECK(r.called() == "n2");
}

TEST_CASE("only a write that never left the node is reported as not executed") {
  SUBCASE("it never had a session") {
    router_fixture r;
    r.submit(request_for(1, "a"));
    r.pass(5'005ms);
    CHECK(r.answers() == "1 no_quorum");
  }
  SUBCASE("other nodes refused it, but a message may be repeated") {
    router_fixture r;
    r.warm_up();
    r.submit(request_for(1, "a"));
    for (const auto node : {n1, n2, n3}) {
      REQUIRE(r.called() == text(node));
      refuse(r, node, no_majority);
      r.pass(10ms);
    }
    CHECK(r.answers() == "1 unknown_outcome");
    r.submit(request_for(2, "a"));
    CHECK(r.answers() == "2 no_quorum");
    CHECK(r.called() == "");
  }
  SUBCASE("only the own replica refused it") {
    router_fixture r{setup_at(n1)};
    r.warm_up();
    r.submit(request_for(1, "a"));
    r.called();
    r.reply(n1, {.group = g1, .refusals = {{r.last_command().id, errc::overloaded, {}}}});
    CHECK(r.answers() == "1 overloaded");
  }
}

TEST_CASE("a shard without a majority refuses at once, and only its own requests") {
  router_fixture r{setup_at(n1), 12};
  r.view.health = {{n2, {false}}, {n3, {false}}};
  r.show();
  auto waiting = request_for(3, "{}x");
  waiting.wait = true;
  r.on(n1, keyspace_requests{{request_for(1, "{}x"), waiting}});
  CHECK(r.called() == "");
  report(r, {n1}, no_majority);
  CHECK(r.answers() == "1 no_quorum");
  r.submit(request_for(2, "{}x", request_kind::read));
  CHECK(r.answers() == "2 no_quorum");
  r.submit(request_for(4, "a", request_kind::read));
  CHECK(r.called() == "n1");
  r.reply(n1, {.group = group_id{5}, .answers = {{r.last.queries.at(0).id, errc::ok, {}}}});
  r.submit(request_for(5, "{}x", request_kind::read_local));
  CHECK(r.called() == "n1");
  r.reply(n1, {.group = g1, .status = no_majority, .answers = {{r.last.queries.at(0).id, errc::ok, {}}}});
  CHECK(r.answers() == "4 ok, 5 ok");

  // An old report refuses nothing.
  r.pass(1s);
  r.submit(request_for(6, "{}x"));
  CHECK(r.answers() == "");
  report(r, {n1}, {});
  r.open();
  CHECK(r.called() == "n1");
  CHECK(r.last.commands.size() == 2);
}

TEST_CASE("a shard whose members are all gone refuses at once") {
  router_fixture r;
  SUBCASE("they have been unreachable for a second") {
    r.view.health = {{n1, {false}}, {n2, {false}}, {n3, {false}}};
    r.show();
    r.pass(1s);
  }
  SUBCASE("its row has no holders") {
    r.view = view_with({keyspace_on({})}, 2);
    r.show();
  }
  r.submit(request_for(1, "a"));
  CHECK(r.answers() == "1 no_quorum");
}

TEST_CASE("a shard without room takes only writes that free space") {
  router_fixture r;
  r.warm_up();
  report(r, {n1, n2, n3}, no_room);
  r.on(n4, keyspace_requests{{request_for(1, "a"), request_for(2, "delete")}});
  CHECK(r.answers() == "1 disk_full");
  REQUIRE(r.called() == "n1");
  CHECK(r.last.commands.at(0).frees_space);
}

TEST_CASE("a write of an expired session gets a new ID only if no other copy can exist") {
  for (const auto self : {n1, n4}) {
    router_fixture r{setup_at(self)};
    r.warm_up();
    r.submit(request_for(1, "a"));
    r.called();
    r.complete(n1, r.last_command(), errc::session_expired);
    CHECK(r.answers() == (self == n1 ? "" : "1 unknown_outcome"));
    if (self != n1)
      r.submit(request_for(2, "a"));
    r.open(9);
    REQUIRE(r.called() == "n1");
    CHECK(r.last_command().id == command_id{session_id{9}, sequence{0}});
  }
}

TEST_CASE("a router refuses what exceeds its limits") {
  auto setup = setup_at(n4);
  setup.limits.requests_max = 2;
  setup.session_window = 1;
  setup.settings.machines.clear();
  router_fixture r{setup};
  auto large = request_for(1, "a");
  large.body = payload{std::string(limits::command_bytes_max, 'x')};
  r.on(n4, keyspace_requests{{large, request_for(2, "a"), request_for(3, "a"), request_for(4, "a")}});
  CHECK(r.answers() == "1 too_large, 4 overloaded");
  r.open();
  r.called();
  CHECK(r.last.commands.size() == 1);
  r.complete(n1, r.last_command());
  r.called();
  CHECK(r.last_command().done_below == 1);
}

TEST_CASE("a read prefers the own replica, and a write the first member") {
  router_fixture r{setup_at(n3)};
  r.submit(request_for(1, "a"));
  CHECK(r.called() == "n1");
  r.submit(request_for(2, "a", request_kind::read));
  REQUIRE(r.called() == "n3");
  const auto id = r.last.queries.at(0).id;
  r.reply(n3, {.group = g1, .status = not_serving, .answers = {{id, errc::moved, {}}}});
  CHECK(r.called() == "n1");
  r.on(n1, shard_replies{6, {{.group = g1, .answers = {{id, errc::ok, payload{"of an earlier boot"}}}}}});
  r.reply(n1, {.group = g1, .answers = {{id, errc::ok, payload{"value"}}}});
  CHECK(r.answers() == "2 ok");
  CHECK(r.last_reply.body.view() == "value");
}

TEST_CASE("a read of every shard has all their responses in order, or fails") {
  router_fixture r{setup_at(n4), 3};
  auto scan = request_for(1, "all", request_kind::read);
  scan.shards.part = shard_selector::scope::every;
  r.submit(scan);
  const auto calls = r.calls();
  REQUIRE(calls.size() == 3);
  const auto answer = [&](std::size_t shard, errc code) {
    const auto& group = calls[shard].second;
    r.reply(n1, {.group = group.group,
                 .answers = {{group.queries.at(0).id, code, payload{std::to_string(shard)}}}});
  };
  answer(2, errc::ok);
  answer(0, errc::ok);
  CHECK(r.answers() == "");
  SUBCASE("all answer") {
    answer(1, errc::ok);
    CHECK(r.answers() == "1 ok");
    CHECK(split_responses(r.last_reply.body.view()) == std::vector<std::string_view>{"0", "1", "2"});
  }
  SUBCASE("one is away") {
    r.pass(6s);
    CHECK(r.answers() == "1 no_quorum");
    CHECK(r.last_reply.shard == 1U);
  }
  SUBCASE("the keyspace is created anew") {
    r.view = view_with({keyspace_on({n1}, 2, 10)}, 2);
    r.show();
    CHECK(r.calls().size() == 2);
  }
}

TEST_CASE("a new group of a shard gets only the writes that the old one cannot have executed") {
  auto setup = setup_at(n4);
  setup.session_window = 1;
  router_fixture r{setup};
  r.warm_up();
  r.on(n4, keyspace_requests{{request_for(1, "a"), request_for(2, "a")}});
  r.called();
  r.view = view_with({keyspace_on({n2}, 1, 9)}, 2);
  r.show();
  CHECK(r.answers() == "1 unknown_outcome");
  r.open();
  REQUIRE(r.called() == "n2");
  CHECK(r.last.group == group_id{9});
  CHECK(r.last_command().body == with_scope({"a"}, "a"));
}

TEST_CASE("routes list staying members first, then leaving members, then new holders") {
  auto row = *keyspace_on({n1, n2, n3}).shards[0];
  row.clear_target();
  for (const auto id : {4U, 3U, 2U})
    row.add_target()->set_id(id);
  row.add_holders()->set_id(4);
  CHECK(route_of(row) == shard_route{g1, 0, {n3, n2, n1, n4}, 3});
}

TEST_CASE("a denial of a repeated write waits for the other copy, but only until the attempt times out") {
  router_fixture r{setup_at(n1)};
  r.view = view_with({keyspace_on({n1})}, 2);
  r.show();
  r.warm_up();
  r.submit(request_for(1, "a"));
  for (auto copies = 0; copies < 2; r.pass(5ms))
    copies += r.called().empty() ? 0 : 1;
  const auto deny = [&] {
    r.reply(n1, {.group = g1, .refusals = {{r.last_command().id, errc::forbidden, {}}}});
  };
  deny();
  CHECK(r.answers() == "");
  SUBCASE("it is denied too") {
    deny();
    CHECK(r.answers() == "1 forbidden");
  }
  SUBCASE("it was executed") {
    r.complete(n1, r.last_command());
    CHECK(r.answers() == "1 ok");
  }
  SUBCASE("it is lost") {
    r.pass(3s);
    CHECK(r.answers() == "1 unknown_outcome");
    CHECK(r.called() == "");
  }
}

TEST_CASE("a client's router takes a refusal as proof, and answers everything when it closes") {
  shard_router_setup setup;
  setup.next_nonce = [] { return std::uint64_t{5}; };
  setup.at_most_once = true;
  shard_router core{setup};
  const time_point now{};
  core.submit(request_for(1, "a"), now);
  core.submit(request_for(2, "a"), now);
  CHECK(core.take(now).lookups == std::vector<std::string>{"k"});
  core.update({"k", "keys", 0, 2, false, {{g1, 2, {n1}, 1}}});
  core.update({"k", "keys", 0, 1, false, {{g1, 1, {n2}, 1}}});
  core.looked_up("k", shard_router::lookup::done, now);
  CHECK(core.take(now).calls.at(0).first == n1);
  core.on(n1, {0, {{.group = g1, .outcomes = {{{session_id{0}, sequence{5}}, errc::ok, number_bytes(8)}}}}},
          now);
  const auto first = core.take(now).calls.at(0).second.list.at(0).commands.at(0).what.id;
  core.on(n1, {0, {{.group = g1, .status = not_serving, .refusals = {{first, errc::moved, {}}}}}}, now);
  CHECK(core.take(now).stale == std::set<std::string>{"k"});
  core.close(errc::shutting_down, {});
  const auto replies = core.take(now).replies;
  REQUIRE(replies.size() == 2);
  CHECK(replies[0].id == token{2});
  CHECK(replies[0].code == errc::unknown_outcome);
  CHECK(replies[1].code == errc::shutting_down);
  CHECK(!core.due());

  core.verify();
  const invariant_trap trap;
  spoil<shard_router>::miscount(core);
  CHECK_THROWS_AS(core.verify(), invariant_broken);
}

}  // namespace quorate::testing::routing::router_test
