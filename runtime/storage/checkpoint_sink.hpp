// SPDX-License-Identifier: BSD-3-Clause
// Receives another node's RocksDB checkpoint, and puts it in the place of an empty database.
#pragma once

#include "actors/state_files.hpp"

#include <filesystem>
#include <memory>

namespace quorate {

/// Collects the files in `folder`, and leaves `floor` bytes free.
/// Durability: a file gets its name once it is verified and synced. Such files are kept for the next stream from the same
/// origin, also across a restart.
[[nodiscard]] std::shared_ptr<file_sink> make_checkpoint_sink(std::filesystem::path folder,
                                                              std::uint64_t floor);

/// Moves a finished sink's files into `directory`, whose database is closed and has no table or blob files. Replacing CURRENT
/// is the last step, so a crash leaves the empty database or the new one.
[[nodiscard]] status install_checkpoint(const std::filesystem::path& folder,
                                        const std::filesystem::path& directory);

/// The size of the files in `folder`; 0 if there is none.
[[nodiscard]] std::uint64_t checkpoint_bytes(const std::filesystem::path& folder);

}  // namespace quorate
