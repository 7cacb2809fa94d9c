// SPDX-License-Identifier: BSD-3-Clause
// Sends a RocksDB checkpoint as it is.
#pragma once

#include "actors/state_files.hpp"
#include "runtime/storage/rocks_database.hpp"

#include <atomic>

namespace quorate {

struct checkpoint_setup {
  std::shared_ptr<rocks_database> database;
  std::filesystem::path folder;  ///< is created in the database's file system, and deleted afterwards
  /// Counts the store's calls of `pin_view`, so it is odd while a write is hidden. The files wait until that is shown.
  std::shared_ptr<const std::atomic<std::uint64_t>> pins;
  std::function<void()> before_flush;
};

/// The stream is a `file_list`, followed by the missing bytes of each file.
[[nodiscard]] std::shared_ptr<file_source> make_checkpoint_source(checkpoint_setup setup);

}  // namespace quorate
