// SPDX-License-Identifier: BSD-3-Clause
// What a router admits: keyspaces, scopes, access rules, and the calls of C++ clients.
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/shards/shard_count.hpp"
#include "tests/runtime/routing/routing_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::routing::router_admission_test {

namespace {

constexpr group_id g1{1};

/// With access control. Alice may read and write the keyspace that `grant` names.
struct guarded_router : router_fixture {
  explicit guarded_router(const router_setup& setup = setup_at(n4)) : router_fixture{setup} {
    grant("k");
    access::Change user;
    user.mutable_set_user()->set_name("alice");
    user.mutable_set_user()->set_set_roles(true);
    user.mutable_set_user()->add_roles("own");
    change(user);
    alice = rules.recognize("user/alice").value_or(principal{});
    publish();
  }
  void change(const access::Change& what) {
    store_batch writes;
    ++index;
    const auto result =
        rules.change(principal{"user/admin"}, what.SerializeAsString(), log_index{index}, index, writes);
    REQUIRE(result.code == errc::ok);
    rules_version = rules.version();
  }
  void grant(const std::string& keyspace) {
    access::Change role;
    role.mutable_set_role()->set_name("own");
    auto& allowed = *role.mutable_set_role()->mutable_role()->add_grants();
    allowed.add_verbs(static_cast<std::uint32_t>(access_verb::read));
    allowed.add_verbs(static_cast<std::uint32_t>(access_verb::write));
    allowed.set_keyspace(keyspace);
    change(role);
  }
  void publish() {
    view.rules = std::make_shared<const access_rules>(rules);
    show();
  }
  void read(std::uint64_t id) {
    auto request = request_for(id, "a", request_kind::read);
    request.who = alice;
    submit(request);
  }
  /// Whether a read was sent, which is then answered.
  bool served() {
    if (called().empty())
      return false;
    reply(n1, {.group = g1, .answers = {{last.queries.at(0).id, errc::ok, {}}}});
    return answers().ends_with("ok");
  }

  access_rules rules{true};
  principal alice;
  std::uint64_t index = 0;
};

command_call client_command(std::uint64_t number, const std::string& scope, const std::string& key) {
  return {{{session_id{8}, sequence{number}}, 0, command_kind::machine, key, with_scope({scope}, key)}};
}

}  // namespace

TEST_CASE("an unknown keyspace is looked up behind a barrier, whose version the view must reach") {
  router_fixture r;
  r.view = view_with({}, 2);
  r.show();
  r.submit(request_for(1, "a", request_kind::read));
  r.submit(request_for(2, "a", request_kind::read));
  SUBCASE("a barrier decides only what arrived before it began") {
    REQUIRE(r.barrier(2));
    CHECK(r.answers() == "1 no_such_keyspace");
    REQUIRE(r.barrier(3));
    CHECK(r.answers() == "");
    r.view = view_with({keyspace_on({n1})}, 3);
    r.show();
    CHECK(r.called() == "n1");
  }
  SUBCASE("a barrier that times out is repeated while there is a majority") {
    REQUIRE(r.barrier(0, errc::no_quorum));
    CHECK(r.answers() == "");
    r.view.majority = false;
    r.show();
    r.pass(50ms);
    REQUIRE(r.barrier(0, errc::no_quorum));
    CHECK(r.answers() == "1 no_quorum, 2 no_quorum");
    r.pass(5s);
    CHECK(!r.has_timers());
  }
  SUBCASE("the error names a level that is too low") {
    r.view.record = std::make_shared<const wire::Epoch>();
    r.show();
    r.barrier(2);
    CHECK(r.answers() == "1 no_such_keyspace");
    CHECK(r.last_reply.body.view().find("feature level 5") != std::string::npos);
  }
}

TEST_CASE("a write to an ended shard goes to the keyspace's successor, if there is one") {
  router_fixture r;
  r.warm_up();
  auto request = request_for(1, "a");
  request.shards.machine = "keys";
  r.submit(request);
  r.called();
  r.complete(n1, r.last_command(), errc::no_such_keyspace);
  CHECK(r.answers() == "");
  auto next = keyspace_on({n2}, 1, 9);
  const auto look_up = [&] {
    r.view = view_with({next}, 2);
    r.show();
    REQUIRE(r.barrier(2));
  };
  SUBCASE("created anew") {
    look_up();
    CHECK(r.called() == "n2");
  }
  SUBCASE("with another machine") {
    next.settings.set_machine("other");
    look_up();
    CHECK(r.answers() == "1 moved");
  }
  SUBCASE("being dropped") {
    next = keyspace_on({n1, n2, n3});
    next.settings.set_dropping(true);
    look_up();
    CHECK(r.answers() == "1 no_such_keyspace");
  }
}

