// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/map_editor.hpp"
#include "runtime/shards/map_keys.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

namespace quorate::testing::shard_map_test {

using namespace map_fixture;

TEST_CASE("a new keyspace has stable rows with their own groups and first epochs") {
  stored_map m{4};
  REQUIRE(m.run(creation("users", {{3, 1, 2}, {2, 3, 4}})) == errc::ok);
  const auto row = m.row("users");
  CHECK(is_stable(*row));
  CHECK(ids_in(row->target()) == ids{3, 1, 2});
  CHECK(ids_in(row->first().members()) == ids{1, 2, 3});
  CHECK(row->first().members(0).disk() == 101);
  CHECK(row->first().plan() == m.map->version());
  CHECK(row->first().level() == shards_level);
  CHECK(row->group() == 1);
  CHECK(m.row("users", 1)->group() == 2);
  CHECK(shard_map::version_in(m.state) == 1);
  CHECK_FALSE(m.map->was_removed(group_id{1}));
  CHECK_FALSE(m.map->was_removed(group_id{3}));
}

TEST_CASE("a refused change of the shard map leaves no trace") {
  stored_map m{3};
  REQUIRE(m.run(creation("users", {{1, 2, 3}})) == errc::ok);
  const auto before = m.map;
  CHECK(m.run(creation("users", {{1}})) == errc::epoch_changed);
  CHECK(m.run(creation("other", {{1}, {9}})) == errc::epoch_changed);
  CHECK(m.run(creation("other", {{1, 1}})) == errc::invalid_command);
  CHECK(m.run(creation("Other/x", {{1}})) == errc::invalid_command);
  CHECK(m.run(creation("other", std::vector<ids>(limits::replicas_of_node_max, ids{1}))) ==
        errc::epoch_changed);
  CHECK(m.run({}) == errc::invalid_command);
  CHECK(m.execute("\xff\xff").code == errc::invalid_command);
  CHECK(m.map == before);
  CHECK_FALSE(m.map->was_used("other"));
}

TEST_CASE("plans only add holders, and only a report for the current plan removes them") {
  stored_map m{5};
  REQUIRE(m.run(creation("users", {{1, 2, 3}})) == errc::ok);
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 4})) == errc::ok);
  const auto overtaken = finishing(*m.row("users"));
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 5})) == errc::ok);
  const auto before = m.map;
  CHECK(m.run(overtaken) == errc::ok);
  CHECK(m.map == before);
  CHECK(ids_in(m.row("users")->holders()) == ids{1, 2, 3, 4, 5});

  // Going back to the stable members is a plan like any other.
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 3})) == errc::ok);
  CHECK_FALSE(is_stable(*m.row("users")));
  CHECK(m.row("users")->holders_size() == 5);
  REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
  CHECK(is_stable(*m.row("users")));
  CHECK(ids_in(m.row("users")->holders()) == ids{1, 2, 3});
  CHECK(m.row("users")->stable_epoch() == 1);

  REQUIRE(m.run(moving(*m.map, *m.row("users"), {2, 1, 3})) == errc::ok);
  CHECK(is_stable(*m.row("users")));
  CHECK(m.row("users")->target(0).id() == 2);
}

TEST_CASE("of two plans from one version the first counts, but a report invalidates none") {
  stored_map m{5};
  REQUIRE(m.run(creation("users", {{1, 2, 3}, {1, 2, 3}})) == errc::ok);
  const auto rival = moving(*m.map, *m.row("users"), {1, 2, 5});
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 4})) == errc::ok);
  CHECK(m.run(rival) == errc::epoch_changed);
  const auto next = moving(*m.map, *m.row("users", 1), {1, 2, 5});
  REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
  CHECK(m.run(next) == errc::ok);

  const auto second_drain = draining(*m.map, 3);
  REQUIRE(m.run(draining(*m.map, 5)) == errc::ok);
  CHECK(m.run(second_drain) == errc::epoch_changed);
  CHECK(m.run(moving(*m.map, *m.row("users"), {1, 2, 5})) == errc::epoch_changed);
}

TEST_CASE("a dropped keyspace keeps its name until every shard has ended") {
  stored_map m{3};
  const auto create = creation("users", {{1, 2, 3}, {1, 2, 3}});
  REQUIRE(m.run(create) == errc::ok);
  const auto drop = dropping(*m.map, "users", false);
  const auto forced = dropping(*m.map, "users", true);
  REQUIRE(m.run(drop) == errc::ok);
  REQUIRE(m.run(finishing(*m.row("users", 0))) == errc::ok);
  CHECK(m.run(create) == errc::epoch_changed);
  CHECK_FALSE(m.map->was_removed(group_id{1}));
  REQUIRE(m.run(finishing(*m.row("users", 1))) == errc::ok);
  CHECK(m.map->find("users") == nullptr);
  CHECK(m.loaded().was_removed(group_id{1}));
  CHECK(m.loaded().was_used("users"));

  auto configured = create;
  configured.mutable_create()->set_once(true);
  CHECK(m.run(configured) == errc::ok);
  CHECK(m.map->find("users") == nullptr);
  REQUIRE(m.run(create) == errc::ok);
  CHECK(m.row("users")->group() == 3);
  // Late copies of the drops are not for the successor.
  CHECK(m.run(drop) == errc::ok);
  CHECK(m.run(forced) == errc::ok);
  CHECK_FALSE(m.row("users")->dropping());
  REQUIRE(m.run(dropping(*m.map, "users", true)) == errc::ok);
  CHECK(m.map->was_removed(group_id{4}));
}

