// SPDX-License-Identifier: BSD-3-Clause
// Barriers that overlap.
#include "runtime/replica/pending_reads.hpp"

#include "actors/prng.hpp"

#include <doctest/doctest.h>

#include <map>

namespace quorate::testing::pending_reads_test {

namespace {

using namespace std::chrono_literals;

std::optional<barrier> add_read(pending_reads& reads, std::uint64_t id, time_point now) {
  query read;
  read.id = token{id};
  reads.add(std::move(read));
  return reads.open(now);
}

}  // namespace

TEST_CASE("one barrier is open on a local network, or where the protocol takes only one") {
  for (const auto& limits : {std::pair{32U, 1ms}, std::pair{1U, 160ms}}) {
    pending_reads reads;
    reads.set_links(limits.first, limits.second, limits.second);
    REQUIRE(add_read(reads, 1, 0ms));
    CHECK(!add_read(reads, 2, 500ms));
    CHECK(!reads.next_opening());
  }
}

TEST_CASE("over long links a barrier begins each sixteenth of a round trip, up to the protocol's limit") {
  pending_reads reads;
  reads.set_links(3, 160ms, 300ms);
  CHECK(add_read(reads, 1, 0ms).value().keep_from == token{});
  CHECK(!add_read(reads, 2, 9ms));
  CHECK(reads.next_opening() == time_point{10ms});
  CHECK(reads.open(10ms).value().keep_from == token{1});
  REQUIRE(add_read(reads, 3, 20ms));
  CHECK(!add_read(reads, 4, 100ms));
  CHECK(reads.reached(token{2}, 170ms).size() == 2);
  CHECK(reads.reached(token{1}, 170ms).empty());
  CHECK(reads.open(170ms).value().keep_from == token{3});
}

TEST_CASE("barriers overlap next to a majority if they go through a distant leader") {
  pending_reads reads;
  reads.set_links(32, 2ms, 80ms);
  REQUIRE(add_read(reads, 1, 0ms));
  CHECK(reads.reached(token{1}, 160ms).size() == 1);
  REQUIRE(add_read(reads, 2, 200ms));
  CHECK(add_read(reads, 3, 210ms));
}

TEST_CASE("each read is released once, and only by a barrier that began after it") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    prng random{seed};
    pending_reads reads;
    reads.set_links(random.between(1, 8), 64ms, 64ms);
    std::map<token, std::uint64_t> barriers_before;  // of each read that waits
    std::uint64_t newest = 0;
    const auto note = [&](const std::optional<barrier>& asked) {
      newest = std::max(newest, asked ? asked->id.value : 0);
    };
    const auto reach = [&](std::uint64_t id, time_point now) {
      for (const auto& read : reads.reached(token{id}, now)) {
        CHECK(barriers_before.at(read.id) < id);
        barriers_before.erase(read.id);
      }
    };
    for (std::uint64_t step = 1; step <= 300; ++step) {
      const time_point now = std::chrono::milliseconds(step);
      if (random.chance(50)) {
        barriers_before[token{step}] = newest;
        note(add_read(reads, step, now));
      } else if (random.chance(20)) {
        const token gone{step - std::min(step, random.below(10))};
        barriers_before.erase(gone);
        note(reads.drop({gone}));
      } else if (random.chance(10)) {
        note(reads.reopen(now));
      } else {
        reach(newest - std::min(newest, random.below(8)), now);
      }
      note(reads.open(now));
      reads.verify();
    }
    reach(newest, 1s);
    note(reads.open(1s));
    reach(newest, 2s);
    CHECK(barriers_before.empty());
    CHECK(reads.empty());
  }
}

}  // namespace quorate::testing::pending_reads_test
