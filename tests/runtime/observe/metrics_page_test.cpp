// SPDX-License-Identifier: BSD-3-Clause
// The page of metrics and the table of their names are made of one another. QUORATE_WRITE_METRICS=1 writes the table's page.
#include "runtime/observe/metric_names.hpp"
#include "runtime/observe/metrics_page.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>

namespace quorate::metrics_page_test {

namespace {

/// Everything that can be there, with names that have to be escaped.
metric_facts full() {
  metric_facts f;
  f.page.cluster = "a \"quoted\" name\\";
  f.page.self = node_id{1};
  f.board.founded = true;
  f.board.protocol = "mencius";
  f.board.members = {{node_id{1}, "n1", disk_id{1}}, {node_id{2}, "n2", disk_id{2}}};
  f.board.peers.peers[node_id{2}].reachable = true;
  f.board.peers.peers[node_id{2}].round_trip = std::chrono::milliseconds{3};
  f.board.replica.others[node_id{2}] = 7;
  f.board.replica.lag_of_others[node_id{2}];
  f.board.balancer.of[node_id{2}];
  f.http.pages["POST /append_log"].statuses[200] = 3;
  f.http.pages["POST /append_log"].took.add(std::chrono::milliseconds{2});
  f.http.commands[errc::ok] = 3;
  f.http.commands[errc::no_quorum] = 1;
  auto& put = f.etcd.emplace().methods["etcdserverpb.KV/Put"];
  put.codes["OK"] = 2;
  put.took.add(std::chrono::milliseconds{2});
  f.certificate_end = 1.9e9;
  f.log_lines["info"] = 4;
  f.page.shards.replicas[group_id{1}] = {.keyspace = "users", .shard = 0, .asleep = true};
  f.page.shards.replicas[group_id{2}] = {.keyspace = "users", .shard = 1};
  f.page.shards.totals["users"].commands = 9;
  shards::Shard row;
  row.set_keyspace("users");
  row.set_group(1);
  keyspace_entry users{{}, {std::make_shared<const shards::Shard>(row)}};
  users.settings.set_name("users");
  shard_view view{std::make_shared<const shard_map>(shard_map::of(1, {users})),
                  std::make_shared<const wire::Epoch>(),
                  nullptr,
                  {}};
  view.reports[f.page.self] = std::make_shared<const node_report>(
      node_report{{{group_id{1}, {.state = replica_state::serving, .load = {4'096, 7, 3}}}}});
  f.page.shards.view = std::make_shared<const shard_view>(std::move(view));
  for (const auto* name : {"kv_revision", "kv_compacted_revision", "kv_keys", "kv_leases", "kv_live_bytes",
                           "kv_history_bytes", "kv_quota_bytes", "other"})
    f.machine.emplace_back(name, 5);
  f.actors.actors = {{.name = "orders", .messages = {{"Place", 3}}}, {.name = "idle", .is_workflow = true}};
  for (const auto lag : {3'000, 7'000})
    f.actors.groups.push_back({.keyspace = "shop",
                               .timers = 2,
                               .consumers = {{"orders", "\xff", actor_figures::age{lag}}},
                               .workflows = {{"checkout", 2, {{"Ship", 3, actor_figures::age{lag}}}}}});
  f.actors.groups.back().queues.push_back({.workflow = "checkout",
                                           .name = "Ship",
                                           .is_of_task_type = true,
                                           .waiting = 3,
                                           .limits = {.concurrency = 0},
                                           .group_limits = {.rate_per_second = 0.5}});
  f.programs.groups.push_back(
      {"", 0, nullptr,
       std::make_shared<program_status>(program_status{std::make_shared<wire::ProgramState>()})});
  f.pools.hosted = {{"billing", {.is_singleton = true, .leases = 1}},
                    {"sessions", {.is_virtual = true, .keys = 7}},
                    {"renderer", {.running = 4, .load = 3}}};
  f.pools.routed["renderer"].results = {{errc::ok, 5}, {errc::no_instance, 2}};
  measures_board roles;
  for (const auto& m : metric_names()) {
    const auto is_of_roles = [&](std::string_view part) { return m.name.starts_with(part); };
    if (!is_of_roles("mencius") && !is_of_roles("paxos") && !is_of_roles("raft") &&
        !is_of_roles("quarantines") && !is_of_roles("epochs") && !is_of_roles("snapshots") &&
        !is_of_roles("peer_losses") && !is_of_roles("peer_returns") && !is_of_roles("peer_restarts") &&
        !is_of_roles("peer_rtt") && !is_of_roles("role_lag"))
      continue;
    const auto kind = m.kind == metric_kind::counter     ? measure_effect::kind::event
                      : m.kind == metric_kind::histogram ? measure_effect::kind::time
                                                         : measure_effect::kind::level;
    auto name = m.name;
    for (const std::string_view end : {"_total", "_seconds"})
      if (name.ends_with(end))
        name.remove_suffix(end.size());
    roles.add({kind, name, m.labels.empty() ? node_id{} : node_id{2}, std::chrono::milliseconds{3}, 1});
  }
  // Of a protocol that somebody else has made.
  roles.add({measure_effect::kind::event, "own_things", node_id{2}, {}, 1});
  roles.add({measure_effect::kind::event, "own_things", node_id{1}, {}, 1});
  f.measures = roles.get();
  return f;
}

}  // namespace

TEST_CASE("every metric in the table is on the page, each family once, and labels are escaped") {
  const auto page = metrics_page(full());
  std::set<std::string> families;
  std::istringstream lines{page};
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with("# TYPE ")) {
      const auto name = line.substr(7, line.find(' ', 7) - 7);
      CHECK_MESSAGE(families.insert(name).second, name << " is there twice");
    }
  for (const auto& m : metric_names())
    CHECK_MESSAGE(families.contains(full_name(m.name)), m.name << " is not on the page");
  CHECK(families.size() == metric_names().size() + 2);
  CHECK(families.contains("quorate_machine_other"));
  CHECK(page.find("quorate_own_things_total{node=\"n2\"} 1") != std::string::npos);
  CHECK(page.find(R"(cluster="a \"quoted\" name\\")") != std::string::npos);
  CHECK(page.find("quorate_http_requests_total{page=\"POST /append_log\",code=\"200\"} 3") !=
        std::string::npos);
  CHECK(page.find("quorate_http_request_seconds_count{page=\"POST /append_log\"} 1") != std::string::npos);
}

TEST_CASE("shard metrics are sums by keyspace") {
  const auto page = metrics_page(full());
  CHECK(page.find(R"(quorate_shard_replicas{keyspace="users"} 2)") != std::string::npos);
  CHECK(page.find(R"(quorate_shard_keys{keyspace="users",shard="0"} 7)") != std::string::npos);
  CHECK(page.find(R"(quorate_shard_awake{keyspace="users"} 1)") != std::string::npos);
  CHECK(page.find(R"(quorate_shard_commands_total{keyspace="users"} 9)") != std::string::npos);
}

TEST_CASE("the actors' backlog is summed over shards, and their lag is the greatest") {
  const auto page = metrics_page(full());
  CHECK(page.find(R"(quorate_actor_timers{keyspace="shop"} 4)") != std::string::npos);
  CHECK(page.find(R"(quorate_actor_consumer_lag_seconds{actor="orders",consumer="ff"} 7)") !=
        std::string::npos);
}

TEST_CASE("stopped runs and overdue tasks are summed over shards, and the wait is the longest") {
  const auto page = metrics_page(full());
  for (const auto* line : {R"(quorate_workflow_stopped_runs{workflow="checkout"} 4)",
                           R"(quorate_workflow_stopped_runs{workflow="idle"} 0)",
                           R"(quorate_workflow_overdue_tasks{workflow="checkout",task="Ship"} 6)",
                           R"(quorate_workflow_task_wait_seconds{workflow="checkout",task="Ship"} 7)"})
    CHECK_MESSAGE(page.find(line) != std::string::npos, line);
}

TEST_CASE("beyond 100 named queues of a workflow, the rest share a series, except those of task types") {
  auto facts = full();
  for (int number = 0; number < 103; ++number)
    facts.actors.groups.front().queues.push_back(
        {.workflow = "checkout", .name = std::to_string(number), .waiting = 2, .is_full = number == 101});
  const auto page = metrics_page(facts);
  const auto has = [&](const std::string& name, const std::string& queue, const std::string& rest) {
    return page.contains("quorate_queue_" + name + R"({keyspace="shop",workflow="checkout",queue=")" + queue +
                         '"' + rest);
  };
  CHECK(has("waiting_tasks", "99", "} 2"));
  CHECK(!has("waiting_tasks", "100", ""));
  CHECK(has("waiting_tasks", "", "} 6"));
  CHECK(has("full", "", "} 1"));
  CHECK(!has("limit", "", ""));
  CHECK(has("waiting_tasks", "Ship", "} 3"));
  CHECK(has("limit", "Ship", R"(,limit="concurrency"} 0)"));
  CHECK(has("limit", "Ship", R"(,limit="group_rate"} 0.5)"));
  CHECK(!has("limit", "Ship", R"(,limit="rate")"));
}

TEST_CASE("pool metrics are by pool, and only singletons have leases") {
  const auto page = metrics_page(full());
  CHECK(page.find(R"(quorate_pool_load{pool="renderer"} 3)") != std::string::npos);
  CHECK(page.find(R"(quorate_pool_calls_total{pool="renderer",outcome="no_instance"} 2)") !=
        std::string::npos);
  CHECK(page.find(R"(quorate_pool_leases_total{pool="renderer"})") == std::string::npos);
  CHECK(metrics_page({}).find("quorate_pool_") == std::string::npos);
}

TEST_CASE("a node that has just started has a page, too") {
  const auto page = metrics_page({});
  CHECK(page.find("quorate_founded 0") != std::string::npos);
}

TEST_CASE("docs/reference/metrics.md is the table of metrics") {
  const auto path = testing::source_dir() + "/docs/reference/metrics.md";
  if (std::getenv("QUORATE_WRITE_METRICS") != nullptr)
    std::ofstream{path} << metrics_text();
  std::ifstream file{path};
  std::ostringstream kept;
  kept << file.rdbuf();
  CHECK_MESSAGE(kept.str() == metrics_text(), "write it anew with QUORATE_WRITE_METRICS=1");
}

}  // namespace quorate::metrics_page_test
