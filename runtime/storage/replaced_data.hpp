// SPDX-License-Identifier: BSD-3-Clause
// Moves the data of a replaced node out of the way, within its data directory.
#pragma once

#include "runtime/storage/durable_files.hpp"

#include <vector>

namespace quorate {

/// Begins the name of a folder with such data. The folder is a complete data directory.
inline constexpr std::string_view replaced_prefix = "replaced-";

/// Decides durably that the data is moved at the next `finish_setting_aside`. \pre the caller holds the directory's lock
/// Errors: io_failed, and bad_config if a part of the data is a link or on another file system.
[[nodiscard]] status begin_setting_aside(const durable_files& files, const std::filesystem::path& directory);
/// Does nothing unless that has been decided. Can be repeated after a crash.
/// \pre the caller holds the directory's lock, and no database is open
[[nodiscard]] status finish_setting_aside(const durable_files& files, const std::filesystem::path& directory);

/// The names of the folders and snapshots in which the node has kept data that it no longer uses.
[[nodiscard]] std::vector<std::string> data_set_aside(const std::filesystem::path& directory);

}  // namespace quorate
