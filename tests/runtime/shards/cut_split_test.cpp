// SPDX-License-Identifier: BSD-3-Clause
// The coordinator of a cut, against the groups of a keyspace that is being split.
#include "runtime/shards/cut_coordinator.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>

namespace quorate::testing::cut_split_test {

namespace {

using cuts::Command;
using groups = std::vector<std::uint32_t>;

shards::Shard row_of(std::uint32_t group, std::uint32_t shard, std::uint32_t count) {
  shards::Shard row;
  row.set_keyspace("users");
  row.set_group(group);
  row.set_shard(shard);
  row.set_shards(count);
  row.set_stable_epoch(first_epoch_of_child);
  return row;
}

/// The groups 1 and 2 are the parents of 3 to 6, or without `doubled` the keyspace's shards.
shard_map map_of(bool doubled, const std::set<std::uint32_t>& sealed = {}) {
  keyspace_entry keyspace;
  keyspace.settings.set_name("users");
  keyspace.settings.set_shards(doubled ? 4 : 2);
  std::vector<shard_row> parents;
  for (std::uint32_t shard = 0; shard < 2; ++shard) {
    auto row = row_of(1 + shard, shard, 2);
    row.set_first_child(doubled ? 3 + 2 * shard : 0);
    row.set_ended(sealed.contains(row.group()));
    (doubled ? parents : keyspace.shards).push_back(std::make_shared<const shards::Shard>(row));
  }
  for (std::uint32_t shard = 0; doubled && shard < 4; ++shard) {
    auto row = row_of(3 + shard, shard, 4);
    row.set_parent(1 + shard / 2);
    keyspace.shards.push_back(std::make_shared<const shards::Shard>(row));
  }
  return shard_map::of(1, {keyspace}, 0, parents);
}

/// Takes a cut of the keyspace. Group 1 is sealed just before it executes `seal_before`.
cuts::coordinator cut_of(const shard_map& map, std::optional<Command::Step> seal_before = {}) {
  cuts::coordinator cut{map, "users", std::chrono::seconds{1}};
  std::map<std::uint32_t, cuts::State> states;
  while (!cut.finished())
    for (const auto& request : cut.take_requests()) {
      Command command;
      REQUIRE(command.ParseFromString(std::string{request.body.view()}));
      const auto& to = request.shards;
      const auto group = to.keyspace.empty() ? 0 : to.shard + (to.shards == 2 ? 1 : 3);
      auto& state = states[group];
      state.set_group(group);
      if (group == 1 && command.step() == seal_before)
        state.set_has_children(true);
      cuts::execute(state, command, log_index{1});
      cut.on({request.id, errc::ok, payload{state.SerializeAsString()}});
    }
  return cut;
}

groups held_groups(const cuts::coordinator& cut) {
  REQUIRE(!cut.failed());
  groups held;
  for (const auto& part : cut.parts()) {
    CHECK(part.state.phase() == cuts::State::SEALED);
    CHECK(part.children.size() == (is_parent(*part.row) ? 2U : 0U));
    held.push_back(part.row->group());
  }
  return held;
}

errc error_of(const cuts::coordinator& cut) {
  const auto& failed = cut.failed();
  return failed ? failed->code : errc::ok;
}

TEST_CASE("a cut holds each unsealed parent once, and no sealed one") {
  CHECK(held_groups(cut_of(map_of(true))) == groups{1, 2});
  CHECK(held_groups(cut_of(map_of(true, {2}))) == groups{1, 5, 6});
  CHECK(held_groups(cut_of(map_of(true, {1, 2}))) == groups{3, 4, 5, 6});
}

TEST_CASE("a cut holds the children of a parent whose seal the map does not show") {
  CHECK(held_groups(cut_of(map_of(true), Command::PROBE)) == groups{3, 4, 2});
}

TEST_CASE("a cut turns to the children of parents that refuse its probe as ended") {
  cuts::coordinator cut{map_of(true), "users", std::chrono::seconds{1}};
  for (const auto& request : cut.take_requests())
    cut.on({request.id, errc::no_such_keyspace, {}});
  CHECK(cut.step() == Command::PROBE);
  CHECK(cut.take_requests().size() == 4);
}

TEST_CASE("a parent's seal during a cut asks for another attempt") {
  for (const auto step : {Command::HOLD, Command::SEAL})
    CHECK(error_of(cut_of(map_of(true), step)) == errc::epoch_changed);
}

TEST_CASE("a cut by a map from before the doubling fails at a sealed shard") {
  CHECK(held_groups(cut_of(map_of(false))) == groups{1, 2});
  for (const auto step : {Command::PROBE, Command::HOLD, Command::SEAL})
    CHECK(error_of(cut_of(map_of(false), step)) == errc::epoch_changed);
}

}  // namespace

}  // namespace quorate::testing::cut_split_test
