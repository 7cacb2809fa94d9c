// SPDX-License-Identifier: BSD-3-Clause
// When a state is hashed: a hundredth of the time, and pauses within it are no work.
#include "runtime/replica/hash_schedule.hpp"

#include <doctest/doctest.h>

using namespace quorate;
using namespace std::chrono_literals;

namespace hash_schedule_test {

namespace {

/// How long a state at rest is left alone after a hash that took so long, of which it rested so long.
duration left_alone(duration took, duration rested) {
  hash_schedule s;
  time_point now = 10s;
  const log_index at{5};
  CHECK_FALSE(s.due_at_rest(at, now));
  now += 1s;
  REQUIRE(s.due_at_rest(at, now));
  now += took;
  REQUIRE(s.done(s.id(), now, rested));
  const auto ended = now;
  while (!s.due_at_rest(at, now))
    now += 100ms;
  return now - ended;
}

}  // namespace

TEST_CASE("hashing takes a hundredth of the time, and its pauses do not count") {
  CHECK(left_alone(1s, 0s) == 100s);
  CHECK(left_alone(1s, 800ms) == 20s);
  // Disks forget, too: so often at least.
  CHECK(left_alone(1s, 1s) == 10s);
  // Pauses last longer than was asked for, never shorter: but no clock is trusted.
  CHECK(left_alone(1s, 2s) == 10s);
}

TEST_CASE("a dispute gets one hash at rest without the pause") {
  hash_schedule s;
  time_point now = 10s;
  const auto hashes_at_rest = [&](std::uint64_t at) {
    CHECK_FALSE(s.due_at_rest(log_index{at}, now));
    now += 1s;
    const auto due = s.due_at_rest(log_index{at}, now);
    now += 3s;
    return due && s.done(s.id(), now, {});
  };
  REQUIRE(hashes_at_rest(5));
  CHECK_FALSE(hashes_at_rest(6));
  s.set_disputed(true);
  CHECK(hashes_at_rest(7));
  s.set_disputed(true);
  CHECK_FALSE(hashes_at_rest(8));
}

TEST_CASE("a state with few changes is hashed less often, unless that would leave long gaps") {
  const auto batches_between_hashes = [](duration batch_every, duration took) {
    hash_schedule s;
    std::vector<std::uint64_t> hashed;
    for (log_index at{1}; hashed.size() < 6; at = at.next())
      if (const time_point now = batch_every * static_cast<duration::rep>(at.value); s.due(at, now)) {
        REQUIRE(s.done(s.id(), now + took, 0s));
        hashed.push_back(at.value);
      }
    return hashed[5] - hashed[4];
  };
  CHECK(batches_between_hashes(50ms, 30ms) == 64);
  CHECK(batches_between_hashes(200ms, 1ms) == 64);
  CHECK(batches_between_hashes(200ms, 30ms) == 256);
  CHECK(batches_between_hashes(200ms, 300ms) == 512);
}

}  // namespace hash_schedule_test
