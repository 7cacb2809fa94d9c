// SPDX-License-Identifier: BSD-3-Clause
// Blocking calls and destructors in the callbacks of a client and of an embedded node.
#include "quorate/node.hpp"
#include "runtime/client/kv_lease.hpp"
#include "tests/api/journal.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

#include <future>

namespace api_test::callbacks {

using namespace quorate;
using namespace std::chrono_literals;

class one_node {
public:
  one_node() {
    cluster_spec spec;
    spec.name = "callbacks";
    auto& row = spec.nodes.emplace_back();
    row.name = "n1";
    row.host = "127.0.0.1";
    row.port = ports_[0];
    row.http_port = ports_[1];
    const auto on_log = [this](log_level, std::string_view) {
      if (auto* task = at_next_line.exchange(nullptr))
        (*task)();
    };
    node.emplace(system_, spec, node_options{.name = "n1", .data_dir = directory_ / "n1", .on_log = on_log});
    REQUIRE(node->wait_until_ready(60s));
  }

  [[nodiscard]] client_options address() const {
    return client_options::to("callbacks", "127.0.0.1:" + std::to_string(ports_[0]));
  }
  void cause_log_line() const {
    static_cast<void>(testing::http_client{ports_[1]}.request("PUT", "/balancer", R"({"policy":"random"})"));
  }

private:
  testing::temporary_directory directory_;
  std::vector<std::uint16_t> ports_ = testing::free_ports(2);
  caf::actor_system_config config_;
  caf::actor_system system_{config_.set("caf.scheduler.policy", "sharing")};

public:
  std::atomic<std::packaged_task<void()>*> at_next_line{nullptr};
  std::optional<embedded_node> node;
};

void in_callback(client& connection, const std::function<void()>& work) {
  const auto task = std::make_shared<std::packaged_task<void()>>(work);
  auto result = task->get_future();
  connection.query("", [task](const client::answer&) { (*task)(); });
  result.get();
}

TEST_CASE("in a client's callback its blocking calls throw, and locks can be released") {
  const one_node server;
  client connection{server.address()};
  client other{server.address()};
  kv store{connection};
  const auto users = connection.keyspace("users");
  auto lock = std::make_unique<kv_lock>(connection, "lock", 600s);
  auto lease = std::make_unique<kv_lease>(connection, 2s);
  in_callback(connection, [&] {
    CHECK_THROWS_AS(static_cast<void>(store.put("key", "1")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(store.get("key")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(store.txn(kvs::msg::Txn{})), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(store.watch(
                        "key", [](const auto&) {}, [](const auto&) {})),
                    std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(connection.settle("key", {})), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(connection.check()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(connection.close()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(users.describe()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(users.ask("key", "")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kv_lease(connection)), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kv_lock(connection, "other", 5s)), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(lock->wait_lost(1h)), std::logic_error);
    CHECK(kv{other}.put("other", "1").ok());
    // By now a renewal waits for this thread.
    std::this_thread::sleep_for(500ms);
    lease.reset();
    lock.reset();
  });
  CHECK(kv_lock{connection, "lock", kv_lock_options{.ttl = 60s, .timeout = 60s}}.held());
}

TEST_CASE("in a node's log callback its blocking calls throw") {
  std::packaged_task<void()> task;
  one_node server;
  auto& node = server.node.value();
  task = std::packaged_task<void()>{[&] {
    CHECK_THROWS_AS(static_cast<void>(node.call(node.kv(), kv_get{"key"})), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(node.remove_consumer<journal>("journal", "worker")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(node.consume<journal, Last>("journal", "worker", node.kv())),
                    std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(node.wait_until_ready(1s)), std::logic_error);
  }};
  auto result = task.get_future();
  server.at_next_line = &task;
  server.cause_log_line();
  REQUIRE(result.wait_for(30s) == std::future_status::ready);
  CHECK_NOTHROW(static_cast<void>(node.wait_until_ready(0s)));
}

}  // namespace api_test::callbacks
