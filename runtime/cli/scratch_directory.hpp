// SPDX-License-Identifier: BSD-3-Clause
// Room for the snapshots and keys that pass through the client.
#pragma once

#include "runtime/cli/descriptors.hpp"

#include <thread>

namespace quorate::cli {

/// A private directory under TMPDIR. It may hold decrypted data, so it is also removed when a signal ends the process.
class scratch_directory {
public:
  /// Throws std::runtime_error.
  scratch_directory();
  ~scratch_directory() { unused_.set(); }
  scratch_directory(const scratch_directory&) = delete;
  scratch_directory& operator=(const scratch_directory&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }

private:
  void remove_at_the_end() const;

  std::string path_;
  caught_signals signals_;
  wakeup unused_;
  std::jthread remover_;
};

}  // namespace quorate::cli
