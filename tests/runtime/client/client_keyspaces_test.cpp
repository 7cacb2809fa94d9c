// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_keyspaces.hpp"

#include "actors/bytes.hpp"
#include "runtime/client/in_process_backend.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "tests/harness/caf/deterministic_system.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::client_keyspaces_test {

using namespace std::chrono_literals;

TEST_CASE("a client dials a shard's holders, and fetches the routes again after moved") {
  client_keyspaces keyspaces{{.client = 1, .limits = {}}};
  keyspaces.connected(0, node_id{1}, 0s);
  backend::request get{.is_query = true, .routing_key = "a", .body = {}, .done = {}, .shards = {"users"}};
  keyspaces.submit(token{1}, get, 0s);
  const auto answer_lookup = [&](node_id holder, std::uint64_t version) {
    const keyspace_routes routes{"users", "m", 0, version, false, {{group_id{1}, version, {holder}, 1}}};
    const auto id = keyspaces.take(0s).lookups.at(0).second.id;
    keyspaces.on({1, id, errc::ok, {}, routes, {{holder, "n", "host:" + text(holder)}}}, 0s);
  };
  answer_lookup(node_id{1}, 1);
  const auto query = keyspaces.take(0s).calls.at(0).second.list.at(0).queries.at(0).id;
  keyspaces.on(
      0, {1, {{.group = group_id{1}, .status = shard_status{false}, .answers = {{query, errc::moved, {}}}}}},
      0s);
  answer_lookup(node_id{2}, 2);
  CHECK(keyspaces.take(0s).addresses_changed);
  CHECK(keyspaces.addresses() == std::set<std::string>{"host:n2"});
  keyspaces.connected(1, node_id{2}, 0s);
  const auto again = keyspaces.take(0s).calls.at(0);
  CHECK(again.first == 1);
  CHECK(again.second.list.at(0).queries.size() == 1);
}

TEST_CASE("a keyspace write gets unknown_outcome only after the earlier writes have their responses") {
  const group_id group{1};
  const std::vector<node_id> holders{node_id{1}, node_id{2}, node_id{3}};
  client_keyspaces keyspaces{{.client = 1, .limits = {}}};
  for (std::size_t i = 0; i < holders.size(); ++i)
    keyspaces.connected(i, holders[i], 0s);
  for (const std::size_t i : {0U, 1U}) {
    backend::request put{.routing_key = "a", .body = payload{"v"}, .done = {}, .shards = {"users"}};
    keyspaces.submit(token{i}, put, 0s);
  }
  const keyspace_routes routes{"users", "m", 0, 1, false, {{group, 1, holders, 3}}};
  keyspaces.on({1, keyspaces.take(0s).lookups.at(0).second.id, errc::ok, {}, routes, {}}, 0s);
  const auto [first, opening] = keyspaces.take(0s).calls.at(0);
  std::string session;
  put_little(session, std::uint64_t{77});
  const outcome opened{opening.list.at(0).commands.at(0).what.id, errc::ok, payload{session}};
  keyspaces.on(first, {1, {{.group = group, .outcomes = {opened}}}}, 0s);
  REQUIRE(keyspaces.take(0s).calls.size() == 1);

  keyspaces.lost(first, 1ms);
  const auto [second, retry] = keyspaces.take(1ms).calls.at(0);
  const auto& writes = retry.list.at(0).commands;
  keyspaces.on(second, {1, {{.group = group, .refusals = {{writes.at(1).what.id, errc::forbidden, {}}}}}},
               2ms);
  // By then the denied write no longer waits for a response to its first copy.
  CHECK(keyspaces.take(1s).responses.empty());
  keyspaces.on(second, {1, {{.group = group, .outcomes = {{writes.at(0).what.id, errc::ok, {}}}}}}, 1s);
  const auto responses = keyspaces.take(1s).responses;
  REQUIRE(responses.size() == 2);
  CHECK(responses[0].second.code == errc::ok);
  CHECK(responses[1].second.code == errc::unknown_outcome);
}

TEST_CASE("a client inside one node reaches the shards of other nodes through it") {
  deterministic_system det{1};
  auto spec = local_spec("append_log", 3);
  spec.keyspaces = {{.name = "users", .shards = 3, .replicas = 1}};
  {
    const local_cluster cluster{det.system(), spec, {.deterministic = true, .verify = true}};
    in_process_backend connection{det.system(),
                                  {.cluster = spec.name, .seed = 1, .awaited_keyspace = "users"}};
    connection.attach(0, cluster.client_service_of(node_id{1}));
    const auto call = [&](bool is_query, const std::string& key, std::string body) {
      const auto response = std::make_shared<std::optional<backend::response>>();
      connection.submit(backend::request{is_query,
                                         key,
                                         payload{std::move(body)},
                                         [response](const backend::response& r) { *response = r; },
                                         {},
                                         true,
                                         {"users"}});
      REQUIRE(det.run_until([&] { return response->has_value(); }, 60s));
      return response->value_or(backend::response{});
    };
    std::set<std::size_t> responders;
    for (char key = 'a'; key <= 'p'; ++key) {
      CHECK(call(false, {key}, kvs::put({&key, 1}, "value")).code == errc::ok);
      const auto read = call(true, {key}, kvs::get({&key, 1}));
      CHECK(kvs::value_in(read.body.view()).value_or(kvs::found{}).value == "value");
      responders.insert(read.responder);
    }
    CHECK(responders.size() == 3);
  }
  det.drain();
}

}  // namespace quorate::testing::client_keyspaces_test
