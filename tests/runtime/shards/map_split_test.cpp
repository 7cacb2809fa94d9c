// SPDX-License-Identifier: BSD-3-Clause
// How the shard map splits a keyspace, and what drops, restores and claims do to a split.
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/map_split.hpp"
#include "tests/runtime/shards/split_fixture.hpp"

namespace quorate::testing::map_split_test {

using namespace split_fixture;

namespace {

shards::Command answering(const shards::Shard& row, const std::string& refusal = {}) {
  shards::Report report;
  report.set_group(row.group());
  report.set_split_step(row.split_step());
  report.set_split_refusal(refusal);
  report.set_pruned(true);
  return reporting(report);
}

shards::Command ending(const shards::Shard& row, std::uint32_t first_child) {
  shards::Report report;
  report.set_group(row.group());
  report.set_ended(true);
  report.set_first_child(first_child);
  return reporting(report);
}

shards::Command claim_from(const shards::Shard& row, std::uint32_t first_child = 0) {
  shards::Report report;
  auto& claim = *report.mutable_claim();
  *claim.mutable_row() = row;
  claim.set_epoch(row.stable_epoch());
  claim.set_plan(row.stable_plan());
  *claim.mutable_members() = row.stable_members();
  claim.set_first_child(first_child);
  return reporting(report);
}

/// The keyspace "users" with two shards.
struct two_shards : stored_map {
  two_shards() : stored_map{4} {
    record.set_level(shard_split_level);
    must(creation("users", {{1, 2, 3}, {4, 3, 2}}));
    before = backup_of(*this);
    original = map->rows();
  }

  void must(const shards::Command& command) { REQUIRE(run(command) == errc::ok); }
  bool changes(const shards::Command& command) { return execute(command.SerializeAsString()).map != nullptr; }
  [[nodiscard]] shard_row shard(std::size_t number) const { return row("users", number); }
  [[nodiscard]] shard_row parent(std::size_t number) const {
    auto found = map->find(group_id{original.at(number)->group()});
    REQUIRE((found && is_parent(*found)));
    return found;
  }
  void double_towards(std::uint32_t count) {
    must(splitting(*this, count));
    for (const auto& one : std::vector{map->rows()})
      must(answering(*one));
    must(doubling(*this));
  }
  void finish_plans() {
    for (const auto& one : std::vector{map->rows()})
      must(finishing(*one));
  }
  void restore(std::uint32_t number) {
    shards::Command command;
    auto& restore = *command.mutable_restore();
    *restore.mutable_keyspace() = users(*this);
    restore.set_shard(number);
    restore.set_node(1);
    restore.set_upload(next.value);
    restore.set_start(1);
    restore.set_replaces(shard(number)->group());
    restore.set_was_lost(shard(number)->lost());
    must(command);
  }

