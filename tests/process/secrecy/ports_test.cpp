// SPDX-License-Identifier: BSD-3-Clause
// A response depends only on what its user may read: two real nodes, through each of their ports.
#include "runtime/client/keyspace_client.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/shards/shard_scope.hpp"
#include "tests/built_files.hpp"
#include "tests/process/secrecy/etcd_calls.hpp"
#include "tests/process/secrecy/exceptions.hpp"
#include "tests/process/secrecy/http_calls.hpp"

#include <doctest/doctest.h>

#include <future>

namespace quorate::testing::secrecy::ports_test {

namespace {

/// Alice's connection to a node's port for C++ clients.
class alice_client {
public:
  alice_client(twin_node& node, const certificates& certs) : client_(options_for(node, certs)) {}

  raw_response send(const raw_request& r) {
    std::promise<client::answer> result;
    const auto done = [&result](const client::answer& answer) { result.set_value(answer); };
    if (r.keyspace.empty() && r.is_query)
      client_.query(r.body, done);
    else if (r.keyspace.empty())
      client_.submit(r.key, payload{r.body}, r.idempotency, done);
    else if (r.is_query)
      part_of(r.keyspace, r.shard).query(r.key, r.body, done);
    else
      part_of(r.keyspace, r.shard).submit(r.key, payload{r.body}, r.idempotency, done);
    const auto answer = result.get_future().get();
    const std::string body{(answer.shown.empty() ? answer.body : answer.shown).view()};
    if (answer.code == errc::ok)
      return {true, body};
    return {false, std::string{to_string(answer.code)} + " " + body};
  }

  /// The changes of the key-value store from its beginning up to the value "the end".
  std::string history(const std::string& keyspace, std::uint32_t shard) {
    std::string text;
    std::promise<void> complete;
    auto ended = false;
    const auto follower = [&](const feed_part& part) {
      for (const auto& row : part.rows)
        text += comparable_changes(row.bytes.view());
      const auto is_last = part.code != errc::ok || text.find("\"the end\"") != std::string::npos;
      if (is_last && !std::exchange(ended, true))
        complete.set_value();
    };
    const auto stream = keyspace.empty() ? client_.follow(key_value_service, 2, follower)
                                         : part_of(keyspace, shard).follow(key_value_service, 2, follower);
    complete.get_future().wait_for(response_timeout);
    client_.unfollow(stream);
    REQUIRE(text.find("\"the end\"") != std::string::npos);
    return text;
  }

private:
  static client_options options_for(twin_node& node, const certificates& certs) {
    auto options = client_options::to("processes", "127.0.0.1:" + std::to_string(node.cluster().peer_port(1)),
                                      certs.file("alice"));
    options.limits.deadline = response_timeout;
    return options;
  }
  keyspace_client part_of(const std::string& keyspace, std::optional<std::uint32_t> shard) {
    return shard ? client_.keyspace(keyspace).shard(*shard) : client_.keyspace(keyspace);
  }

  client client_;
};

/// Returns the fields of ranges and puts that no successful request has set. The test of the state machines has
/// enough requests to reach all other fields.
std::string compare_raw_requests(twin_stores& twins, const twin_stores::sender& send) {
  field_coverage coverage;
  return repeat_until_covered(3, [&] {
    twins.run_round(250, [&] { twins.compare_raw_request(send, coverage); });
    return coverage.missing(*kvs::msg::Range::descriptor()) + coverage.missing(*kvs::msg::Put::descriptor());
  });
}

std::string compare_client_requests(twin_stores& twins, twin_nodes& nodes, const certificates& certs) {
  std::array clients{alice_client{nodes[0], certs}, alice_client{nodes[1], certs}};
  auto missing = compare_raw_requests(
      twins, [&](std::size_t twin, const raw_request& request) { return clients[twin].send(request); });
  for (const std::string keyspace : {"", "open"})
    twins.compare("the event stream of the keyspace \"" + keyspace + "\"", [&](std::size_t twin) {
      auto last = put_request("shop/{a}end", "the end");
      last.keyspace = keyspace;
      twins.send_as_admin(twin, last);
      return clients[twin].history(keyspace, shard_of(last.key, keyspace_shards));
    });
  return missing;
}

}  // namespace

TEST_CASE("secrecy: no port shows or changes other users' data") {
  const certificates certs{cli_program()};
  REQUIRE(certs.change({"user", "processes", "alice"}));
  const twin_options options{true,
                             bank_messages{"bank.Deposit", "bank.GetBalance", "bank.Count", "bank.Wipe"}};
  for (const auto seed : chosen_seeds(20)) {
    INFO("replay: QUORATE_SEED=" << seed);
    twin_nodes nodes{twin_node{certs}, twin_node{certs}};
    twin_stores twins{seed, nodes[0], nodes[1], options};
    const auto check_port = [&](const std::string& port, const std::function<std::string()>& compare) {
      INFO(port);
      try {
        const auto never_succeeded = compare();
        CHECK(never_succeeded == std::string{});
      } catch (const influence& violation) {
        FAIL(std::string{violation.what()});
      }
    };
    check_port("HTTP, raw requests", [&] {
      return compare_raw_requests(twins, [&](std::size_t twin, const raw_request& request) {
        return nodes[twin].send("alice", request);
      });
    });
    check_port("C++", [&] { return compare_client_requests(twins, nodes, certs); });
    check_port("etcd", [&] { return compare_etcd_calls(twins, nodes); });
    check_port("HTTP", [&] { return compare_http_calls(twins, nodes); });
    for (auto& node : nodes)
      CHECK(node.cluster().trouble() == std::string{});
  }
}

}  // namespace quorate::testing::secrecy::ports_test
