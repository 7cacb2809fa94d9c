// SPDX-License-Identifier: BSD-3-Clause
// Sets the files of a damaged state aside until the state has been restored.
#pragma once

#include "actors/ids.hpp"
#include "runtime/storage/durable_files.hpp"

#include <functional>
#include <vector>

namespace quorate {

/// Moves a database's files into `damaged-<boot>` inside its directory, which may be a link or a mount point.
/// Durability: until the replacement is durable, that folder's name ends in `.new`. A start that finds it calls `set_aside`
/// again, so a crash at any point loses no file and leaves no half-made database in use.
class damaged_files {
public:
  explicit damaged_files(std::filesystem::path state, system_calls& calls = system_calls::real())
      : state_(std::move(state)), files_(calls) {}

  /// Whether an earlier `set_aside` did not finish.
  [[nodiscard]] bool interrupted() const;
  /// Moves the files, then calls `create_replacement`, which must leave a durable database. Errors: io_failed, and those of
  /// the callback.
  [[nodiscard]] status set_aside(boot_id boot, const std::function<status()>& create_replacement) const;
  /// The folders that `set_aside` has made, finished or not.
  [[nodiscard]] std::vector<std::filesystem::path> folders() const;
  /// Deletes them. What cannot be deleted stays until the next call. \pre !interrupted()
  void discard() const;
  /// Deletes them if a second state of their size would leave less than `reserve` bytes free.
  void discard_if_in_the_way(std::uint64_t reserve) const;

private:
  [[nodiscard]] status move_into(const std::filesystem::path& folder) const;

  std::filesystem::path state_;
  durable_files files_;
};

}  // namespace quorate
