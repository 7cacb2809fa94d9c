// SPDX-License-Identifier: BSD-3-Clause
// Reports about replicas reach other nodes despite lost heartbeats, and cost nothing while they do not change.
#include "runtime/members/report_exchange.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::report_exchange_test {

namespace {

using namespace std::chrono_literals;

constexpr group_id group{7};

/// The voting member n1, and n2 and n3, which hear only n1.
struct three_nodes {
  three_nodes() {
    for (std::uint32_t id = 1; id <= 3; ++id) {
      nodes.emplace(id, report_exchange{node_id{id}});
      health[node_id{id}].reachable = true;
    }
  }
  void set(const replica_report& replica) { nodes.at(2).set_own({{{group, replica}}, {}}, now); }
  wire::Heartbeat heartbeat(std::uint32_t from, std::uint32_t to) {
    const std::vector<member> observers{{node_id{2}, "n2", {}}, {node_id{3}, "n3", {}}};
    nodes.at(from).prepare(std::span{observers}.first(from == 1 ? 2 : 0), large, now);
    wire::Heartbeat msg;
    msg.set_boot(1);
    nodes.at(from).add_to(msg, std::vector{node_id{to}});
    return msg;
  }
  /// Returns the bytes of the reports that were sent.
  std::size_t exchange(int rounds) {
    std::size_t bytes = 0;
    for (; rounds > 0; --rounds, now += 500ms)
      for (const auto& [from, to] : {std::pair{2U, 1U}, {3U, 1U}, {1U, 2U}, {1U, 3U}}) {
        const auto msg = heartbeat(from, to);
        bytes += msg.reports().size();
        nodes.at(to).heard(node_id{from}, msg);
      }
    return bytes;
  }
  /// This node's copy of the report about n2's replica.
  [[nodiscard]] std::optional<replica_report> known_at(std::uint32_t node) {
    const auto all = nodes.at(node).take_news(health, true, now).value();
    const auto found = all.find(node_id{2});
    if (found == all.end() || !found->second->replicas.contains(group))
      return std::nullopt;
    return found->second->replicas.at(group);
  }

  std::map<std::uint32_t, report_exchange> nodes;
  health_by_node health;
  bool large = false;
  time_point now = 10s;
};

}  // namespace

TEST_CASE("a report reaches all nodes, is repeated after a loss, and is not sent again at rest") {
  three_nodes c;
  const replica_report first{replica_state::serving, epoch_id{3}, {node_id{2}}, {100, 0, 5}};
  c.set(first);
  c.exchange(4);
  CHECK(c.known_at(3) == first);
  CHECK(c.exchange(4) == 0);

  c.set({replica_state::catching_up});
  const auto late = c.heartbeat(2, 1);
  REQUIRE(!late.reports().empty());
  c.set({replica_state::stopped});
  static_cast<void>(c.heartbeat(2, 1));
  c.exchange(4);
  c.nodes.at(1).heard(node_id{2}, late);
  CHECK(c.known_at(1).value().state == replica_state::stopped);
  CHECK(c.known_at(3).value().state == replica_state::stopped);

  auto restarted = c.heartbeat(2, 1);
  restarted.set_boot(2);
  c.nodes.at(1).heard(node_id{2}, restarted);
  CHECK_FALSE(c.known_at(1));
}

TEST_CASE("in a large cluster, members pass on only the replicas that need attention") {
  three_nodes c;
  c.large = true;
  c.set({replica_state::serving});
  c.exchange(4);
  CHECK(c.known_at(1));
  CHECK_FALSE(c.known_at(3));
  c.set({replica_state::quarantined});
  c.exchange(4);
  CHECK(c.known_at(3).value().state == replica_state::quarantined);
}

TEST_CASE("a replica whose store does not open counts as stopped") {
  three_nodes c;
  c.nodes.at(2).set_own({{{group, {}}}, {group}}, c.now);
  c.exchange(4);
  CHECK(c.known_at(1).value().state == replica_state::starting);
  c.now += report_exchange::opening_max;
  c.exchange(2);
  CHECK(c.known_at(1).value().state == replica_state::stopped);
}

}  // namespace quorate::testing::report_exchange_test
