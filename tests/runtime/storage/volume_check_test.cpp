// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/volume_check.hpp"

#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <fstream>

namespace quorate::testing::volume_check_test {

TEST_CASE("an empty data directory is refused while its volume is not mounted") {
  const temporary_directory folder;
  const auto root = std::filesystem::canonical(folder.path());
  const auto fstab = (root / "fstab").string();
  std::ofstream{fstab} << "/dev/none " << (root / "volume").string() << " ext4 defaults 0 2\n";
  std::filesystem::create_directory(root / "volume");

  CHECK(check_mounts(root / "volume", fstab.c_str()).has_value());
  CHECK(check_mounts(root / "volume/n1", fstab.c_str()).has_value());
  CHECK(!check_mounts(root / "volume-2", fstab.c_str()));
  std::ofstream{root / "volume/identity"} << "data";
  CHECK(!check_mounts(root / "volume", fstab.c_str()));

  CHECK(!check_volume(root / "n1"));
  CHECK(check_volume(root / "missing/n1").has_value());
}

}  // namespace quorate::testing::volume_check_test