TEST_CASE("a shard's number counts only with the current number of shards") {
  struct example {
    std::uint32_t split_from;
    std::uint32_t named;
    bool is_accepted;
  };
  for (const auto& one :
       {example{0, 0, true}, example{0, 4, true}, example{0, 2, false}, example{2, 0, false},
        example{2, 2, false}, example{2, 4, true}, example{2, 8, false}}) {
    CAPTURE(one.split_from);
    CAPTURE(one.named);
    router_fixture r{setup_at(n4), 4};
    auto keyspace = keyspace_on({n1, n2, n3}, 4);
    keyspace.settings.set_split_from(one.split_from);
    r.view = view_with({keyspace}, 2);
    r.show();
    auto read = request_for(1, "all", request_kind::read);
    read.shards = {"k", shard_selector::scope::shard, 1, "", one.named};
    r.submit(read);
    // The node's view may be outdated, so it refuses only after a lookup.
    CHECK(r.barrier(2) == !one.is_accepted);
    CHECK(r.called().empty() == !one.is_accepted);
    CHECK(r.answers() == (one.is_accepted ? "" : "1 precondition_failed"));
    CHECK(shard_count_in(r.last_reply.code, r.last_reply.body) == (one.is_accepted ? 0U : 4U));
    r.submit(request_for(2, "a", request_kind::read));
    CHECK(!r.called().empty());
  }
}

TEST_CASE("a request that was sent before a split is not passed to the shard that has its number now") {
  router_fixture r{setup_at(n4), 2};
  auto read = request_for(1, "all", request_kind::read);
  read.shards = {"k", shard_selector::scope::shard, 1, "", 2};
  r.submit(read);
  REQUIRE(r.called() == "n1");
  auto keyspace = keyspace_on({n1, n2, n3}, 4, 3);
  keyspace.settings.set_split_from(2);
  r.view = view_with({keyspace}, 2);
  r.show();
  r.barrier(2);
  CHECK(r.answers() == "1 precondition_failed");
  CHECK(r.called() == "");
}

TEST_CASE("a request outside of its scope is refused without being sent") {
  router_fixture r{setup_at(n4), 12};
  auto two_keys = request_for(1, "a");
  two_keys.body = payload{"b"};
  auto everywhere = request_for(2, "a");
  everywhere.shards.part = shard_selector::scope::every;
  auto other_shard = request_for(3, "a");
  other_shard.shards = {"k", shard_selector::scope::shard, 0};
  r.on(n4, keyspace_requests{{two_keys, everywhere, other_shard, request_for(4, "throw")}});
  CHECK(r.answers() == "1 cross_shard, 2 cross_shard, 3 cross_shard, 4 invalid_command");
  other_shard.shards.shard = 12;
  r.submit(other_shard);
  r.barrier(1);
  CHECK(r.answers() == "3 invalid_command");
  CHECK(!r.last_reply.shard);
  CHECK(r.called() == "");
}

TEST_CASE("with open access, keyspaces need nothing of group 0") {
  router_fixture r;
  r.view.majority = false;
  r.show();
  r.pass(1h);
  r.submit(request_for(1, "a", request_kind::read));
  CHECK(r.called() == "n1");
  CHECK(!r.barrier(1));
}

TEST_CASE("rules are valid from the start of a barrier, and are renewed without delaying requests") {
  guarded_router r;
  r.read(1);
  CHECK(!r.served());
  r.pass(1s);
  REQUIRE(r.barrier(1));
  CHECK(r.served());
  r.pass(3s);
  r.read(2);
  CHECK(r.served());
  CHECK(!r.barrier(1));
  r.pass(5s);
  r.read(3);
  CHECK(r.served());
  SUBCASE("the renewal succeeds") {
    REQUIRE(r.barrier(1));
    r.pass(1s);
    r.read(4);
    CHECK(r.served());
  }
  SUBCASE("group 0 is down") {
    r.view.majority = false;
    r.show();
    REQUIRE(r.barrier(0, errc::no_quorum));
    r.pass(1s);
    r.read(4);
    REQUIRE(r.barrier(0, errc::no_quorum));
    CHECK(r.answers() == "4 no_quorum");
    CHECK(r.called() == "");
  }
}

TEST_CASE("a barrier confirms the rules only once the view has their version") {
  guarded_router r;
  r.grant("other");
  r.read(1);
  REQUIRE(r.barrier(1));
  CHECK(!r.served());
  r.publish();
  CHECK(r.answers() == "1 forbidden");

  // A new grant counts at once.
  r.grant("k");
  r.read(2);
  r.publish();
  REQUIRE(r.barrier(1));
  CHECK(r.served());
}

