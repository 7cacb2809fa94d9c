// SPDX-License-Identifier: BSD-3-Clause
// Directed simulations of a split, with a fault at each of its steps.
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "tests/shards/backup_operator.hpp"
#include "tests/shards/group_0_disaster.hpp"
#include "tests/shards/split_scenarios.hpp"
#include "tests/tier.hpp"

namespace quorate::testing::live_split {

namespace {

/// Sends a request to "k" at a time. It must succeed, and the function gets its response.
using request_scheduler =
    std::function<void(duration, client_request, std::function<void(std::string_view)>)>;

/// Adds the requests that `script` schedules to a run.
options with_own_requests(const std::function<void(const request_scheduler&)>& script) {
  options how;
  how.without = {"delivery", "execution", "routing"};  // they know only the history's writes
  how.drive = [script](cluster& nodes, sim_context& around) {
    script([&](duration at, client_request request, const std::function<void(std::string_view)>& done) {
      request.shards.keyspace = "k";
      request.timeout = 1s;
      const auto on_reply = [at, done](const client_reply& reply) {
        CHECK_MESSAGE(reply.code == errc::ok, "at " << at / 1ms << " ms: " << std::string{reply.body.view()});
        done(reply.body.view());
      };
      around.events.at(at, [&nodes, request, on_reply] { nodes.request(0, request, on_reply); });
    });
  };
  return how;
}

}  // namespace

TEST_CASE("a quiet split fails no request, and pauses none for long") {
  for (const auto& [from, to] : {std::pair{1U, 2U}, {3U, 6U}, {1U, 8U}}) {
    INFO("from " << from << " to " << to << " shards");
    for (const auto& result : run_directed(quiet_split(0, from, to, to == 8 ? 4s : 2500ms))) {
      CHECK(shards_at_end(result) == to);
      CHECK(times(result, "a clone is durable") >= 2 * 2 * (to - from));
      check_served(result, 250ms);
    }
  }
}

TEST_CASE("a split log continues its indices, and its streams have no gap") {
  auto plan = quiet_split(1, 2, 4);
  plan.keyspaces[0].machine = "append_log";
  for (const auto& result : run_directed(plan)) {
    CHECK(shards_at_end(result) == 4);
    check_served(result, 250ms);
  }
}

TEST_CASE("the children of a split spread over further nodes") {
  auto plan = quiet_split(2, 1, 4);
  plan.observers = 3;
  for (const auto& result : run_directed(plan)) {
    std::set<std::uint32_t> nodes;
    for (const auto& row : result.map->rows())
      for (const auto& node : row->target())
        nodes.insert(node.id());
    CHECK(nodes.size() == 6);
    check_served(result, 1s);
  }
}

TEST_CASE("a split survives a crash at each step") {
  std::uint64_t seed = 0;
  std::uint64_t interrupted = 0;
  for (const std::string event : {"it is requested", "a shard is prepared", "a keyspace doubles",
                                  "a parent is sealed", "a clone begins", "a clone is durable",
                                  "a parent is succeeded", "a child is pruned", "a parent is removed"})
    for (const std::size_t victims : {1U, 3U}) {
      INFO(victims << " nodes crash when " << event);
      auto plan = quiet_split(++seed, 1, 2, event == "a parent is removed" ? 8s : 3500ms);
      plan.clients.think_max = 100ms;
      options how;
      how.drive = [&](cluster& nodes, sim_context& around) {
        at_event(around, event, [&] {
          for (std::size_t i = 0; i < victims; ++i) {
            auto& victim = nodes.node((seed + i) % nodes.size());
            victim.crash();
            around.events.after(50ms, [&victim] {
              if (victim.can_start())
                victim.start();
            });
          }
        });
      };
      for (const auto& result : run_directed(plan, how)) {
        CHECK(shards_at_end(result) == 2);
        CHECK(result.count.starts >= 3 + victims);
        interrupted += times(result, "a crash interrupts a clone");
      }
    }
  CHECK((interrupted > 0 || run_options_of_environment().one_run()));
}

TEST_CASE("a cancelled split leaves the keyspace as it was") {
  // One shard has lost its majority, so the split cannot get past preparing.
  auto plan = quiet_split(1, 2, 4, 4s);
  plan.observers = 1;
  plan.keyspaces[0].replicas = 2;
  plan.faults.insert(plan.faults.begin(), {1400ms, 1h, fault_kind::crash, {node_id{4}}});
  add_fault(plan, 2500ms, fault_kind::cancel_split, {1});
  for (const auto& result : run_directed(plan)) {
    CHECK(times(result, "a shard is prepared") == 1);
    CHECK(times(result, "it is cancelled") == 1);
    CHECK(shards_at_end(result) == 2);
  }
}

TEST_CASE("a drop ends a stuck split with its parents and children") {
  auto plan = quiet_split(0, 2, 4, 3s);
  add_fault(plan, 2500ms, fault_kind::drop_keyspace, {1}, 100ms);
  const auto stuck = true;
  options how;
  withhold_seals(how, stuck);
  for (const auto& result : run_directed(plan, how)) {
    CHECK(times(result, "a parent is sealed") == 1);
    CHECK(times(result, "a keyspace is dropped meanwhile") == 1);
    CHECK(shards_at_end(result) == 2);
  }
}

TEST_CASE("a stuck split stops neither requests nor backups") {
  auto plan = quiet_split(1, 2, 4, 5s);
  plan.shards.group_0_calls = 20;
  add_fault(plan, 4s, fault_kind::crash, {1, 2, 3}, 50ms);
  auto stuck = true;
  std::uint64_t backups_while_stuck = 0;
  std::optional<backup_operator> backups;
  options how;
  withhold_seals(how, stuck);
  how.drive = [&](cluster& nodes, sim_context& around) {
    backups.emplace(nodes, around, backup_operator::habits{.deaths = 0});
    around.events.at(2s, [&] { around.rare["backups"] = 0; });
    around.events.at(4s - 1ms, [&] {
      backups_while_stuck = around.rare["split: a parent is sealed"] == 1 ? around.rare["backups"] : 0;
      stuck = false;
    });
  };
  for (const auto& result : run_directed(plan, how)) {
    CHECK(backups_while_stuck >= 2);
    CHECK(shards_at_end(result) == 4);
    for (const auto& op : result.operations.list())
      if ((op.shards.part == shard_selector::scope::key || op.shards.merged) && op.invoked > 2s &&
          op.invoked < 3s)
        CHECK_MESSAGE(op.code == errc::ok, "operation " << op.number << ": " << op.result);
  }
}

TEST_CASE("a split that is requested during an upgrade begins when the level is raised") {
  auto plan = quiet_split(2, 1, 2, 4s);
  plan.level = shard_split_level - 1;
  add_fault(plan, 1600ms, fault_kind::upgrade, {1, 2, 3}, 400ms);
  for (const auto& result : run_directed(plan))
    CHECK(shards_at_end(result) == 2);
}

TEST_CASE("a write that is repeated under its idempotency key after a split is not executed again") {
  std::vector<std::optional<std::uint64_t>> revisions;
  const auto how = with_own_requests([&](const request_scheduler& send_at) {
    client_request request{{}, request_kind::write, "once", payload{kvs::put("once", "1")}};
    request.idempotency = "the first";
    for (const duration at : {1300ms, 2400ms})
      send_at(at, request,
              [&](std::string_view response) { revisions.push_back(kvs::revision_in(response)); });
  });
  for (const auto& result : run_directed(quiet_split(1, 1, 2), how)) {
    CHECK(shards_at_end(result) == 2);
    REQUIRE(revisions.size() == 2);
    CHECK(revisions[0].has_value());
    CHECK((revisions[0] == revisions[1]));
  }
}

TEST_CASE("a lease follows its tag through a split, is renewed there, and expires") {
  constexpr std::int64_t leases = 4;
  std::map<duration, std::int64_t> keys_found;
  const auto how = with_own_requests([&](const request_scheduler& send_at) {
    for (std::int64_t id = 1; id <= leases; ++id) {
      const auto key = "lock{" + std::to_string(id) + "}";
      const auto write_at = [&](duration at, const kvs::msg::Command& command) {
        send_at(at, {{}, request_kind::write, key, payload{command.SerializeAsString()}},
                [](std::string_view) {});
      };
      kvs::msg::Command of_lease;
      of_lease.set_lease_key(key);
      of_lease.mutable_grant()->set_id(id);
      of_lease.mutable_grant()->set_ttl(2);
      write_at(1200ms, of_lease);
      kvs::msg::Command attach;
      attach.mutable_put()->set_key(key);
      attach.mutable_put()->set_lease(id);
      write_at(1400ms, attach);
      of_lease.mutable_keep_alive()->add_ids(id);
      write_at(2700ms, of_lease);
      for (const duration at : {4200ms, 6500ms})
        send_at(at, {{}, request_kind::read, key, payload{kvs::get(key)}},
                [&keys_found, at](std::string_view response) {
                  keys_found[at] += kvs::value_in(response).value_or(kvs::found{}).value ? 1 : 0;
                });
    }
  });
  auto plan = quiet_split(2, 1, 4, 7s);
  plan.clients.think_max = 500ms;
  plan.subscribers = 0;
  for (const auto& result : run_directed(plan, how)) {
    CHECK(shards_at_end(result) == 4);
    CHECK(keys_found.at(4200ms) == leases);
    CHECK(keys_found.at(6500ms) == 0);
  }
}

TEST_CASE("a split keeps all writes when group 0 is recovered from before, during or after its doubling") {
  using group_0_recovery_test::split_stage;
  using enum split_stage;
  // What the recovered member knows, and how far the others have come.
  constexpr std::array<std::pair<split_stage, split_stage>, 10> cases{{{none, requested},
                                                                       {none, doubled},
                                                                       {none, sealed},
                                                                       {none, succeeded},
                                                                       {none, finished},
                                                                       {requested, sealed},
                                                                       {doubled, doubled},
                                                                       {doubled, finished},
                                                                       {sealed, succeeded},
                                                                       {succeeded, finished}}};
  const auto wanted = run_options_of_environment();
  const auto seeds = wanted.one_run() ? 0
                     : wanted.counted ? wanted.seeds
                                      : cases.size() * (full_run() ? 6 : 1);
  for (auto seed = wanted.first; seed < wanted.first + seeds; ++seed) {
    const auto [known, reached] = cases.at(seed % cases.size());
    const auto failure = group_0_recovery_test::disaster{seed, {}}.play_split(known, reached);
    CHECK_MESSAGE(failure.empty(), "QUORATE_SEEDS=1 QUORATE_FIRST="
                                       << seed << ", stages " << static_cast<int>(known) << " and "
                                       << static_cast<int>(reached) << ": " << failure);
  }
}

}  // namespace quorate::testing::live_split
