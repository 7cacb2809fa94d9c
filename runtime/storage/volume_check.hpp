// SPDX-License-Identifier: BSD-3-Clause
// Tells a new data directory from one whose volume is not mounted, where a node would start an empty cluster.
#pragma once

#include "actors/errors.hpp"

#include <filesystem>

namespace quorate {

/// Fails with bad_config if `path` is empty or missing, and lies under a mount point of `fstab` on which nothing is mounted.
[[nodiscard]] status check_mounts(const std::filesystem::path& path, const char* fstab = "/etc/fstab");

/// Like `check_mounts`, and also fails if an absolute `path` lacks its parent. A relative path may lack any number of parts.
[[nodiscard]] status check_volume(const std::filesystem::path& path);

}  // namespace quorate
