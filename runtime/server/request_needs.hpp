// SPDX-License-Identifier: BSD-3-Clause
// Finds the permissions that a client's request needs, in group 0 or in a keyspace.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/shards/shard_view.hpp"

#include <functional>
#include <map>
#include <mutex>

namespace quorate {

/// Asks the state machine that will execute a request. Thread-safe.
class request_needs {
public:
  /// `machine` is group 0's, and `name` its name. `shards` returns the node's view or null, and may itself be null.
  request_needs(const std::string& name, std::shared_ptr<const state_machine> machine,
                std::function<shared_view()> shards);

  /// See access_control_setup::needs.
  [[nodiscard]] std::vector<access_need> of(const client_request& request);
  /// See access_control_setup::alternative_needs.
  [[nodiscard]] std::optional<std::vector<access_need>> alternative_of(const client_request& request,
                                                                       const principal& who);

private:
  struct named_machine {
    std::string_view name = {};              ///< set only in a keyspace
    const state_machine* machine = nullptr;  ///< null if the keyspace or its machine is unknown
  };
  [[nodiscard]] named_machine machine_of(const std::string& keyspace);

  std::shared_ptr<const state_machine> own_;
  std::function<shared_view()> shards_;
  std::mutex mutex_;
  /// By name; made at first use and never removed.
  std::map<std::string, std::shared_ptr<const state_machine>> machines_;
};

}  // namespace quorate