TEST_CASE("a barrier that takes several seconds confirms the rules for all that waits") {
  guarded_router r;
  r.read(1);
  const auto barrier = r.take_list<client_requests>().at(0);
  CHECK(barrier.timeout == 10s);
  r.pass(1s);
  r.read(2);
  r.on(n4, external_calls{r.alice, {5, {{g1, 5s, {client_command(0, "a", "a")}}}}});
  r.pass(2500ms);
  CHECK(r.take_list<client_requests>().empty());
  SUBCASE("it succeeds") {
    std::string versions;
    put_little(versions, std::uint64_t{1}, r.rules_version);
    r.on(n4, router_replies{{{barrier.id, errc::ok, payload{versions}}}});
    std::size_t calls = 0;
    for (const auto& [node, group] : r.calls())
      calls += group.queries.size() + group.commands.size();
    CHECK(calls == 3);
    CHECK(r.answers() == "");
  }
  SUBCASE("it is not awaited without a majority") {
    r.view.majority = false;
    r.show();
    CHECK(r.answers() == "1 no_quorum");
  }
}

TEST_CASE("a barrier that takes longer than the rules are valid is repeated") {
  auto setup = setup_at(n4);
  setup.settings.rules_valid_for = 1s;
  guarded_router r{setup};
  r.read(1);
  r.pass(1500ms);
  REQUIRE(r.barrier(1));
  CHECK(r.answers() == "");
  r.pass(50ms);
  REQUIRE(r.barrier(1));
  CHECK(r.served());
}

TEST_CASE("a node that was removed responds with moved, and routes nothing") {
  router_fixture r;
  r.on(n4, keyspace_subscribe{stream_from(1, 0)});
  REQUIRE(r.called() == "n1");
  auto unknown = request_for(2, "a");
  unknown.shards.keyspace = "other";
  unknown.wait = true;
  r.submit(unknown);
  // The edge learns of it first.
  REQUIRE(r.barrier(0, errc::moved));
  CHECK(r.answers() == "");
  r.view.moved = "members are n1";
  r.view.majority = false;
  r.show();
  CHECK(r.take_list<feed_parts>().at(0).code == errc::moved);
  r.pass(50ms);
  REQUIRE(r.barrier(0, errc::moved));
  CHECK(r.answers() == "2 moved");

  r.called();
  r.submit(request_for(3, "a"));
  r.submit(request_for(4, "a", request_kind::read_local));
  CHECK(r.answers() == "3 moved, 4 moved");
  CHECK(r.last_reply.body.view() == "members are n1");
  r.on(n4, keyspace_subscribe{stream_from(5, 0)});
  CHECK(r.take_list<feed_parts>().at(0).code == errc::moved);
  r.on(n4, routes_request{5, token{1}, "k"});
  CHECK(r.take<routes_reply>().at(0).message.code == errc::moved);
  r.on(n4, external_calls{{}, {5, {{g1, 1s, {client_command(0, "a", "a")}}}}});
  CHECK(r.take<external_replies>().at(0).message.replies.list.at(0).refusals.at(0).code == errc::moved);
  CHECK(r.called() == "");

  r.view.moved.clear();
  r.show();
  r.submit(request_for(6, "a", request_kind::read));
  CHECK(!r.called().empty());
}

TEST_CASE("a node that lacks the machine routes only what needs no grant to be checked") {
  auto setup = setup_at(n4);
  setup.settings.machines.clear();
  guarded_router r{setup};
  r.read(1);
  r.barrier(1);
  CHECK(r.answers() == "1 not_spoken");
  r.alice = {"user/admin"};
  r.read(2);
  CHECK(r.served());
}

TEST_CASE("streams end when their grant is revoked or the rules are too old") {
  guarded_router r;
  auto stream = stream_from(1, 0);
  stream.who = r.alice;
  stream.needs = {{access_verb::read}};
  r.on(n4, keyspace_subscribe{stream});
  r.barrier(1);
  REQUIRE(r.called() == "n1");
  const auto id = r.last.streams.at(0).id;
  r.on(n4, external_calls{r.alice, {5, {{.group = g1, .streams = {{token{1}}}}}}});
  REQUIRE(r.called() == "n4");
  std::uint64_t parts = 0;
  const auto run = [&](int seconds, errc barriers) {
    for (int i = 0; i < 10 * seconds; ++i) {
      r.reply(n1, {.group = g1, .parts = {{1, parts++, {id, {}, errc::ok, {}}}}});
      r.pass(100ms);
      r.barrier(1, barriers);
    }
  };
  run(22, errc::ok);
  CHECK(r.take_list<feed_parts>().size() == 1);
  CHECK(r.take<external_replies>().empty());
  auto expected = errc::forbidden;
  SUBCASE("revoked") {
    r.grant("other");
    r.publish();
  }
  SUBCASE("too old") {
    expected = errc::no_quorum;
    run(9, errc::no_quorum);
  }
  CHECK(r.take_list<feed_parts>().at(0).code == expected);
  CHECK(r.take<external_replies>().at(0).message.replies.list.at(0).parts.at(0).part.code == expected);
}