TEST_CASE("a row with a new group marks the old group as replaced") {
  stored_map m{3};
  REQUIRE(m.run(creation("users", {{1, 2, 3}})) == errc::ok);
  map_editor editor{*m.map, m.record, 9};
  const auto members = std::get<0>(editor.resolve(ids{2}));
  editor.put(editor.new_row(m.map->find("users")->settings, 0, members));
  store_batch writes;
  const auto map = std::move(editor).finish(writes);
  REQUIRE(!m.state.write(writes, log_index{9}));
  CHECK(dump(m.loaded()) == dump(*map));
  CHECK(m.loaded().was_replaced(group_id{1}));
  CHECK(map->was_removed(group_id{1}));
  CHECK_FALSE(map->was_replaced(group_id{2}));
}

TEST_CASE("a restore replaces only a shard without a majority, which serves once it has all replicas") {
  stored_map m{3};
  REQUIRE(m.run(creation("other", {{1}})) == errc::ok);
  shards::Command command;
  auto& restore = *command.mutable_restore();
  *restore.mutable_keyspace() = creation("users", {{1, 2}, {1, 2}}).create().keyspace();
  restore.set_node(2);
  restore.set_upload(7);
  restore.set_start(40);
  const auto available = [&](std::size_t shard) {
    return status_of(*m.map->find("users"), *m.map, m.record).shards[shard].available;
  };
  REQUIRE(m.run(command) == errc::ok);
  const auto group = m.row("users")->group();
  CHECK(m.row("users")->first().start() == 40);
  CHECK(m.row("users", 1)->lost());
  CHECK(m.run(command) == errc::ok);
  CHECK(m.row("users")->group() == group);
  REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
  CHECK_FALSE(available(0));
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {2, 3})) == errc::ok);
  REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
  CHECK(available(0));

  restore.set_upload(8);
  CHECK(m.run(command) == errc::precondition_failed);
  REQUIRE(m.run(unheard(*m.map, {3})) == errc::ok);
  CHECK(m.run(command) == errc::ok);
  CHECK(m.map->was_replaced(group_id{group}));
  restore.set_upload(9);
  restore.mutable_keyspace()->set_shards(3);
  CHECK(m.run(command) == errc::keyspace_exists);
}

TEST_CASE("a keyspace that was restored with more shards marks each of them as split") {
  stored_map m{3};
  shards::Command command;
  auto& restore = *command.mutable_restore();
  *restore.mutable_keyspace() = creation("users", {{1}, {1}}).create().keyspace();
  restore.mutable_keyspace()->set_split_from(1);
  restore.set_node(2);
  restore.set_upload(7);
  restore.set_start(40);
  REQUIRE(m.run(command) == errc::ok);
  CHECK(m.map->find("users")->settings.split_from() == 1);
  CHECK(m.row("users")->split_from() == 1);
  // The snapshot of an empty shard knows of no split.
  restore.mutable_keyspace()->clear_split_from();
  restore.set_shard(1);
  restore.set_upload(8);
  REQUIRE(m.run(command) == errc::ok);
  CHECK(m.row("users", 1)->split_from() == 1);
}

TEST_CASE("a shard map with a missing or damaged row does not load") {
  for (const auto erase : {true, false}) {
    stored_map m{3};
    REQUIRE(m.run(creation("users", {{1}, {2}})) == errc::ok);
    store_batch damage;
    if (erase)
      damage.erase(map_keys::of(map_keys::row, group_id{2}));
    else
      damage.put(map_keys::of(map_keys::row, group_id{2}), "\xff");
    REQUIRE(!m.state.write(damage, log_index{5}));
    CHECK(std::holds_alternative<failure>(shard_map::load(m.state)));
  }
}

TEST_CASE("a keyspace's status says why a move waits") {
  using names = std::vector<std::string>;
  stored_map m{4};
  const auto status = [&] { return status_of(*m.map->find("users"), *m.map, m.record); };
  REQUIRE(m.run(creation("users", {{2, 1, 3}})) == errc::ok);
  CHECK(status().stable);
  CHECK(status().shards[0].why == "");
  REQUIRE(m.run(draining(*m.map, 3)) == errc::ok);
  CHECK_FALSE(status().stable);
  CHECK(status().shards[0].why == "waiting for a node that can take over from n3");
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {2, 1, 4})) == errc::ok);
  CHECK(status().shards[0].members == names{"n2", "n1", "n3"});
  CHECK(status().shards[0].target == names{"n2", "n1", "n4"});
  CHECK(status().shards[0].why == "copying to n4");
  REQUIRE(m.run(unheard(*m.map, {1, 4})) == errc::ok);
  CHECK(status().shards[0].why == "waiting for n4 to become reachable");
  CHECK(status().shards[0].available);
  REQUIRE(m.run(unheard(*m.map, {1, 3})) == errc::ok);
  CHECK(status().shards[0].why == "no majority of its members is reachable; waiting for n1, n3");
  CHECK_FALSE(status().shards[0].available);
}

TEST_CASE("a restore gives no node more than its limit of replicas") {
  stored_map m{3};
  REQUIRE(m.run(creation("full", std::vector<ids>(limits::replicas_of_node_max, ids{1}))) == errc::ok);
  shards::Command command;
  auto& restore = *command.mutable_restore();
  *restore.mutable_keyspace() = creation("users", {{1}}).create().keyspace();
  restore.set_upload(7);
  restore.set_start(1);
  restore.set_node(1);
  CHECK(m.run(command) == errc::too_few_nodes);
  CHECK(m.map->find("users") == nullptr);
  restore.set_node(2);
  CHECK(m.run(command) == errc::ok);
}

}  // namespace quorate::testing::shard_map_test
