// SPDX-License-Identifier: BSD-3-Clause
// How group 0's replica at a non-voting node learns that the node was removed.
#include "actors/bytes.hpp"
#include "actors/memory/memory_journal.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

namespace quorate::testing::replica_removal_test {

using namespace map_fixture;
using namespace std::chrono_literals;

namespace {

/// The observer n4, which holds the only shard of a keyspace together with the members n1 and n2.
struct observer {
  observer() : role(setup()) {
    role.role.recover(*journal.view(lasting_role(role_kind::replica)));
    role.start();
    execute(open_command(1));
    change_node(wire::Change::ADMIT);
    change_map(creation("users", {{1, 2, 4}}));
  }

  replica_setup setup() {
    replica_setup made;
    for (std::uint32_t id = 1; id <= 3; ++id)
      made.members.push_back(member_of(described_node(id)));
    made.self = node_id{4};
    made.protocol = "mencius";
    made.machine = std::make_shared<tally>();
    made.state = &state;
    made.level = shards_level;
    made.announces_cluster = true;
    return made;
  }
  void execute(const command& c) {
    ++batches;
    role.on(node_id{4},
            delivered{{{node_id{1}, boot_id{1}, batches}, encode_commands({c})}, cursor{batches}, 0});
    for (const auto& news : role.sent<cluster_changed>())
      cluster = news;
  }
  void change_node(wire::Change::Kind kind) {
    wire::Change change;
    change.set_kind(kind);
    *change.mutable_node()->mutable_node() = described_node(4);
    change.mutable_node()->set_purpose(wire::Observer::PERMANENT);
    change_cluster(change);
  }
  void change_cluster(const wire::Change& change) {
    command c;
    c.kind = command_kind::change_cluster;
    c.body = payload{change.SerializeAsString()};
    execute(c);
  }
  void change_map(const shards::Command& change) {
    auto c =
        count_command(session_id{limits::batch_commands_max}, number++, "", 0, change.SerializeAsString());
    c.kind = command_kind::shard_map;
    execute(c);
  }
  /// Whether it asks the members for their progress after this long without a report.
  bool asks_after(duration silence) {
    role.on(node_id{1}, wire::Applied{});
    role.pass(silence);
    role.tick();
    return std::ranges::any_of(role.sent<wire::Applied>(),
                               [](const auto& msg) { return msg.question() != 0; });
  }

  memory_journal journal;
  memory_store state;
  lone_role<replica> role;
  cluster_changed cluster;
  std::uint64_t batches = 0;
  std::uint64_t number = 0;
};

}  // namespace

TEST_CASE("a node asks silent members for the log until it is removed and holds no replica") {
  observer n4;
  REQUIRE(n4.cluster.map->held_by(node_id{4}).size() == 1);
  CHECK(n4.cluster.moved.empty());
  CHECK(!n4.asks_after(2s));
  CHECK(n4.asks_after(5s));

  n4.change_map(draining(*n4.cluster.map, 4, true));
  n4.change_node(wire::Change::DISMISS);
  CHECK(has(n4.cluster.moved, "members are n1, n2"));
  CHECK(n4.asks_after(5s));

  n4.change_map(moving(*n4.cluster.map, *n4.cluster.map->rows().at(0), {1, 2, 3}));
  n4.change_map(finishing(*n4.cluster.map->rows().at(0)));
  REQUIRE(n4.cluster.map->held_by(node_id{4}).empty());
  CHECK(!n4.asks_after(1min));

  SUBCASE("and until a later epoch whose start it has executed is closed") {
    wire::Change change;
    change.set_kind(wire::Change::RECONFIGURE);
    change.set_protocol("mencius");
    change.set_level(shards_level);
    for (std::uint32_t id = 1; id <= 3; ++id)
      change.add_seats()->set_id(id);
    n4.change_cluster(change);
    REQUIRE(n4.cluster.record->number() == 1);
    CHECK(n4.asks_after(5s));

    wire::Applied closed;
    closed.set_closed(1);
    n4.role.on(node_id{1}, closed);
    CHECK(!n4.asks_after(1min));
  }
}

}  // namespace quorate::testing::replica_removal_test
