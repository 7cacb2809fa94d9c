// SPDX-License-Identifier: BSD-3-Clause
// The shard service alone, and with a router over a faulty network.
#include "runtime/routing/shard_service.hpp"

#include "runtime/routing/routing_codec.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/runtime/routing/routing_fixture.hpp"

#include <doctest/doctest.h>

template <>
struct quorate::testing::spoil<quorate::shard_service> {
  static void miscount(shard_service& service) { ++service.bytes_; }
};

namespace quorate::testing::routing::shard_service_test {

namespace {

constexpr group_id g1{1};
constexpr group_id g2{2};
constexpr batch_id some_batch{n1, boot_id{1}, 1};

command_id in_8(std::uint64_t number) {
  return {session_id{8}, sequence{number}};
}

command_call write_of(std::uint64_t number, const std::string& user = {}) {
  return {{in_8(number), 0, command_kind::machine, "a", payload{"x"}, {}, {user}}};
}

/// A member of two shards.
struct service_fixture : driven<shard_service> {
  explicit service_fixture(const shard_service_setup& setup = {n1, boot_id{1}})
      : driven{setup}, self(setup.self) {
    show();
    on(self, ready{}, g1);
    on(self, ready{}, g2);
  }
  void show() { on(self, service_view{std::make_shared<const shard_view>(view)}); }
  void call(group_calls calls) { on(n4, shard_calls{7, {std::move(calls)}}); }
  void flush() {
    if (!take<flush_replies>().empty())
      on(self, flush_replies{});
  }
  std::string replies() {
    flush();
    std::string all;
    for (const auto& one : take<shard_replies>())
      all += text(one.to) + text(one.message).substr(shard_replies::name.size());
    return all;
  }

  node_id self;
  shard_view view = view_with({keyspace_on({n1, n2, n3}, 2)});
};

/// One shard on three services, and a router. The members share one log, in which each command is executed
/// once.
class faulty_cluster {
public:
  explicit faulty_cluster(std::uint64_t seed) : random_(seed), router_(setup_at(seed % 2 == 0 ? n1 : n4)) {
    for (const auto node : {n1, n2, n3})
      services_.try_emplace(node, shard_service_setup{node, boot_id{1}});
    auto stream = stream_from(1, 0);
    stream.credits = 100;
    router_.on(router_.self, keyspace_subscribe{stream});
  }

  void step(bool faults) {
    if (faults && random_.chance(20)) {
      auto request = request_for(++submitted, "a");
      request.timeout = 400ms;
      request.idempotency = std::to_string(submitted);
      router_.submit(request);
    }
    if (faults && random_.chance(2))
      set_member(node_id{static_cast<std::uint32_t>(random_.between(1, 3))}, random_.chance(65));
    for (auto& one : router_.take<shard_calls>())
      post(router_.self, one.to, std::move(one.message), faults);
    for (auto& [node, service] : services_)
      serve(node, service, faults);
    while (!network_.empty() && network_.begin()->first <= router_.now()) {
      const auto arrived = network_.extract(network_.begin());
      const auto& [from, to, message] = arrived.mapped();
      if (const auto* calls = message.get<shard_calls>())
        services_.at(to).on(from, *calls);
      else
        router_.on(from, *message.get<shard_replies>());
    }
    for (const auto& reply : router_.take_list<client_replies>())
      CHECK(replies.emplace(reply.id.value, reply.code).second);
    for (const auto& part : router_.take_list<feed_parts>()) {
      CHECK(part.code == errc::ok);
      for (const auto& row : part.rows) {
        streamed.emplace_back(row.bytes.view());
        router_.on(router_.self, keyspace_credit{{token{1}, credit_cost(row)}});
      }
    }
    router_.pass(10ms);
  }
  void set_member(node_id node, bool member) {
    if (member)
      services_.at(node).on(node, ready{}, g1);
    else
      services_.at(node).on(node, not_a_member{}, g1);
  }

  std::uint64_t submitted = 0;
  std::map<std::uint64_t, errc> replies;
  std::vector<std::string> log;  ///< the numbers of the executed requests
  std::vector<std::string> streamed;

private:
  struct subscriber {
    std::uint64_t next = 0;
    std::int64_t credits = 0;
    bool told = false;
  };

