// SPDX-License-Identifier: BSD-3-Clause
// Many groups in one journal.
#include "actors/memory/memory_journal.hpp"
#include "runtime/storage/segment_journal.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/suites/journal_suite.hpp"

namespace quorate::testing::shard_journal_test {

namespace {

constexpr std::size_t segment_bytes = 32u << 10;

std::unique_ptr<segment_journal> open_in(const temporary_directory& directory) {
  return std::get<std::unique_ptr<segment_journal>>(
      segment_journal::open(directory / "journal", database::may_be_new, {segment_bytes, 2}));
}

std::string key_in(std::uint32_t group, role_kind role = role_kind::acceptor, std::uint64_t epoch = 0) {
  return key_prefix_of({group_id{group}, epoch_id{epoch}, role}) + "k";
}

/// Every group's first batch has the same ID.
journal_op first_batch(std::string key, std::string bytes) {
  return put(std::move(key), "", batch_ref{a_batch(0).id, payload{std::move(bytes)}});
}

std::string batches_of(const journal& saved) {
  std::string all;
  REQUIRE(!saved.scan({}, {}, [&](journal_row&& row) {
    if (row.batch)
      all.append(row.batch->body.view()).append(" ");
    return true;
  }));
  return all;
}

void check_groups_are_separate(journal& saved) {
  REQUIRE(
      !saved.commit({first_batch(key_in(0), "zero"), first_batch(key_in(1), "one"),
                     first_batch(key_in(255, role_kind::acceptor, UINT64_MAX), "gone"),
                     first_batch(key_in(255, role_kind::replica), "gone"), first_batch(key_in(256), "last")},
                    true));
  CHECK(batches_of(saved) == "gone zero one gone last ");
  REQUIRE(!saved.commit(erasure_of_group(group_id{255}), true));
  CHECK(batches_of(saved) == "zero one last ");
}

}  // namespace

TEST_CASE("groups keep their own bytes under equal batch IDs, and are erased separately") {
  memory_journal in_memory;
  check_groups_are_separate(in_memory);
  const temporary_directory directory;
  auto on_disk = open_in(directory);
  check_groups_are_separate(*on_disk);
  CHECK(on_disk->batches() == 3);
  on_disk.reset();
  CHECK(batches_of(*open_in(directory)) == "zero one last ");
}

TEST_CASE("the rows of idle groups do not keep old segments") {
  const temporary_directory directory;
  auto saved = open_in(directory);
  REQUIRE(!saved->commit({first_batch(key_in(1), "one"), first_batch(key_in(2), "two")}, true));
  for (std::uint64_t i = 1; i <= 200; ++i)
    REQUIRE(!saved->commit(
        {put(key_in(3), "", batch_ref{a_batch(i).id, payload{std::string(segment_bytes / 8, 'x')}})}, false));
  REQUIRE(!saved->commit(erasure_of_group(group_id{3}), true));
  CHECK(saved->disk_bytes() <= 8 * segment_bytes);
  saved.reset();
  CHECK(batches_of(*open_in(directory)) == "one two ");
}

}  // namespace quorate::testing::shard_journal_test
