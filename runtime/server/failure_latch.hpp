// SPDX-License-Identifier: BSD-3-Clause
// Keeps a failed node from doing harm while the process around it continues.
#pragma once

#include "actors/storage_failure.hpp"

#include <atomic>
#include <functional>
#include <string>

namespace caf {
class actor_system_config;
}  // namespace caf

namespace quorate {

/// Records that a node has failed, and passes the failure to the node's owner. Thread-safe.
class failure_latch {
public:
  explicit failure_latch(std::function<void(const std::string& why)> report) : report_(std::move(report)) {}

  /// Returns if the owner's function does.
  void fail(const std::string& why);
  /// For a failure that is reported by other means.
  void set() { failed_ = true; }
  [[nodiscard]] bool is_set() const { return failed_; }

  /// Runs `work`. A fatal storage error inside it calls `fail` and ends only `work`.
  void guard(const std::function<void()>& work);
  /// Makes a fatal storage error on any thread of this actor system call `fail` and end only the actor.
  /// The latch must outlive the system.
  void guard_threads(caf::actor_system_config& config);

private:
  std::function<void(const std::string&)> report_;
  std::atomic<bool> failed_ = false;
};

}  // namespace quorate
