// SPDX-License-Identifier: BSD-3-Clause
// How routers and shard services treat slow, lagging and overloaded members.
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/routing/routing_codec.hpp"
#include "runtime/routing/shard_service.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/runtime/routing/routing_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::routing::slow_members_test {

namespace {

constexpr group_id g1{1};
constexpr lag_status behind{1s, member_pace::slow};
constexpr lag_status queued{3s, member_pace::current, 3s};

group_replies report_of(lag_status lag) {
  return {g1, shard_status{true, {.lag = lag}}};
}

struct timed_router : router_fixture {
  explicit timed_router(node_id at = n4) : router_fixture{setup_at(at)} { warm_up(); }

  /// Sends requests one after the other, and returns how many went to n1.
  int at_first(int count, request_kind kind) {
    auto result = 0;
    for (; count > 0; --count) {
      submit(request_for(1, "a", kind));
      const auto [node, sent] = calls().at(0);
      pass(node == n1 ? first_takes : others_take);
      if (kind == request_kind::write)
        complete(node, sent.commands.at(0).what);
      else
        reply(node, {.group = g1, .answers = {{sent.queries.at(0).id, errc::ok, {}}}});
      REQUIRE(answers() == "1 ok");
      pass(10ms);
      result += node == n1 ? 1 : 0;
    }
    return result;
  }

  duration first_takes = 2ms;
  duration others_take = 2ms;
};

struct service_with_lag : driven<shard_service> {
  explicit service_with_lag(lag_status lag) : driven{shard_service_setup{n1, boot_id{1}}} {
    on(n1, ready{}, g1);
    on(n1, lag, g1);
    on(n1, service_view{std::make_shared<const shard_view>(view_with({keyspace_on({n1, n2, n3})}))});
  }
  std::string call(const group_calls& calls) {
    on(n4, shard_calls{7, {calls}});
    on(n1, flush_replies{});
    const auto replies = take<shard_replies>();
    return replies.empty() ? "" : text(replies[0].message);
  }
};

command_call command_of(command_kind kind) {
  return {{{session_id{8}, sequence{1}}, 0, kind, "a", payload{"x"}}};
}

}  // namespace

TEST_CASE(
    "a router leaves a member that is 20 ms slower, seldom tries it, and returns once it has recovered") {
  for (const auto self : {n1, n4})
    for (const auto kind : {request_kind::write, request_kind::read}) {
      timed_router r{self};
      CHECK(r.at_first(100, kind) == 100);
      r.first_takes = 22ms;
      r.at_first(60, kind);
      CHECK(r.at_first(800, kind) <= 2);
      r.first_takes = 2ms;
      r.at_first(500, kind);
      CHECK(r.at_first(50, kind) == 50);
    }
}

TEST_CASE("writes stay at the first member if all are equally slow, and after a single stall") {
  timed_router r;
  r.first_takes = 45ms;
  r.at_first(1, request_kind::write);
  r.first_takes = 2ms;
  CHECK(r.at_first(100, request_kind::write) == 100);
  r.first_takes = r.others_take = 30ms;
  CHECK(r.at_first(800, request_kind::write) >= 795);
}

TEST_CASE("a member that is behind gets calls only if no other is reachable") {
  for (const auto kind : {request_kind::write, request_kind::read}) {
    timed_router r{n1};
    r.reply(n1, report_of(behind));
    CHECK(r.at_first(20, kind) == 0);
    r.view.health = {{n2, {}}, {n3, {}}};
    r.show();
    r.reply(n1, report_of(behind));
    CHECK(r.at_first(1, kind) == 1);
  }
}

TEST_CASE("a watch leaves a member that falls behind") {
  timed_router r;
  r.on(n4, keyspace_subscribe{stream_from(1, 0)});
  REQUIRE(r.called() == "n1");
  auto confirmation = report_of(behind);
  confirmation.parts.push_back({1, 0, {r.last.streams.at(0).id, {}, errc::ok, {}}});
  r.reply(n1, confirmation);
  r.pass(300ms);
  CHECK(r.called() == "n1 n2");
  CHECK(r.last.streams.at(0).what == stream_call::step::begin);
}

TEST_CASE("a router refuses writes to an overloaded shard before they leave") {
  timed_router r;
  r.reply(n1, report_of(queued));
  r.submit(request_for(1, "a"));
  CHECK(r.answers() == "1 overloaded");
  CHECK(r.last_reply.body.view().starts_with("the members are overloaded"));
  CHECK(r.called().empty());
  CHECK(r.probed.contains(n1));
  r.reply(n1, report_of({}));
  CHECK(r.at_first(1, request_kind::write) == 1);
}

TEST_CASE("a replica that is behind refuses a call once, and never one that it has taken") {
  service_with_lag s{behind};
  const group_calls write{g1, 5s, {command_of(command_kind::machine)}};
  CHECK(s.call(write).ends_with("refused moved}"));
  CHECK(s.take<submission>().empty());
  CHECK(s.call(write).empty());
  CHECK(s.take<submission>().size() == 1);
  CHECK(s.call(write).empty());
  for (const auto& calls : {group_calls{g1, 5s, {}, {{token{1}, true, payload{"a"}}}},
                            group_calls{g1, 5s, {}, {}, {{token{2}}}}}) {
    CHECK(s.call(calls).ends_with("moved}"));
    CHECK(s.call(calls).empty());
  }
}

TEST_CASE("an overloaded replica refuses only the commands of clients") {
  CHECK(service_with_lag{queued}
            .call({g1, 5s, {command_of(command_kind::machine)}})
            .ends_with("refused overloaded}"));
  for (const auto kind : {command_kind::node, command_kind::cut, command_kind::open_session})
    CHECK(service_with_lag{queued}.call({g1, 5s, {command_of(kind)}}).empty());
}

TEST_CASE("an overloaded shard still admits renewals and revocations of leases") {
  kvs::msg::Command renewal;
  renewal.mutable_keep_alive()->add_ids(1);
  renewal.set_lease_key("a");
  auto revocation = renewal;
  revocation.mutable_revoke()->set_id(1);
  const auto is_admitted = [](const std::string& body) {
    auto call = command_of(command_kind::machine);
    call.what.body = with_scope({"a"}, body);
    return service_with_lag{queued}.call({g1, 5s, {call}}).empty();
  };
  CHECK(is_admitted(renewal.SerializeAsString()));
  CHECK(is_admitted(static_cast<char>(key_value_service) + revocation.SerializeAsString()));
  CHECK(!is_admitted(renewal.SerializeAsString() + kvs::put("a", "1")));

  timed_router r;
  r.reply(n1, report_of(queued));
  r.submit(request_for(1, renewal.SerializeAsString()));
  CHECK(r.answers().empty());
  CHECK(r.called() == "n1");
}

TEST_CASE("lags follow the bytes that earlier releases read") {
  const auto bytes = encode_routing(shard_replies{7, {{g1}, report_of(behind)}});
  CHECK(bytes.starts_with(encode_routing(shard_replies{7, {{g1}, report_of({})}})));
  shard_replies read;
  REQUIRE(decode_routing(payload{bytes}, read));
  CHECK((read.list.at(1).status.value_or(shard_status{}).may.lag == behind));
}

}  // namespace quorate::testing::routing::slow_members_test
