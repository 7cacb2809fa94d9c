// SPDX-License-Identifier: BSD-3-Clause
// The destination of a backup.
#pragma once

#include "runtime/base/files/atomic_file.hpp"
#include "runtime/cli/descriptors.hpp"

#include <optional>

namespace quorate::cli {

/// Writes a file with mode 0600 that replaces its predecessor atomically in `commit`. Standard output ("-"),
/// a pipe or a device is written directly. All functions throw std::runtime_error.
/// Durability: the content and the directory entry are synced when `commit` returns.
class backup_file {
public:
  /// \pre this process has only one thread
  explicit backup_file(std::string path);
  /// Discards what was not committed.
  ~backup_file() = default;
  backup_file(const backup_file&) = delete;
  backup_file& operator=(const backup_file&) = delete;

  void write(std::string_view bytes);
  /// Empties the file. Returns false if it is written directly.
  [[nodiscard]] bool start_over();
  void commit();

  [[nodiscard]] bool is_standard_output() const { return is_standard_output_; }
  /// Readable after a signal that must wait until the temporary file is removed; otherwise -1.
  [[nodiscard]] int interrupt_descriptor() const { return signals_ ? signals_->descriptor() : -1; }

private:
  std::string path_;
  bool is_standard_output_ = false;
  std::optional<caught_signals> signals_;
  std::optional<atomic_file> replacement_;
  owned_descriptor file_;  ///< if it is written directly
};

}  // namespace quorate::cli
