// SPDX-License-Identifier: BSD-3-Clause
// The memory and processors that this process may use.
#pragma once

#include <cstdint>
#include <filesystem>

namespace quorate {

struct process_limits {
  std::uint64_t memory_bytes = 0;
  unsigned cpus = 1;  ///< a quota is rounded up
};

/// Lowers `machine` to the limits of the process's cgroups and their ancestors, of version 1 or 2. All paths are read below
/// `root`. A file that is missing or has no number is no limit.
[[nodiscard]] process_limits within_cgroups(process_limits machine, const std::filesystem::path& root);

/// The least of the machine's resources, the CPU affinity, the resource limits and the cgroups' limits, at the first call.
[[nodiscard]] process_limits own_limits();

}  // namespace quorate
