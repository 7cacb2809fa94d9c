// SPDX-License-Identifier: BSD-3-Clause
// Removes the data of erased keys from a node's files.
#pragma once

#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/shards/shard_view.hpp"
#include "runtime/storage/job_thread.hpp"

#include <map>
#include <set>

namespace quorate {

/// A node's part of a purge. It waits until each of its replicas of actors has finished the erasures and dropped its earlier log, and
/// then has the journal and those stores rewritten. Thread-safe.
/// Durability: none. A node that has restarted is asked again, and begins anew.
class node_purge {
public:
  /// `storage` outlives the object.
  node_purge(const node_storage& storage, std::function<shared_view()> view)
      : storage_(storage), view_(std::move(view)) {}

  /// See admin_backend::purge. The work pauses a minute after the last call.
  [[nodiscard]] purge_progress progress(std::uint64_t id);

private:
  /// The progress of one purge.
  struct attempt {
    std::uint64_t id = 0;
    std::map<group_id, std::set<batch_id>> unlogged =
        {};                                          ///< batches that were in the journal, but not in the log
    std::optional<std::uint64_t> last_segment = {};  ///< the last generation of the journal that has to go
  };

  [[nodiscard]] duration run_round();
  /// Each of these returns what keeps it from being done, or an empty text.
  [[nodiscard]] std::string advance();
  [[nodiscard]] std::string check_replica(group_id group, const rocks_store& state);
  [[nodiscard]] std::string rewrite_journal();
  [[nodiscard]] std::vector<std::string> kept_copies() const;

  const node_storage& storage_;
  const std::function<shared_view()> view_;
  attempt attempt_;  ///< of the job's thread

  std::mutex mutex_;  ///< guards the rest
  std::uint64_t wanted_ = 0;
  std::uint64_t finished_ = 0;
  std::chrono::steady_clock::time_point asked_at_;
  purge_progress progress_;
  std::optional<job_thread::job> job_;  ///< last, because its thread uses the others
};

}  // namespace quorate
