// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/watch_currency.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::watch_currency_test {

namespace {

using namespace std::chrono_literals;

/// One node of a cluster with the members 1 to 5.
struct observed_node {
  /// For so many seconds, these members report an index once a second, while this node stays `behind` batches behind it.
  void run(int seconds, const std::vector<std::uint32_t>& heard, std::uint64_t behind = 0) {
    for (int tick = 0; tick < 10 * seconds; ++tick) {
      now += 100ms;
      if (tick % 10 == 0 && !heard.empty())
        ++highest;
      for (const auto member : tick % 10 == 0 ? heard : std::vector<std::uint32_t>{}) {
        peers.heard(node_id{member}, log_index{highest}, log_index{highest}, false);
        peers.heard_now(node_id{member}, now);
      }
      next = std::max(next, highest - behind);
      currency.update(now, log_index{next}, self, members, peers);
    }
  }

  node_id self{1};
  std::vector<node_id> members{node_id{1}, node_id{2}, node_id{3}, node_id{4}, node_id{5}};
  peer_progress peers{self, members};
  watch_currency currency = {};
  time_point now = 1h;
  std::uint64_t highest = 100;
  std::uint64_t next = 100;
};

}  // namespace

TEST_CASE("a replica is stale after five seconds without a majority, and current again once it hears one") {
  observed_node node;
  node.run(20, {2, 3});
  node.run(3, {2});
  CHECK_FALSE(node.currency.stale());
  node.run(3, {2});
  CHECK(node.currency.stale());
  CHECK(node.currency.reason().find("majority") != std::string::npos);
  node.run(1, {4, 5});
  CHECK_FALSE(node.currency.stale());
}

TEST_CASE("a replica that hears everyone is stale only while it is more than five seconds behind") {
  observed_node node;
  node.run(20, {2, 3, 4, 5}, 3);
  CHECK_FALSE(node.currency.stale());
  node.run(20, {2, 3, 4, 5}, 7);
  CHECK(node.currency.stale());
  CHECK(node.currency.reason().find("behind") != std::string::npos);
  node.run(1, {2, 3, 4, 5});
  CHECK_FALSE(node.currency.stale());
}

TEST_CASE("a node without a vote does not count itself, and a lone member needs nobody") {
  observed_node observer{.self = node_id{9}};
  observer.run(7, {2, 3});
  CHECK(observer.currency.stale());
  observed_node lone{.members = {node_id{1}}};
  lone.run(7, {});
  CHECK_FALSE(lone.currency.stale());
}

}  // namespace quorate::testing::watch_currency_test
