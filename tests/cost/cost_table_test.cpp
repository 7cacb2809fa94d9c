// SPDX-License-Identifier: BSD-3-Clause
#include "tests/cost/cost_table.hpp"

#include <doctest/doctest.h>

#include <stdexcept>

namespace quorate::testing::cost::table_test {

struct tables {
  const cost_table recorded = parse_table("toolchain: ours\n"
                                          "get 1 2 3 4 5 6 7 8 first reason\n"
                                          "put 1 2 3 4 5 6 7 8 second reason\n");
  cost_table measured = recorded;
  counts& put = measured.rows.at("put").work;
};

TEST_CASE_FIXTURE(tables, "a raised count is recorded only with a reason, even if another one fell") {
  ++put.rows_written;
  --put.rows_read;
  for (const auto* no_reason : {"", " ", "two\nlines"})
    CHECK_THROWS_AS(static_cast<void>(updated(recorded, measured, no_reason)), std::runtime_error);
  const auto next = parse_table(format_table(updated(recorded, measured, "a new index")));
  CHECK(differences(next, measured).empty());
  CHECK(next.rows.at("put").reason == "a new index");
  CHECK(next.rows.at("get").reason == "first reason");
}

TEST_CASE_FIXTURE(tables, "a lowered count must be recorded, and needs no reason") {
  --put.allocations;
  CHECK(differences(recorded, measured) == "put: allocations fell from 8 to 7\n");
  CHECK(differences(updated(recorded, measured, ""), measured).empty());
}

TEST_CASE_FIXTURE(tables, "another toolchain checks and updates all counts but the allocations") {
  measured.toolchain = "theirs";
  ++put.allocations;
  --put.peer_messages;
  CHECK(differences(recorded, measured) == "put: peer_messages fell from 2 to 1\n");
  const auto next = updated(recorded, measured, "");
  CHECK(next.toolchain == "ours");
  CHECK(differences(recorded, next) == differences(recorded, measured));
}

TEST_CASE_FIXTURE(tables, "a renamed row does not escape the check") {
  measured.rows["write"] = measured.rows.extract("put").mapped();
  CHECK(differences(recorded, measured) == "write: not in the table\nput: no longer measured\n");
  CHECK_THROWS_AS(static_cast<void>(updated(recorded, measured, "")), std::runtime_error);
}

TEST_CASE("blanks and CRLF at the ends of lines change nothing") {
  CHECK(format_table(parse_table("toolchain: t \r\n \r\nput 1 2 3 4 5 6 7 8 why\t\r\n")) ==
        format_table(parse_table("toolchain: t\nput 1 2 3 4 5 6 7 8 why")));
}

TEST_CASE("an incomplete or ambiguous table is rejected") {
  for (const auto* text :
       {"", "toolchain: t\nput 1 2 3 4 5 6 7 8 \n", "toolchain: t\nput 1 2 3 4 5 6 7 why\n",
        "toolchain: t\nput 1 2 3 4 5 6 7 8 why\nput 1 2 3 4 5 6 7 8 why\n"})
    CHECK_THROWS_AS(static_cast<void>(parse_table(text)), std::runtime_error);
}

}  // namespace quorate::testing::cost::table_test
