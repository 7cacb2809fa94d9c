// SPDX-License-Identifier: BSD-3-Clause
// Splits on small disks take only the room that was counted for them.
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_view.hpp"
#include "tests/shards/split_scenarios.hpp"

namespace quorate::testing::live_split {

namespace {

constexpr std::uint64_t ballast_bytes = 400'000;
const std::string reaches_reserve = "a child's files reach into the reserve";

/// Each keyspace is to get `shards` shards. The disks are at their reserve with `disk_bytes`.
scenario split_on_small_disks(const std::vector<std::string>& names, std::uint32_t shards,
                              std::uint64_t disk_bytes, duration lasts) {
  auto plan = quiet_split(0, 1, shards, lasts);
  plan.clients.think_max = 1s;
  plan.clients.timeout_min = plan.clients.timeout_max = 1s;
  plan.shards.keep_parents_for = 1500ms;
  plan.subscribers = 0;
  for (const auto& name : names)
    if (name != "k") {
      plan.keyspaces.emplace_back(plan.keyspaces.front()).name = name;
      plan.faults.emplace_back(plan.faults.front()).keyspace = name;
    }
  for (const std::uint32_t place : {1U, 2U, 3U})
    plan.faults.insert(plan.faults.begin(), {0s, lasts, fault_kind::low_disk, {node_id{place}}, disk_bytes});
  return plan;
}

/// Writes `ballast_bytes` to each keyspace, nine tenths of them as history.
options with_ballast(options how = {}) {
  how.without = {"delivery", "execution", "routing"};  // they know only the history's writes
  how.drive = [](cluster& nodes, sim_context& around) {
    constexpr std::uint64_t writes = 160;
    for (const auto& keyspace : around.plan.keyspaces)
      for (std::uint64_t i = 0; i < writes; ++i) {
        const auto key = "ballast" + std::to_string(i % 16);
        client_request request{
            {}, request_kind::write, key, payload{kvs::put(key, std::string(ballast_bytes / writes, 'b'))}};
        request.shards.keyspace = keyspace.name;
        request.timeout = 1s;
        around.events.at(300ms + i * 1ms, [&nodes, request] {
          nodes.request(0, request, [](const client_reply& reply) { CHECK(reply.code == errc::ok); });
        });
      }
  };
  return how;
}

/// The planners see every disk as free as it was before the first split.
options with_planners_that_forget_splits() {
  options how;
  plant(how, role_kind::planner, [](const role_identity&) {
    const auto pretend = [](planner_view& update) {
      auto view = *update.view;
      for (auto& [node, report] : view.reports) {
        auto roomy = *report;
        roomy.room.free_bytes = 100 * ballast_bytes;
        report = std::make_shared<const node_report>(std::move(roomy));
      }
      update.view = std::make_shared<const shard_view>(std::move(view));
    };
    return defect{nullptr, [pretend](node_id&, box& message) {
                    change<planner_view>(message, pretend);
                    return true;
                  }};
  });
  return how;
}

void check_disks_kept_room(const report& result) {
  CHECK(times(result, reaches_reserve) == 0);
  CHECK(std::ranges::count(result.operations.list(), errc::disk_full, &operation::code) == 0);
}

/// Adds a look at the map just before the disks become unlimited.
options with_last_map(options how, shared_map& map) {
  how.drive = [&map, first = how.drive](cluster& nodes, sim_context& around) {
    if (first)
      first(nodes, around);
    around.events.at(around.plan.faults_for - 1ms, [&] { map = around.shards->map(); });
  };
  return how;
}

}  // namespace

TEST_CASE("keyspaces that fit on the disks only one split at a time take turns") {
  // Four keyspaces leave room for one split, and not for four.
  auto plan = split_on_small_disks({"k", "l", "m", "n"}, 2, 76 * ballast_bytes / 10, 20s);
  shared_map map;
  for (const auto& result : run_directed(plan, with_last_map(with_ballast(), map))) {
    check_disks_kept_room(result);
    CHECK(map->rows().size() == 8);
  }
  plan.seed = 1;
  CHECK(times(run(plan, protocol_of(1), with_ballast(with_planners_that_forget_splits())), reaches_reserve) >
        0);
}

TEST_CASE("a keyspace that is mostly history does not multiply it") {
  auto plan = split_on_small_disks({"k"}, 8, 4 * ballast_bytes, 14s);
  std::size_t shards_on_small_disks = 8;
  SUBCASE("from feature level 9 on") {}
  SUBCASE("below it, where the split waits for room") {
    plan.level = divided_history_level - 1;
    plan.faults.front().amount = plan.faults[1].amount = plan.faults[2].amount = 5 * ballast_bytes;
    shards_on_small_disks = 2;
  }
  shared_map map;
  for (const auto& result : run_directed(plan, with_last_map(with_ballast(), map))) {
    check_disks_kept_room(result);
    CHECK(map->rows().size() == shards_on_small_disks);
  }
}

TEST_CASE("a parent is not sealed while the disks are full, and keeps serving reads") {
  auto plan = quiet_split(0, 2, 4, 5s);
  for (const std::uint32_t place : {1U, 2U, 3U})
    add_fault(plan, 2500ms, fault_kind::low_disk, {place}, 2s);
  auto stuck = true;
  std::uint64_t sealed_while_full = 0;
  options how;
  withhold_seals(how, stuck);
  how.drive = [&](cluster& nodes, sim_context& around) {
    stuck = true;
    // A restart delivers the assignments again.
    around.events.at(2800ms, [&] {
      stuck = false;
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        nodes.node(i).crash();
        around.events.after(50ms, [&node = nodes.node(i)] { node.start(); });
      }
    });
    around.events.at(4500ms - 1ms, [&] { sealed_while_full = around.rare["split: a parent is sealed"]; });
  };
  for (const auto& result : run_directed(plan, how)) {
    CHECK(sealed_while_full == 1);
    CHECK(shards_at_end(result) == 4);
    for (const auto& op : result.operations.list())
      if (op.kind == request_kind::read && op.shards.part == shard_selector::scope::key &&
          op.invoked > 3500ms && op.invoked < 4400ms)
        CHECK(op.code == errc::ok);
  }
}

}  // namespace quorate::testing::live_split
