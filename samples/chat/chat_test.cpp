// SPDX-License-Identifier: BSD-3-Clause
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "chat.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

using namespace chat;

TEST_CASE("a room numbers each message once, also if it is sent again after a crash") {
  quorate::test_cluster cluster{{}, actors()};
  const auto handle = cluster.actor<rooms>("rooms");
  const auto number_of = [&](const Post& post) {
    const auto number = cluster.call(handle, post);
    return number ? *number : -1;
  };
  CHECK(number_of({"lobby", "a", "Hello"}) == 1);
  cluster.crash(1);
  cluster.run_until_idle();
  cluster.restart(1);
  CHECK(number_of({"lobby", "a", "Hello"}) == 1);
  CHECK(number_of({"lobby", "b", ""}) == -1);
  CHECK(number_of({"lobby", "b", "Hello"}) == 2);
  CHECK(number_of({"kitchen", "b", "Hello"}) == 1);
}
