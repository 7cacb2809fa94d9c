// SPDX-License-Identifier: BSD-3-Clause
// Confines a fatal storage error to the threads of one node.
#pragma once

#include <functional>
#include <string>

namespace quorate {

/// Unwinds a thread after a fatal storage error. It is not a std::exception, because a std::exception from a state machine
/// only rejects one command.
struct storage_failure {};

/// While this object lives, `fatal_storage_error` on the constructing thread calls `report` and throws `storage_failure`
/// instead of ending the process. Scopes nest.
class storage_failure_scope {
public:
  using reporter = std::function<void(const std::string& why)>;

  explicit storage_failure_scope(reporter report);
  ~storage_failure_scope();
  storage_failure_scope(const storage_failure_scope&) = delete;
  storage_failure_scope& operator=(const storage_failure_scope&) = delete;

private:
  reporter report_;
  const reporter* outer_;
};

}  // namespace quorate
