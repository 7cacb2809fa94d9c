// SPDX-License-Identifier: BSD-3-Clause
// Caches and threads follow a container's limits.
#include "runtime/base/files/process_limits.hpp"
#include "runtime/storage/memory_plan.hpp"
#include "runtime/storage/tree_shape.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <map>

namespace quorate::testing::process_limits_test {

namespace {

constexpr std::uint64_t mib = 1 << 20;
constexpr process_limits machine{64'000 * mib, 32};

process_limits limits_with(const std::map<std::string, std::string>& files) {
  const temporary_directory directory;
  const auto root = directory / "root";
  for (const auto& [name, text] : files) {
    std::filesystem::create_directories((root / name).parent_path());
    std::ofstream{root / name} << text << '\n';
  }
  return within_cgroups(machine, root);
}

}  // namespace

TEST_CASE("the tightest limit of a version 2 cgroup and its ancestors counts") {
  const auto limits =
      limits_with({{"proc/self/cgroup", "0::/pods/pod:1/node"},
                   {"proc/self/mountinfo", "30 25 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw"},
                   {"cg/pods/memory.max", "9000"},
                   {"cg/pods/cpu.max", "max 100000"},
                   {"cg/pods/pod:1/memory.high", "7000"},
                   {"cg/pods/pod:1/node/memory.max", "max"},
                   {"cg/pods/pod:1/node/cpu.max", "250000 100000"}});
  CHECK(limits.memory_bytes == 7'000);
  CHECK(limits.cpus == 3);
}

TEST_CASE("a container that sees only its own version 1 cgroups finds their limits") {
  const auto limits =
      limits_with({{"proc/self/cgroup", "4:memory:/a\\x2db\n3:cpu,cpuacct:/docker/1\n0::/"},
                   {"proc/self/mountinfo", "1 2 0:3 /a\\134x2db /cg/memory ro - cgroup cgroup rw,memory\n"
                                           "1 2 0:4 /docker/1 /cg/cpu ro - cgroup cgroup rw,cpu,cpuacct"},
                   {"cg/memory/memory.limit_in_bytes", "5000"},
                   {"cg/cpu/cpu.cfs_quota_us", "10000"},
                   {"cg/cpu/cpu.cfs_period_us", "100000"}});
  CHECK(limits.memory_bytes == 5'000);
  CHECK(limits.cpus == 1);
}

TEST_CASE("missing and unlimited cgroups leave the machine's limits") {
  for (const auto& limits :
       {limits_with({}),
        limits_with({{"proc/self/cgroup", "4:cpu,memory:/"},
                     {"proc/self/mountinfo", "1 2 0:3 / /cg rw - cgroup cgroup rw,cpu,memory"},
                     {"cg/memory.limit_in_bytes", "9223372036854771712"},
                     {"cg/cpu.cfs_quota_us", "-1"},
                     {"cg/cpu.cfs_period_us", "100000"}})}) {
    CHECK(limits.memory_bytes == machine.memory_bytes);
    CHECK(limits.cpus == machine.cpus);
  }
}

TEST_CASE("store-memory is an eighth of the usable memory unless it is set") {
  CHECK(memory_plan::of(0, 8'192 * mib).total == 1'024 * mib);
  CHECK(memory_plan::of(0, 8'192 * mib).rows > 750 * mib);
  CHECK(memory_plan::of(0, 64 * mib).total == 24 * mib);
  const auto set = memory_plan::of(192 * mib, machine.memory_bytes);
  CHECK(set.memtable == 32 * mib);
  CHECK(set.blocks == 48 * mib);
  CHECK(set.rows == 48 * mib);
}

TEST_CASE("the tree grows with its tables, within the memory and the free space") {
  constexpr tree_shape least{30 * mib, 256 * mib, 4};
  constexpr auto roomy = 100'000 * mib;
  constexpr auto modest = 8'000 * mib;
  CHECK(least.grown_for(20 * mib, 128 * mib, modest) == least);
  CHECK(least.grown_for(20 * mib, 59 * mib, roomy) == least);
  CHECK(least.grown_for(20 * mib, 60 * mib, roomy) == tree_shape{60 * mib, 256 * mib, 4});
  CHECK(least.grown_for(20 * mib, 128 * mib, roomy) == tree_shape{120 * mib, 512 * mib, 4});
  CHECK(least.grown_for(300 * mib, 128 * mib, roomy) == tree_shape{30 * mib, 256 * mib, 12});
  CHECK(least.grown_for(20'000 * mib, 128 * mib, roomy) == tree_shape{120 * mib, 512 * mib, 12});
  CHECK(least.grown_for(20'000 * mib, 0, roomy).memtable_bytes == least.memtable_bytes);
  CHECK(least.grown_for(20'000 * mib, 128 * mib, 1'000 * mib) == least);
}

}  // namespace quorate::testing::process_limits_test