  template <class M>
  void post(node_id from, node_id to, M message, bool faults) {
    if (from == to) {
      network_.emplace(router_.now(), std::tuple{from, to, box::of(std::move(message))});
      return;
    }
    M decoded;
    CHECK(decode_routing(payload{encode_routing(message)}, decoded));
    CHECK(wire_size(decoded) == wire_size(message));
    const auto copies = !faults ? 1 : random_.chance(5) ? 0 : random_.chance(10) ? 2 : 1;
    for (int i = 0; i < copies; ++i) {
      const auto delay = faults && random_.chance(10) ? random_.below(600) : 0;
      network_.emplace(router_.now() + std::chrono::milliseconds{delay},
                       std::tuple{from, to, box::of(decoded)});
    }
  }
  outcome execute(const command& c) {
    if (c.kind == command_kind::open_session)
      return {c.id, errc::ok, number_bytes(++sessions_)};
    if (executed_.insert(c.id).second)
      log.push_back(c.idempotency);
    return {c.id, errc::ok, {}};
  }
  void serve(node_id node, service_fixture& service, bool faults) {
    for (const auto& one : service.take<submission>())
      for (const auto& c : one.message.commands)
        service.on(node, outcomes{{execute(c)}, some_batch}, g1);
    auto& feed = feeds_[node];
    for (const auto& one : service.take<feed_subscribe>())
      feed[one.message.id] = {one.message.from, static_cast<std::int64_t>(one.message.credits)};
    for (const auto& one : service.take<feed_credit>())
      if (one.message.stop)
        feed.erase(one.message.id);
      else
        feed.at(one.message.id).credits += static_cast<std::int64_t>(one.message.bytes);
    for (auto& [id, s] : feed) {
      feed_part part{id, {}, errc::ok, {}};
      for (; s.credits > 0 && s.next < log.size(); ++s.next) {
        part.rows.push_back({ordered_key(s.next), payload{log[s.next]}});
        s.credits -= static_cast<std::int64_t>(credit_cost(part.rows.back()));
      }
      if (!std::exchange(s.told, true) || !part.rows.empty())
        service.on(node, feed_parts{{part}}, g1);
    }
    service.pass(10ms);
    service.flush();
    for (auto& one : service.take<shard_replies>())
      post(node, one.to, std::move(one.message), faults);
  }

