// SPDX-License-Identifier: BSD-3-Clause
// Which claims of surviving replicas the shard map takes, and how a restore and a creation use identities.
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/revision_floor.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_keys.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

namespace quorate::testing::map_claims_test {

using namespace map_fixture;

namespace {

stored_map map_at_level(std::uint32_t level) {
  stored_map m{4};
  m.record.set_level(level);
  return m;
}

/// Does to the map what a forced recovery does.
void force(stored_map& m) {
  m.record.set_sessions_from(m.record.sessions_from() + 12'345);
  store_batch writes;
  writes.put(std::string{map_keys::epoch}, m.record.SerializeAsString());
  lose_all_shards(*m.map, m.record, writes);
  REQUIRE(!m.state.write(writes, m.next));
  m.map = std::make_shared<const shard_map>(m.loaded());
}

shards::Command claiming(const shards::Shard& row, const ids& members, std::uint64_t epoch = 0) {
  shards::Command command;
  auto& claim = *command.mutable_reports()->add_list()->mutable_claim();
  *claim.mutable_row() = row;
  claim.set_epoch(epoch);
  claim.set_plan(row.plan());
  claim.mutable_members()->Add(members.begin(), members.end());
  return command;
}

shards::Command restoring(const stored_map& m, const shards::Shard& judged) {
  shards::Command command;
  auto& restore = *command.mutable_restore();
  *restore.mutable_keyspace() = m.map->find(judged.keyspace())->settings;
  restore.set_node(1);
  restore.set_upload(m.next.value);
  restore.set_start(1);
  restore.set_replaces(judged.group());
  restore.set_was_lost(judged.lost());
  return command;
}

}  // namespace

TEST_CASE("a claimed shard stays lost until it has ordered a plan above all earlier ones") {
  auto m = map_at_level(shard_claims_level);
  REQUIRE(m.run(creation("users", {{1, 2, 3}})) == errc::ok);
  auto held = *m.row("users");
  held.set_plan(1'000'000);
  force(m);
  REQUIRE(m.run(claiming(held, {1, 2, 3})) == errc::ok);
  const auto first = m.row("users");
  CHECK(first->lost());
  CHECK(first->plan() > held.plan());
  CHECK_FALSE(m.execute(claiming(held, {1, 2, 3}).SerializeAsString()).map);

  REQUIRE(m.run(claiming(held, {2, 3, 4}, 5)) == errc::ok);
  CHECK(ids_in(m.row("users")->holders()) == ids{1, 2, 3, 4});
  REQUIRE(m.run(finishing(*first)) == errc::ok);
  CHECK(m.row("users")->lost());
  REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
  CHECK_FALSE(m.row("users")->lost());
  CHECK(m.row("users")->votes_from() == 6);
  CHECK(ids_in(m.row("users")->holders()) == ids{2, 3, 4});
  CHECK_FALSE(m.execute(claiming(held, {1}, 9).SerializeAsString()).map);
}

TEST_CASE("claims change nothing below level 6") {
  auto m = map_at_level(shards_level);
  REQUIRE(m.run(creation("users", {{1}})) == errc::ok);
  const auto held = *m.row("users");
  CHECK(m.map->find("users")->settings.id() == 0);
  CHECK(held.keyspace_id() == 0);
  force(m);
  CHECK_FALSE(m.execute(claiming(held, {1}).SerializeAsString()).map);
  m.record.set_level(shard_claims_level);
  REQUIRE(m.run(claiming(held, {1})) == errc::ok);
  CHECK(ids_in(m.row("users")->target()) == ids{1});
}

TEST_CASE("a keyspace of the lost history never displaces one that serves") {
  auto lost = map_at_level(shard_claims_level);
  lost.next = log_index{50};
  REQUIRE(lost.run(creation("users", {{1}, {2}})) == errc::ok);
  auto m = map_at_level(shard_claims_level);
  force(m);
  REQUIRE(m.run(creation("users", {{3}, {4}})) == errc::ok);
  const auto serving = m.row("users");
  for (std::uint32_t shard = 0; shard < 2; ++shard)
    REQUIRE(m.run(claiming(*lost.row("users", shard), {shard + 1})) == errc::ok);
  CHECK(m.row("users") == serving);
  CHECK(m.map->keyspaces().size() == 2);
  CHECK(m.row("users-recovered", 1)->group() == lost.row("users", 1)->group());

  REQUIRE(m.run(dropping(*m.map, "users-recovered", true)) == errc::ok);
  CHECK_FALSE(m.execute(claiming(*lost.row("users"), {1}).SerializeAsString()).map);
}

TEST_CASE("a replica that returns after its lost shard was restored keeps its data in another keyspace") {
  auto m = map_at_level(shard_claims_level);
  REQUIRE(m.run(creation("users", {{2}})) == errc::ok);
  const auto held = *m.row("users");
  force(m);
  REQUIRE(m.run(restoring(m, *m.row("users"))) == errc::ok);
  CHECK_FALSE(m.map->was_removed(group_id{held.group()}));
  CHECK_FALSE(m.loaded().was_replaced(group_id{held.group()}));
  REQUIRE(m.run(claiming(held, {2})) == errc::ok);
  CHECK(m.row("users")->upload() != 0);
  CHECK(m.row("users-recovered")->group() == held.group());
  CHECK(keyspace_of_machine(*m.row("users-recovered")) == "users");
}

TEST_CASE("a restore is refused if the shard has returned or the keyspace is another one by now") {
  auto m = map_at_level(shard_claims_level);
  REQUIRE(m.run(creation("users", {{2}})) == errc::ok);
  const auto held = *m.row("users");
  force(m);
  const auto restore = restoring(m, *m.row("users"));
  REQUIRE(m.run(claiming(held, {2})) == errc::ok);
  REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
  CHECK(m.run(restore) == errc::precondition_failed);
  REQUIRE(m.run(dropping(*m.map, "users", true)) == errc::ok);
  REQUIRE(m.run(creation("users", {{2}})) == errc::ok);
  CHECK(m.run(restore) == errc::keyspace_exists);
}

TEST_CASE("only a re-created keyspace skips revisions, and it has a new identity") {
  auto m = map_at_level(keyspace_identity_level);
  auto create = creation("users", {{1}});
  create.mutable_create()->mutable_keyspace()->set_numbers_from(777);
  REQUIRE(m.run(create) == errc::ok);
  const auto before = m.row("users");
  CHECK(before->first().numbers_from() == 0);
  REQUIRE(m.run(dropping(*m.map, "users", true)) == errc::ok);
  REQUIRE(m.run(create) == errc::ok);
  CHECK(m.row("users")->first().numbers_from() == 777);
  CHECK(m.row("users")->keyspace_id() != before->keyspace_id());
}

TEST_CASE("the floor of revisions is short, above the state, and different at each moment") {
  constexpr std::uint64_t year_ms = std::uint64_t{365} * 24 * 3'600 * 1'000;
  for (const auto now : {50 * year_ms, 57 * year_ms, 85 * year_ms})
    for (const std::uint64_t reached : {std::uint64_t{5}, std::uint64_t{60'000'000'000'000}}) {
      CHECK(revision_floor(now, reached) > reached);
      CHECK(revision_floor(now, reached) < short_revisions_end);
      CHECK(revision_floor(now + 1, reached) > revision_floor(now, reached));
    }
  const auto now = 57 * year_ms;
  CHECK(revision_floor(now + 1'000) - revision_floor(now) == 100'000);
  CHECK(revision_floor(now + 1, now * 1'000 + 7) == (now + 1) * 1'000);
}

}  // namespace quorate::testing::map_claims_test
