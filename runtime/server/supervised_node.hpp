// SPDX-License-Identifier: BSD-3-Clause
// Restarts and stops a node without the help of a process boundary.
#pragma once

#include "runtime/server/running_node.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

namespace quorate {

/// Does for an embedded node what process.cpp does for node_runtime. A thread replaces the `running_node` when it needs a
/// restart or has found damage, and destroys it after a fatal error. Thread-safe after `start`.
class supervised_node {
public:
  /// Restarts in a row after damage that may end without verification finding anything.
  static constexpr unsigned futile_restarts_max = 3;

  /// None may be null. They are not called concurrently.
  struct events {
    std::function<void(running_node&)> started;
    /// The node that was last passed to `started` is about to be destroyed.
    std::function<void()> stopping;
    /// The node has stopped for good and released its resources. This function may destroy the `supervised_node`.
    std::function<void(const std::string& why)> failed;
  };

  supervised_node(running_node_setup setup, std::shared_ptr<node_logger> log, duration join_timeout,
                  events on, module_factory modules);
  /// The same with the etcd module; defined in runtime/standard_node.cpp.
  supervised_node(running_node_setup setup, std::shared_ptr<node_logger> log, duration join_timeout,
                  events on);
  ~supervised_node();
  supervised_node(const supervised_node&) = delete;
  supervised_node& operator=(const supervised_node&) = delete;

  /// Errors: as for `running_node::start`. They are not passed to `events::failed`. \pre called once
  [[nodiscard]] status start();

  /// Does the work of the destructor early. Afterwards `with_node` returns false. Not concurrently with itself.
  void stop();

  /// Calls `use` and returns true, unless the node is restarting or has failed. `use` must not block.
  bool with_node(const std::function<void(running_node&)>& use) const;
  /// Why the node has stopped for good, if it has.
  [[nodiscard]] std::optional<std::string> fatal_error() const;

private:
  /// What the current node has reported through its hooks.
  struct reports {
    std::optional<std::string> fatal;
    std::optional<std::string> damage;
    bool restart = false;
  };

  [[nodiscard]] node_hooks hooks();
  [[nodiscard]] status launch();
  void retire();
  /// Returns the failure that rules out another node after the last one, or nothing. \pre no node runs
  [[nodiscard]] status check_reports();
  void supervise();

  running_node_setup setup_;
  const std::shared_ptr<node_logger> log_;
  const duration join_timeout_;
  events on_;
  const module_factory modules_;
  unsigned futile_restarts_ = 0;

  mutable std::mutex mutex_;  ///< guards the next three fields
  reports reports_;
  std::optional<std::string> fatal_error_;
  bool stopping_ = false;
  std::condition_variable changed_;

  mutable std::mutex node_mutex_;  ///< separate, because a node's hooks may run inside `with_node`
  std::unique_ptr<running_node> node_;
  std::thread thread_;
};

}  // namespace quorate