  prng random_;
  router_fixture router_;
  std::map<node_id, service_fixture> services_;
  std::multimap<time_point, std::tuple<node_id, node_id, box>> network_;
  std::map<node_id, std::map<token, subscriber>> feeds_;
  std::set<command_id> executed_;
  std::uint64_t sessions_ = 0;
};

}  // namespace

TEST_CASE("a shard service passes calls to their groups, and joins the replies of a turn") {
  service_fixture s;
  CHECK(!s.has_timers());
  s.on(n4,
       shard_calls{7, {{g1, 1s, {write_of(0)}}, {g2, 1s, {write_of(0)}, {{token{5}, true, payload{"q"}}}}}});
  const auto submitted = s.take<submission>();
  REQUIRE(submitted.size() == 2);
  CHECK(submitted[1].group == g2);
  const auto asked = s.take_list<queries>().at(0);
  CHECK(asked.deadline == time_point::max());
  s.on(n1, outcomes{{{in_8(0), errc::ok, {}}}, some_batch}, g2);
  s.on(n1, outcomes{{{in_8(0), errc::overloaded, {}}}, some_batch}, g1);
  s.on(n1, query_results{{{asked.id, errc::ok, {}}}}, g2);
  CHECK(s.replies() == "n4{g2 8#0 ok query 5 ok; g1 8#0 overloaded}");
  s.pass(1s);
  CHECK(s.take<routing_stats>().at(0).message.keyspaces.at("k").batches == 2);
  CHECK(!s.has_timers());

  const invariant_trap trap;
  spoil<shard_service>::miscount(s.role);
  CHECK_THROWS_AS(s.role.verify(), invariant_broken);
}

TEST_CASE("only a member serves, and what waited for it is not reported as refused") {
  service_fixture s;
  const group_calls calls{g1, 1s, {write_of(0)}, {{token{5}, false, {}}}, {{token{6}}}};
  s.call(calls);
  s.outgoing.clear();
  std::function<void()> come_back = [&] { s.on(n1, ready{}, g1); };
  SUBCASE("it has left") {
    s.on(n1, not_a_member{{}, true}, g1);
  }
  SUBCASE("it is quarantined") {
    s.on(n1, quarantined{payload{"differs"}}, g1);
    s.on(n1, ready{}, g1);
    come_back = [&] { s.on(n1, quarantined{}, g1); };
  }
  SUBCASE("it is erased") {
    s.view = view_with({keyspace_on({n2, n3, n4}, 2)}, 2);
    s.show();
    come_back = [&] {
      s.view = view_with({keyspace_on({n1, n2, n3}, 2)}, 3);
      s.show();
      s.on(n1, ready{}, g1);
    };
  }
  CHECK(s.replies() == "n4{g1 moved 8#0 unknown_outcome query 5 moved stream 6#0+0 moved}");
  s.call(calls);
  CHECK(s.take<submission>().empty());
  CHECK(s.replies() == "n4{g1 moved 8#0 refused moved query 5 moved stream 6#0+0 moved}");
  come_back();
  s.call(calls);
  CHECK(s.take<submission>().size() == 1);
}

TEST_CASE("a replica serves although the view is older than its assignment") {
  service_fixture s;
  s.call({group_id{9}});
  CHECK(s.replies() == "n4{g9 moved}");
  s.on(n1, ready{}, group_id{9});
  s.show();
  s.call({group_id{9}});
  CHECK(s.replies() == "n4{g9}");
}

TEST_CASE("a shard service reports a lost majority after a second, and full disks at once") {
  service_fixture s;
  s.view.health = {{n2, {false}}, {n3, {false}}};
  s.show();
  s.pass(999ms);
  s.show();
  s.call({g1});
  CHECK(s.replies() == "n4{g1}");
  s.pass(1ms);
  s.call({g1, 1s, {write_of(0)}, {{token{5}, true, {}}, {token{6}, false, {}}}});
  CHECK(s.replies() == "n4{g1 no_quorum 8#0 refused no_quorum query 5 no_quorum}");
  CHECK(s.take_list<queries>().size() == 1);

  s.view.health = {{n2, {true, false, disk_level::full}}, {n3, {true, false, disk_level::spent}}};
  s.show();
  auto freeing = write_of(2);
  freeing.frees_space = true;
  s.call({g1, 1s, {write_of(1), freeing}});
  CHECK(s.replies() == "n4{g1 disk_full 8#1 refused disk_full}");
}

TEST_CASE("a member that the row's sets do not list refuses writes when its fellow members are full") {
  // A move from n3 to n4 has changed the members, and was given up before the map learned of that.
  service_fixture s{{n4, boot_id{1}}};
  auto keyspace = keyspace_on({n1, n2, n3}, 1);
  auto row = *keyspace.shards.at(0);
  row.set_plan(row.stable_plan() + 2);
  row.add_holders()->set_id(n4.value);
  keyspace.shards = {std::make_shared<const shards::Shard>(row)};
  s.view = view_with({keyspace});
  const replica_report report{replica_state::serving, epoch_id{row.stable_epoch() + 1}, {n1, n2, n4}};
  auto second_full = n4;
  SUBCASE("its epoch is reported") {
    s.view.reports[n4] = std::make_shared<const node_report>(node_report{{{g1, report}}});
  }
  SUBCASE("its epoch is not reported yet") {
    second_full = n1;
  }
  s.view.health = {{n2, {true, false, disk_level::full}}};
  s.show();
  s.call({g1});
  CHECK(s.replies() == "n4{g1}");
  s.view.health[second_full] = {true, false, disk_level::full};
  s.show();
  s.call({g1, 1s, {write_of(0)}});
  CHECK(s.replies() == "n4{g1 disk_full 8#0 refused disk_full}");
}

TEST_CASE("the calls of a dead router expire and free their room") {
  service_fixture s{{n1, boot_id{1}, 1}};
  s.call({g1, 1s, {write_of(0), write_of(1)}, {{token{5}, true, {}}}, {{token{6}}}});
  CHECK(s.replies() == "n4{g1 8#1 refused overloaded}");
  s.pass(2s);
  CHECK(s.take<withdraw>().at(0).message.ids == std::vector{in_8(0)});
  CHECK(s.take<drop_queries>().at(0).group == g1);
  s.call({g1, 1s, {write_of(1)}});
  CHECK(s.replies() == "");
  s.pass(10s);
  CHECK(s.take<feed_credit>().at(0).message.stop);
  CHECK(!s.has_timers());
}

TEST_CASE("a client that names another caller's command ID learns nothing and disturbs nothing") {
  service_fixture s;
  const auto intrude = [&](std::uint64_t number) {
    s.on(n1, shard_calls{9, {{g1, 1s, {write_of(number, "user/eve")}}}, true});
  };
  s.call({g1, 1s, {write_of(0, "user/alice")}});
  intrude(0);
  CHECK(s.replies() == "n1{g1 8#0 refused overloaded}");
  s.on(n1, outcomes{{{.id = in_8(0), .code = errc::session_expired, .body = {}, .only_for = "user/eve"}}},
       g1);
  intrude(1);
  s.on(n1, outcomes{{{in_8(1), errc::ok, payload{"of alice"}}}, some_batch}, g1);
  CHECK(s.replies() == "");
}

TEST_CASE("over a faulty network, replies are true and a stream has no gap or repeat") {
  std::map<errc, std::size_t> codes;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    faulty_cluster cluster{seed};
    for (int i = 0; i < 300; ++i)
      cluster.step(true);
    for (const auto node : {n1, n2, n3})
      cluster.set_member(node, true);
    for (int i = 0; i < 400; ++i)
      cluster.step(false);
    CHECK(cluster.replies.size() == cluster.submitted);
    for (const auto& [id, code] : cluster.replies) {
      const auto times = std::ranges::count(cluster.log, std::to_string(id));
      CHECK((code == errc::unknown_outcome ? times <= 1 : times == (code == errc::ok ? 1 : 0)));
      ++codes[code];
    }
    CHECK(cluster.streamed == cluster.log);
  }
  CHECK(codes[errc::ok] > 5 * codes[errc::unknown_outcome]);
  CHECK(codes[errc::unknown_outcome] > 0);
}

}  // namespace quorate::testing::routing::shard_service_test
