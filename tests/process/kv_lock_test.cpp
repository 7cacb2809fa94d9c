// SPDX-License-Identifier: BSD-3-Clause
// Locks and elections of the C++ client, on real nodes.
#include "runtime/client/kv_lease.hpp"
#include "runtime/client/kv_txn.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

#include <future>
#include <utility>

namespace quorate::kv_lock_test {

namespace {

using namespace std::chrono_literals;
using testing::process_cluster;

client_options options_for(const process_cluster& cluster) {
  client_options options{.cluster = "processes", .nodes = {}, .limits = {}};
  for (std::size_t n = 1; n <= cluster.size(); ++n)
    options.nodes.push_back({"127.0.0.1", cluster.peer_port(n)});
  options.on_warning = [](const std::string&) {};
  return options;
}

void check_loss_of_key(client& through) {
  kv store{through};
  std::int64_t previous_token = 0;
  for (const std::string fault : {"delete", "overwrite", "revoke"}) {
    CAPTURE(fault);
    std::promise<std::string> lost;
    // With this TTL, the test ends long before a renewal could notice anything.
    const kv_lock leader{
        through, "leader", {.ttl = 1h, .value = "n1", .on_lost = [&](const std::string& why) {
                              lost.set_value(why);
                            }}};
    CHECK(leader.token() > std::exchange(previous_token, leader.token()));
    CHECK(store.value("leader") == "n1");
    CHECK_THROWS_AS((kv_lock{through, "leader", {.timeout = 0ms}}), kv_lock_timeout);
    const auto fenced_write = kv_txn{}.created_at("leader", leader.token()).put("result", fault);
    CHECK(store.commit(fenced_write).succeeded());
    CHECK(!leader.wait_lost(1ms));

    if (fault == "delete")
      store.commit(kv_txn{}.erase("leader"));
    else if (fault == "overwrite")
      store.commit(kv_txn{}.put("leader", "n2"));
    else
      REQUIRE(store.revoke(leader.lease()).ok());
    REQUIRE(leader.wait_lost(60s));
    CHECK(!leader.held());
    CHECK(lost.get_future().get() == leader.loss());
    store.commit(kv_txn{}.erase("leader"));
    CHECK(!store.commit(fenced_write).succeeded());
  }
}

/// The holder's client loses the cluster, while another client waits for the lock.
void check_isolated_holder(const process_cluster& cluster, client& other) {
  client isolated{options_for(cluster)};
  const kv_lock first{isolated, "job", 2s};
  isolated.close();
  const kv_lock second{other, "job", 2s};
  CHECK(!first.held());
  CHECK(second.token() > first.token());
}

void check_loss_of_majority(process_cluster& cluster, client& through) {
  std::promise<void> lost;
  const kv_lock first{through, "job", {.ttl = 2s, .on_lost = [&](const std::string&) { lost.set_value(); }}};
  cluster.freeze(1);
  cluster.freeze(2);
  CHECK(lost.get_future().wait_for(60s) == std::future_status::ready);
  cluster.thaw(1);
  cluster.thaw(2);
  // The first holder still exists, but neither renews the lease nor gets the lock back.
  const kv_lock second{through, "job", {.ttl = 2s, .timeout = 60s}};
  CHECK(!first.held());
  CHECK(first.loss().find("not renewed") != std::string::npos);
}

}  // namespace

TEST_CASE("the holder of a lock notices every loss, and an expiry before the next holder starts") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  client through{options_for(cluster)};
  check_loss_of_key(through);
  check_isolated_holder(cluster, through);
  check_loss_of_majority(cluster, through);
}

}  // namespace quorate::kv_lock_test
