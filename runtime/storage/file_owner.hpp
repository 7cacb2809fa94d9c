// SPDX-License-Identifier: BSD-3-Clause
// Keeps the files of a data directory with their owner when root works on it.
#pragma once

#include "actors/errors.hpp"

#include <filesystem>

namespace quorate {

/// From now on, files created by this thread and by the threads that it starts belong to the owner of
/// `data_directory`. Unlike a later chown, this also holds if the process is killed. Root keeps its access to
/// other files. Does nothing if the directory does not exist or already belongs to the caller.
/// Errors: bad_config if the data belongs to another user and the process is not privileged.
[[nodiscard]] status create_files_as_owner_of(const std::filesystem::path& data_directory);

}  // namespace quorate
