// SPDX-License-Identifier: BSD-3-Clause
// Backups in a local or mounted directory.
#pragma once

#include "runtime/backup/target.hpp"

#include <filesystem>

namespace quorate::backups {

/// Directories are created with their first file. Files have mode 0600.
[[nodiscard]] std::unique_ptr<target> open_directory_target(std::filesystem::path root,
                                                            target_options options = {});

}  // namespace quorate::backups
