// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/mencius/lane_watch.hpp"

#include <doctest/doctest.h>

using namespace quorate;
using namespace quorate::mencius;
using namespace std::chrono_literals;

namespace timer_policy_test {

namespace {

lane_watch watch_in(group_id group) {
  return {lanes{{node_id{1}, node_id{2}, node_id{3}}}, node_id{1}, 20ms, timer_policy{group}};
}

}  // namespace

TEST_CASE("a shard's revocation timeout follows slow rounds quickly, and shrinks again") {
  auto shard = watch_in(group_id{1});
  auto unsharded = watch_in(group_id{0});
  for (int i = 0; i < 10; ++i) {
    shard.took(300ms);
    unsharded.took(300ms);
  }
  CHECK(shard.patience() > 300ms);
  CHECK(unsharded.patience() == 20ms);
  for (int i = 0; i < 40; ++i)
    shard.took(1ms);
  CHECK(shard.patience() == 20ms);
}

TEST_CASE("an overloaded event loop lengthens a shard's revocation timeout, and one freeze hardly does") {
  auto shard = watch_in(group_id{1});
  auto unsharded = watch_in(group_id{0});
  time_point now = 10s;
  shard.note_local_pause(10s, now);
  CHECK(shard.patience() < 100ms);
  for (int i = 0; i < 15; ++i) {
    now += 100ms;
    shard.note_local_pause(100ms, now);
    unsharded.note_local_pause(100ms, now);
  }
  CHECK(shard.patience() > 600ms);
  CHECK(unsharded.patience() == 20ms);
}

}  // namespace timer_policy_test
