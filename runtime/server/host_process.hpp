// SPDX-License-Identifier: BSD-3-Clause
// Protects an embedded node from the `exit` and `fork` calls of its program.
#pragma once

#include "runtime/spec/cluster_spec.hpp"

#include <filesystem>
#include <functional>
#include <memory>

namespace quorate {

/// Registers one node with the process for as long as it lives.
///
/// At exit, the node is stopped before the static objects of RocksDB, OpenSSL and Quorate are destroyed, although
/// those are younger than a global variable that holds it.
///
/// The child of a fork has none of the node's threads. It closes its copies of the directory locks and of the sockets
/// on the node's ports. Its `exit` skips the exit handlers from before the start of the node, which would wait for
/// those threads.
class host_process_guard {
public:
  /// Call it before the node opens anything. Throws std::runtime_error in the child of a process that has had a node.
  host_process_guard(const node_spec& node, const std::filesystem::path& data_dir);
  ~host_process_guard();
  host_process_guard(const host_process_guard&) = delete;
  host_process_guard& operator=(const host_process_guard&) = delete;

  /// Call it once the node runs. `stop` is called at most once, on a thread of its own.
  void stop_at_exit(std::function<void()> stop);
  /// Withdraws `stop`, or waits for it if it is running.
  void cancel_stop();

  /// Whether this process descends by fork, without exec, from one that had a node.
  [[nodiscard]] static bool is_forked_child();

  struct entry;

private:
  std::shared_ptr<entry> entry_;
};

}  // namespace quorate
