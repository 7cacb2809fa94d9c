// SPDX-License-Identifier: BSD-3-Clause
// Replicated actors in a keyspace.
#include "tests/api/journal.hpp"

#include <doctest/doctest.h>

namespace api_test::sharded_actors {

using namespace quorate;
using namespace std::chrono_literals;

namespace {

struct sharded_journal : journal {
  static constexpr bool in_every_keyspace = true;
  using split = split_rules<split_by_key<"last", std::int64_t>>;
  static std::int64_t key(const Write& write) { return write.writer; }
  static std::int64_t key(const Last& last) { return last.writer; }
};

auto sharded_journal_named(std::string name) {
  return replicate<sharded_journal, Write, Last, Clear, Echo>(std::move(name));
}

}  // namespace

TEST_CASE("a sharded actor executes each key's messages once and in order while a node crashes") {
  test_cluster fixture{{.handles = {.keyspace = "journals"}}, sharded_journal_named("a")};
  const auto a = fixture.actor<sharded_journal>("a");
  constexpr std::int64_t writers = 8;
  std::vector<std::pair<test_cluster::reply<std::int64_t>, std::int64_t>> expected;
  for (std::int64_t number = 1; number <= 12; ++number) {
    for (std::int64_t writer = 0; writer < writers; ++writer) {
      expected.emplace_back(fixture.request(a, Write{writer, number}), number - 1);
      if (number % 4 == 0)
        expected.emplace_back(fixture.request(a, Last{writer}), number);
    }
    if (number == 4) {
      static_cast<void>(expected.front().first.get());
      fixture.crash(1);
    }
  }
  for (const auto& [reply, previous] : expected)
    CHECK(value_of(reply.get()) == previous);

  CHECK(error_cause(error_of(fixture.call(a, Clear{}))) == "cross_shard");
  CHECK(value_of(fixture.call(fixture.actor<sharded_journal>("a", ""), Last{1})) == 0);
  const auto missing = error_of(fixture.call(fixture.actor<sharded_journal>("a", "other"), Last{1}));
  CHECK((missing == request_error::not_executed));
  CHECK(error_cause(missing) == "no_such_keyspace");
}

}  // namespace api_test::sharded_actors