TEST_CASE("a client's calls are checked and stamped, and go to the own shard service only") {
  guarded_router r;
  auto forged = client_command(0, "a", "a");
  forged.what.who = {"user/admin"};
  forged.what.idempotency = "once";
  auto change = client_command(2, "a", "a");
  change.what.kind = command_kind::change_cluster;
  auto unscoped = client_command(3, "a", "a");
  unscoped.what.body = {};
  const command_call edges_nonce{
      {{session_id{0}, sequence{edge_nonce(n1, boot_id{1}, 0)}}, 0, command_kind::open_session, {}, {}}};
  const group_calls known{g1, 1s, {forged, client_command(1, "a", "b"), change, unscoped, edges_nonce}};
  r.on(n4, external_calls{r.alice, {5, {known, {group_id{2}, 1s, {client_command(0, "a", "a")}}}}});
  CHECK(r.called() == "");
  REQUIRE(r.barrier(1));

  const auto passed = r.take<shard_calls>().at(0);
  CHECK(passed.to == n4);
  CHECK(passed.message.external);
  CHECK(text(passed.message) == "shard_calls{g1 8#0}");
  const auto& c = passed.message.list.at(0).commands.at(0).what;
  CHECK(c.who.name == "user/alice");
  CHECK(c.who.direct);
  CHECK(c.idempotency == "user/alice\nonce");
  const auto refused = r.take<external_replies>().at(0).message.replies;
  CHECK(refused.caller == 5);
  std::string codes;
  for (const auto& group : refused.list)
    for (const auto& one : group.refusals)
      codes += std::string{to_string(one.code)} + " ";
  CHECK(codes == "cross_shard invalid_command invalid_command invalid_command moved ");

  r.grant("other");
  r.publish();
  r.on(n4,
       external_calls{r.alice, {5, {{.group = g1, .queries = {{token{1}, true, with_scope({"a"}, "a")}}}}}});
  REQUIRE(r.barrier(1));
  CHECK(text(r.take<external_replies>().at(0).message.replies) == "shard_replies{g1 query 1 forbidden}");
  CHECK(r.called() == "");
}

TEST_CASE("a client's streams stop with its connection") {
  router_fixture r;
  r.on(n4, external_calls{
               {}, {5, {{.group = g1, .streams = {{token{1}, stream_call::step::begin, UINT64_MAX}}}}}});
  REQUIRE(r.called() == "n4");
  CHECK(r.last.streams.at(0).credits == 1U << 20);
  const shard_replies rows{5, {{.group = g1, .parts = {{1, 0, {token{1}, {}, errc::ok, {}}}}}}, true};
  r.on(n4, rows);
  CHECK(r.take<external_replies>().at(0).message.replies.list.at(0).parts.size() == 1);
  r.on(n4, external_gone{5});
  CHECK(text(r.take<shard_calls>().at(0).message) == "shard_calls{g1 stop 1}");
  r.on(n4, rows);
  CHECK(r.take<external_replies>().at(0).message.replies.list.at(0).parts.empty());
}

TEST_CASE("a client gets a keyspace's routes with the nodes' addresses") {
  router_fixture r;
  r.on(n4, routes_request{5, token{1}, "k"});
  const auto known = r.take<routes_reply>().at(0).message;
  CHECK(known.routes.shards.at(0).nodes == std::vector{n1, n2, n3});
  REQUIRE(known.nodes.size() == 3);
  CHECK(known.nodes[1].address == "host:2");
  r.on(n4, routes_request{5, token{2}, "other"});
  CHECK(r.take<routes_reply>().empty());
  r.barrier(1);
  CHECK(r.take<routes_reply>().at(0).message.code == errc::no_such_keyspace);
  r.on(n4, routes_request{5, token{3}, "k", true});
  r.barrier(0, errc::no_quorum);
  CHECK(r.take<routes_reply>().at(0).message.routes == known.routes);
}

}  // namespace quorate::testing::routing::router_admission_test
