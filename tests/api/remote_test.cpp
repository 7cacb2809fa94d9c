// SPDX-License-Identifier: BSD-3-Clause
#include "tests/api/effects_bank.hpp"
#include "tests/api/journal.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/process/certificates.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <fstream>

namespace api_test::remote {

using namespace quorate;
using namespace std::chrono_literals;

TEST_CASE("remote handles use TLS and tokens, and keep order and subscriptions when a node dies") {
  const testing::certificates certs{testing::cli_program()};
  REQUIRE(certs.made());
  testing::process_cluster nodes{{.more_spec = certs.spec(true)}};
  REQUIRE_MESSAGE(certs.start(nodes), nodes.report());
  const auto post = [&](const std::string& method, const std::string& path, const std::string& body) {
    return nlohmann::json::parse(certs.curl(nodes, 1, path, {"-X", method, "-d", body}));
  };
  post("PUT", "/access/roles/jobs", R"({"grants":[{"verbs":["read","write"],"prefix":"jobs/"}]})");
  post("PUT", "/access/users/alice", R"({"roles":["jobs"]})");
  std::ofstream{certs.file("alice.token")}
      << post("POST", "/access/tokens", R"({"user":"alice"})").at("token").get<std::string>();

  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  caf::actor_system system{config};
  remote_options options{
      .cluster = "processes", .identity = certs.file("alice"), .handles = {.timeout = 30s}};
  for (std::size_t n = 1; n <= 3; ++n)
    options.nodes += (n == 1 ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(nodes.peer_port(n));
  remote_cluster alice{system, options};
  options.identity = certs.file("admin");
  remote_cluster admin{system, options};

  post("PUT", "/keyspaces/plain", R"({"shards":1})");
  const auto wrong_machine = error_of(admin.call(admin.actor<journal>("a", "plain"), Last{1}));
  CHECK((wrong_machine == request_error::not_executed));
  CHECK(error_message(wrong_machine).find("services") != std::string::npos);

  const auto store = alice.kv();
  const caf::scoped_actor subscriber{system};
  REQUIRE(static_cast<bool>(
      alice.call(store, kv_subscribe{"jobs/", true, 0, caf::actor_cast<caf::actor>(subscriber)})));
  CHECK(error_cause(error_of(alice.call(store, kv_subscribe{"", true}))) == "forbidden");

  // The responses to plain sends arrive as ordinary messages, in order.
  const caf::scoped_actor sender{system};
  int written = 0;
  int notified = 0;
  // In round 0 no node dies. One command in the middle is forbidden, and its first copy may go to the victim.
  for (std::size_t victim = 0; victim <= 3; ++victim) {
    constexpr int burst = 100;
    constexpr int forbidden = burst / 2;
    for (int i = 0; i < burst; ++i)
      sender->send(store,
                   i == forbidden ? kv_put{"secret", ""} : kv_put{"jobs/1", std::to_string(written++)});
    if (victim > 0)
      nodes.kill9(victim);
    for (int i = 0; i < burst; ++i) {
      std::string cause;
      sender->receive([](const kv_written&) {}, [&](const caf::error& error) { cause = error_cause(error); });
      REQUIRE(cause == (i == forbidden ? "forbidden" : ""));
    }
    for (auto waiting = true; waiting && notified < written;)
      subscriber->receive(
          [&](const kv_changes& message) {
            for (const auto& change : message.changes)
              CHECK(change.item.value == std::to_string(notified++));
          },
          caf::after(30s) >> [&] { waiting = false; });
    REQUIRE(notified == written);
    REQUIRE_MESSAGE(certs.start(nodes), nodes.report());
  }
  CHECK(value_of(admin.call(admin.kv(), kv_get{"jobs/1"})).item.value_or(kv_item{}).version == written);
  CHECK(!value_of(admin.call(admin.kv(), kv_get{"secret"})).item);
}

TEST_CASE("a worker with certificates for a cluster without TLS says why it cannot start") {
  const testing::certificates certs{testing::cli_program()};
  REQUIRE(certs.made());
  testing::process_cluster nodes{{.nodes = 1}};
  REQUIRE_MESSAGE(nodes.start(), nodes.report());
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  const caf::scoped_actor worker{system};
  const auto to_worker = [&](const std::string& warning) { caf::anon_send(caf::actor{worker}, warning); };
  remote_cluster cluster{system,
                         {.nodes = "127.0.0.1:" + std::to_string(nodes.peer_port(1)),
                          .cluster = "processes",
                          .identity = certs.file("admin"),
                          .on_warning = to_worker}};
  cluster.consume_async<effects::bank, effects::Credit>("bank", "audit", caf::actor{worker});
  std::string said;
  worker->receive([&](const std::string& warning) { said = warning; }, caf::after(60s) >> [] {});
  CAPTURE(said);
  CHECK(said.starts_with("the worker \"audit\" cannot start yet"));
  CHECK(said.find("TLS") != std::string::npos);
}

}  // namespace api_test::remote
