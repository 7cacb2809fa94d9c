// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/keyspace_cursor.hpp"

#include "runtime/shards/shard_limits.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <doctest/doctest.h>

#include <numeric>
#include <stdexcept>
#include <tuple>
#include <utility>

namespace quorate::testing::keyspace_cursor_test {

namespace {

/// tests/scenarios/keyspace_watch_test.py expects the same text of the Python client.
constexpr std::string_view example = "00000000000000ab-12.1.307-455c1325";

errc code_of_fit(keyspace_cursor cursor, std::uint64_t id, std::uint32_t shards) {
  const auto before = cursor;
  const auto wrong = cursor.fit(id, shards);
  if (wrong)
    CHECK(cursor == before);
  return wrong ? wrong->code : errc::ok;
}

}  // namespace

TEST_CASE("a keyspace cursor is read from its own text, also with white space around it") {
  const keyspace_cursor cursor{0xab, {12, 1, 307}};
  CHECK(cursor.text() == example);
  CHECK(keyspace_cursor::parse(" " + cursor.text() + "\r\n") == cursor);
  const keyspace_cursor largest{UINT64_MAX, std::vector<std::int64_t>(limits::shards_max, INT64_MAX - 1)};
  CHECK(keyspace_cursor::parse(largest.text()) == largest);
}

TEST_CASE("a keyspace cursor that was cut or changed anywhere is refused") {
  for (std::size_t at = 0; at < example.size(); ++at) {
    CAPTURE(at);
    CHECK_THROWS_AS(std::ignore = keyspace_cursor::parse(example.substr(0, at)), std::invalid_argument);
    CHECK_THROWS_AS(std::ignore = keyspace_cursor::parse(std::string{example}.erase(at, 1)),
                    std::invalid_argument);
    for (const auto other : std::string_view{"019af.-+ \xff"}) {
      auto changed = std::string{example};
      if (std::exchange(changed[at], other) != other)
        CHECK_THROWS_AS(std::ignore = keyspace_cursor::parse(changed), std::invalid_argument);
    }
  }
}

TEST_CASE("a keyspace cursor with impossible numbers is refused despite its checksum") {
  for (const auto& revisions : {std::vector<std::int64_t>{0}, std::vector<std::int64_t>{1, INT64_MAX},
                                std::vector<std::int64_t>(limits::shards_max + 1, 1)})
    CHECK_THROWS_AS(std::ignore = keyspace_cursor::parse(keyspace_cursor(1, revisions).text()),
                    std::invalid_argument);
}

TEST_CASE("a keyspace cursor only moves forward, in one shard at a time") {
  keyspace_cursor cursor{1, {5, 5}};
  CHECK(cursor.advance(1, 7));
  CHECK_FALSE(cursor.advance(1, 7));
  CHECK_FALSE(cursor.advance(0, 4));
  CHECK(cursor == keyspace_cursor{1, {5, 7}});
}

TEST_CASE("each key keeps its revision when a keyspace cursor is expanded") {
  for (const std::uint32_t before : {1U, 3U, 12U})
    for (auto after = before; after <= limits::shards_max; after *= 2) {
      std::vector<std::int64_t> revisions(before);
      std::iota(revisions.begin(), revisions.end(), 10);
      keyspace_cursor cursor{1, revisions};
      REQUIRE_FALSE(cursor.fit(1, after).has_value());
      REQUIRE(cursor.shards() == after);
      for (int i = 0; i < 200; ++i) {
        const auto key = std::to_string(i);
        CHECK(cursor.revision(shard_of(key, after)) == revisions[shard_of(key, before)]);
      }
    }
}

TEST_CASE("a keyspace cursor does not fit another keyspace, or a count that doubling cannot reach") {
  const keyspace_cursor cursor{1, {2, 3, 4, 5}};
  CHECK(code_of_fit(cursor, 2, 4) == errc::no_such_keyspace);
  for (const std::uint32_t shards : {1U, 2U, 5U, 6U, 12U})
    CHECK(code_of_fit(cursor, 1, shards) == errc::compacted);
}

}  // namespace quorate::testing::keyspace_cursor_test
