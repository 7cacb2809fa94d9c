// SPDX-License-Identifier: BSD-3-Clause
// Checks a snapshot with the code that restores it, and summarizes it.
#pragma once

#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/output.hpp"

#include <nlohmann/json.hpp>

#include <atomic>
#include <thread>

namespace quorate::cli {

/// Reads a whole snapshot. `progress` may be null. Throws std::runtime_error if it is damaged.
[[nodiscard]] nlohmann::json inspect_snapshot(const std::string& path, progress_line* progress);

/// Verifies a snapshot while it arrives, which also works when it is written to a pipe.
class snapshot_verifier {
public:
  /// Errors begin with `name`.
  explicit snapshot_verifier(std::string name);
  ~snapshot_verifier() { end_input(); }
  snapshot_verifier(const snapshot_verifier&) = delete;
  snapshot_verifier& operator=(const snapshot_verifier&) = delete;

  /// Both throw std::runtime_error if the snapshot is damaged.
  void add(std::string_view bytes);
  [[nodiscard]] nlohmann::json finish();

private:
  void end_input();
  void read_all();

  std::string name_;
  owned_descriptor output_;
  owned_descriptor input_;
  nlohmann::json summary_;
  std::string damage_;  ///< written before `damaged_` is set
  std::atomic<bool> damaged_ = false;
  std::thread reader_;
};

}  // namespace quorate::cli
