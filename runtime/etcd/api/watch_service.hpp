// SPDX-License-Identifier: BSD-3-Clause
// The Watch service, and waiting for changes on behalf of other services.
#pragma once

#include "runtime/etcd/api/context.hpp"

#include <memory>

namespace quorate::etcd {

/// The changes of keys to wait for.
struct key_wait_request {
  std::string key;
  std::string range_end = {};       ///< as in etcd's requests
  std::int64_t start_revision = 0;  ///< the first revision of interest; 0: the next one
  bool deletes_only = false;
};

struct key_change {
  bool deleted = false;
  std::string key;
  std::int64_t revision = 0;
  std::string key_value;  ///< a serialized KeyValue; for a deletion only the key and the revision
};

/// Receives the matching changes of one revision. The list is empty if changes may have been missed, for
/// example after a compaction; the caller should then read the keys again.
using change_handler = std::function<void(std::vector<key_change> changes)>;

/// Destroying or resetting it cancels the wait. It may outlive the service.
using change_wait = std::shared_ptr<void>;

/// All functions are for the server's thread.
class watch_service {
public:
  /// `node` must outlive the object.
  explicit watch_service(context& node);
  ~watch_service();
  watch_service(const watch_service&) = delete;
  watch_service& operator=(const watch_service&) = delete;

  /// Serves a call to Watch.
  void open(const grpc_call_ptr& call);

  /// Calls `done` once, in a later turn, for the first revision with a matching change. It checks no
  /// permissions, and does not count against `watchers_max`.
  [[nodiscard]] change_wait wait_for_change(const key_wait_request& request, change_handler done);

private:
  class state;
  std::shared_ptr<state> state_;
};

}  // namespace quorate::etcd
