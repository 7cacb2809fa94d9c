// SPDX-License-Identifier: BSD-3-Clause
// The manifest of a backup that was taken during a split.
#include "runtime/backup/manifest.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::split_manifest_test {

namespace {

/// Of four shards, the last two are in the group `parent`, unless that is 0.
backups::manifest manifest_with(std::uint32_t parent) {
  backups::manifest out;
  auto& keyspace = out.cut.keyspaces.emplace_back();
  keyspace.name = "users";
  for (std::uint32_t shard = 0; shard < 4; ++shard)
    keyspace.shards.push_back({.group = 3 + shard, .index = 9, .parent = shard < 2 ? 0 : parent});
  for (const auto& path : out.snapshots())
    out.files[path] = {1, "00"};
  return out;
}

TEST_CASE("a manifest lists one file for both children of a parent") {
  const auto read = backups::manifest::parse(manifest_with(2).text({}), "manifest");
  CHECK(read.snapshots() == std::vector<std::string>{"cluster.snapshot", "keyspaces/users/shard-0.snapshot",
                                                     "keyspaces/users/shard-1.snapshot",
                                                     "keyspaces/users/shard-2.snapshot"});
  const auto& keyspace = read.cut.keyspaces.at(0);
  CHECK(keyspace.file_of(1) == 1);
  CHECK(keyspace.file_of(3) == 2);
  CHECK(keyspace.shards.at(3).parent == 2);
  CHECK(keyspace.shards.at(3).group == 6);
}

TEST_CASE("a child whose sibling was replaced has its parent's file to itself") {
  auto keyspace = manifest_with(2).cut.keyspaces.at(0);
  keyspace.shards.at(2).parent = 0;
  CHECK(keyspace.file_of(3) == 3);
}

TEST_CASE("a manifest without a split names no parents") {
  CHECK(manifest_with(0).text({}).find("parent") == std::string::npos);
  CHECK(manifest_with(0).snapshots().size() == 5);
}

}  // namespace

}  // namespace quorate::testing::split_manifest_test