  map_backup before;
  std::vector<shard_row> original;
};

}  // namespace

TEST_CASE("a pruning shard names a full disk only if it waits for room") {
  two_shards m;
  m.double_towards(4);
  m.finish_plans();
  REQUIRE(m.shard(0)->pruning());
  const auto why_with_full_disk = [&](std::uint32_t full) {
    shard_view view{m.map, std::make_shared<const wire::Epoch>(m.record), nullptr, {}, true, {}, {}};
    view.health[node_id{full}].reachable = true;
    view.health[node_id{full}].disk = disk_level::full;
    for (std::uint32_t node = 1; node <= 3; ++node) {
      const replica_report replica{node == full ? replica_state::stopped : replica_state::serving};
      view.reports[node_id{node}] =
          std::make_shared<const node_report>(node_report{{{group_id{m.shard(0)->group()}, replica}}});
    }
    return status_of(*m.map->find("users"), view).shards.at(0).why;
  };
  CHECK(why_with_full_disk(4) == "splitting: it erases the keys of its sibling");
  CHECK(why_with_full_disk(1).ends_with("waiting for room there or on another node: n1 has a full disk"));
}

TEST_CASE("a split needs its feature level and a doubled count, and repeating it changes nothing") {
  two_shards m;
  for (const auto count : {0U, 3U, 6U, 2'048U})
    CHECK(m.run(splitting(m, count)) == errc::invalid_command);
  CHECK(m.run(splitting(m, 1)) == errc::epoch_changed);
  CHECK(m.run(splitting(m, 512)) == errc::too_few_nodes);
  CHECK(m.changes(splitting(m, 4)));
  CHECK_FALSE(m.changes(splitting(m, 4)));
  CHECK(m.changes(splitting(m, 4, true)));
  CHECK(m.shard(0)->split_forced());
  m.must(splitting(m, 2));
  CHECK(m.shard(0)->split_step() == 0);
  m.record.set_level(shard_split_level - 1);
  CHECK(m.run(splitting(m, 4)) == errc::invalid_command);
}

TEST_CASE("one refusal cancels a split, and late answers do not count for the next") {
  two_shards m;
  m.must(splitting(m, 4));
  const auto late = answering(*m.shard(0));
  m.must(answering(*m.shard(1), "no"));
  CHECK(users(m).split_to() == 0);
  CHECK(users(m).split_refusal() == "no");
  m.must(splitting(m, 4));
  CHECK(users(m).split_refusal().empty());
  CHECK_FALSE(m.changes(late));
  m.must(answering(*m.shard(1)));
  CHECK(m.run(doubling(m)) == errc::epoch_changed);
}

TEST_CASE("children begin on their parent's nodes, and stay there until both have taken over") {
  two_shards m;
  m.double_towards(4);
  for (std::uint32_t number = 0; number < 4; ++number) {
    CHECK(m.shard(number)->group() == m.parent(0)->first_child() + number);
    CHECK(ids_in(m.shard(number)->target()) == ids_in(m.parent(number / 2)->target()));
  }
  CHECK(m.map->held_by(node_id{1}).size() == 3);
  CHECK(m.run(moving(*m.map, *m.parent(0), {1, 2, 4})) == errc::epoch_changed);
  m.must(finishing(*m.shard(0)));
  CHECK(m.parent(0)->ended());
  CHECK(m.run(moving(*m.map, *m.shard(0), {1, 2, 4})) == errc::epoch_changed);
  CHECK_FALSE(m.changes(removing_parents(m)));
  m.must(finishing(*m.shard(1)));
  CHECK(m.changes(moving(*m.map, *m.shard(0), {1, 2, 4})));
  m.must(removing_parents(m));
  CHECK(m.map->was_removed(group_id{m.original[0]->group()}));
  CHECK(m.map->parents().size() == 1);
}

TEST_CASE("a change of the protocol during a split gives a plan only to the children") {
  two_shards m;
  m.double_towards(4);
  const auto parent = m.parent(0);
  shards::Command change;
  auto& wanted = *change.mutable_change()->mutable_keyspace() = users(m);
  wanted.set_protocol("raft");
  wanted.set_auto_shards(true);
  m.must(change);
  CHECK(users(m).auto_shards());
  CHECK(m.parent(0) == parent);
  CHECK(m.shard(0)->protocol() == "raft");
  m.finish_plans();
  CHECK_FALSE(m.map->is_splitting(*m.map->find("users")));
}

TEST_CASE("a new keyspace takes no split from its request") {
  two_shards m;
  auto create = creation("other", {{1}});
  create.mutable_create()->mutable_keyspace()->set_split_to(3);
  create.mutable_create()->mutable_keyspace()->set_split_from(7);
  m.must(create);
  CHECK_FALSE(m.map->is_splitting(*m.map->find("other")));
  CHECK(m.row("other")->split_from() == 0);
}

TEST_CASE("a drop waits for the children of sealed parents only, and a forced one for nothing") {
  two_shards m;
  m.double_towards(4);
  SUBCASE("forced") {
    m.must(dropping(*m.map, "users", true));
  }
  SUBCASE("ordered") {
    m.must(dropping(*m.map, "users", false));
    m.must(ending(*m.parent(0), 0));
    m.must(ending(*m.parent(1), m.parent(1)->first_child()));
    m.must(ending(*m.shard(2), 0));
    m.must(ending(*m.shard(3), 0));
  }
  CHECK(m.map->keyspaces().empty());
  CHECK(m.map->parents().empty());
}

TEST_CASE("a node that holds only a parent leaves only by force") {
  two_shards m;
  m.double_towards(4);
  m.finish_plans();
  for (const auto number : {2U, 3U})
    m.must(moving(*m.map, *m.shard(number), {1, 2, 3}));
  m.finish_plans();
  auto without = m.record;
  without.clear_observers();
  CHECK(check_holders_stay(*m.map, m.record, without).has_value());
  m.must(draining(*m.map, 4, true));
  CHECK_FALSE(check_holders_stay(*m.map, m.record, without).has_value());
}

TEST_CASE("a parent never serves again once one of its children is restored") {
  two_shards m;
  m.double_towards(8);
  const auto parent = m.parent(0);
  m.restore(0);
  CHECK(m.shard(0)->split_step() != 0);
  CHECK(m.shard(1)->lost());
  CHECK(m.parent(0)->lost());
  CHECK_FALSE(m.changes(finishing(*m.parent(0))));
  recover_from(m, backup_of(m));
  CHECK_FALSE(m.changes(claim_from(*parent)));
  m.restore(1);
  m.must(claim_from(*parent));
  CHECK(m.map->find(group_id{parent->group()})->keyspace() == "users-recovered");
}

TEST_CASE("a parent is set aside when both children are restored") {
  two_shards m;
  m.double_towards(4);
  m.restore(3);
  m.restore(2);
  CHECK(m.map->was_removed(group_id{m.original[1]->group()}));
  CHECK(m.loaded().was_replaced(group_id{m.original[1]->group()}));
}

TEST_CASE("a parent serves in place of its children until they have run, or are lost") {
  two_shards m;
  CHECK(serving_parent(*m.shard(0), *m.map) == nullptr);
  m.double_towards(4);
  CHECK(serving_parent(*m.shard(3), *m.map) == m.parent(1));
  m.must(finishing(*m.shard(3)));
  CHECK(serving_parent(*m.shard(2), *m.map) == nullptr);
  CHECK(serving_parent(*m.shard(3), *m.map) == nullptr);
  CHECK(is_handover_pending(*m.shard(3), *m.map));
  CHECK(serving_parent(*m.shard(0), *m.map) == m.parent(0));
  recover_from(m, backup_of(m));
  CHECK(serving_parent(*m.shard(0), *m.map) == nullptr);
}

TEST_CASE("lost children need a recovery, and are no split in progress") {
  two_shards m;
  m.double_towards(4);
  const auto described = [&] { return status_of(*m.map->find("users"), *m.map, m.record); };
  CHECK(described().split.shards == 4);
  const auto child = m.shard(3);
  SUBCASE("the map knows their replicas") {
    recover_from(m, backup_of(m));
  }
  SUBCASE("the map has missed the doubling") {
    recover_from(m, m.before);
    m.must(claim_from(*child));
  }
  CHECK(described().split.shards == 0);
  const auto why = described().shards.at(0).why;
  CHECK(why.find("quorate keyspace recover users") != std::string::npos);
  CHECK(why.find("--empty") == std::string::npos);
}

TEST_CASE("claims double a recovered keyspace again, and an unsealed parent finishes its split") {
  two_shards m;
  m.double_towards(4);
  const auto lost = m.map;
  const auto unsealed = m.parent(0);
  SUBCASE("from before the keyspace") {
    recover_from(m, {});
  }
  SUBCASE("from before the doubling") {
    recover_from(m, m.before);
  }
  SUBCASE("from during the split") {
    recover_from(m, backup_of(m));
  }
  const auto& children = lost->find("users")->shards;
  m.must(claim_from(*children[3]));
  m.must(claim_from(*m.original[1], children[2]->group()));
  m.must(claim_from(*unsealed));
  CHECK(m.map->keyspaces().size() == 1);
  for (std::size_t number = 0; number < 4; ++number)
    CHECK(m.shard(number)->group() == children[number]->group());
  CHECK(m.parent(1)->ended());
  CHECK(ids_in(m.shard(2)->target()) == ids{2, 3, 4});
  CHECK_FALSE(m.changes(claim_from(*m.original[1])));
  m.must(finishing(*m.parent(0)));
  CHECK_FALSE(m.shard(0)->lost());
  CHECK(m.parent(0)->split_step() > unsealed->split_step());

  m.must(answering(*m.parent(0), "no"));
  const auto refused = m.parent(0)->split_step();
  m.must(splitting(m, 4));
  CHECK(m.parent(0)->split_step() > refused);
  m.finish_plans();
  CHECK_FALSE(m.map->is_splitting(*m.map->find("users")));
}

TEST_CASE("an unsealed parent that knows of no children gets new ones, and serves again") {
  two_shards m;
  m.double_towards(4);
  const auto child = m.shard(3);
  recover_from(m, {});
  m.must(claim_from(*child));
  m.must(claim_from(*m.original[0]));
  CHECK_FALSE(m.changes(removing_parents(m)));
  m.must(finishing(*m.parent(0)));
  for (const auto number : {0U, 1U}) {
    CHECK_FALSE(m.shard(number)->lost());
    CHECK(m.map->unsealed_parent(*m.shard(number)) == m.parent(0));
  }
}

TEST_CASE("a replica that has missed two doublings is set aside") {
  two_shards m;
  m.double_towards(4);
  m.finish_plans();
  m.double_towards(8);
  const auto grandchild = m.shard(0);
  recover_from(m, {});
  m.must(claim_from(*grandchild));
  m.must(claim_from(*m.original[0]));
  CHECK(m.map->keyspaces().size() == 1);
  CHECK(m.map->was_replaced(group_id{m.original[0]->group()}));
}

TEST_CASE(
    "a shard that was restored after a recovery does not get the children of the group that it replaced") {
  two_shards m;
  m.double_towards(4);
  const auto children = m.map->find("users")->shards;
  recover_from(m, m.before);
  m.restore(0);
  m.must(finishing(*m.shard(0)));
  m.must(moving(*m.map, *m.shard(0), {1, 2, 3}));
  CHECK_FALSE(m.changes(claim_from(*children[2])));
  m.must(finishing(*m.shard(0)));
  m.must(claim_from(*children[2]));
  m.must(claim_from(*children[0]));
  CHECK(m.shard(2)->group() == children[2]->group());
  CHECK_FALSE(m.shard(0)->lost());
  CHECK(m.row("users-recovered")->group() == children[0]->group());
}

TEST_CASE("a seal that is ordered after the shard was taken back doubles the keyspace") {
  two_shards m;
  m.double_towards(4);
  const auto first_child = m.parent(0)->first_child();
  recover_from(m, m.before);
  for (const auto& row : m.original)
    m.must(claim_from(*row));
  m.finish_plans();
  m.must(claim_from(*m.shard(0), first_child));
  CHECK(m.shard(0)->group() == first_child);
  CHECK(m.map->unsealed_parent(*m.shard(2)) == m.parent(1));
  CHECK_FALSE(m.parent(1)->lost());
}

TEST_CASE("claims of a split wait for its feature level, and impossible ones are ignored") {
  two_shards m;
  m.double_towards(4);
  const auto child = claim_from(*m.shard(0));
  recover_from(m, m.before);
  for (const auto first_child : {UINT32_MAX, m.original[0]->group()})
    CHECK_FALSE(m.changes(claim_from(*m.original[0], first_child)));
  m.record.set_level(shard_claims_level);
  CHECK_FALSE(m.changes(child));
  m.record.set_level(shard_split_level);
  CHECK(m.changes(child));
}

}  // namespace quorate::testing::map_split_test
