// SPDX-License-Identifier: BSD-3-Clause
// Keeps a client with the cluster that has answered it first.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <string_view>

namespace quorate {

/// An identity is the IDs of a cluster and of its lineage, with a dash between them. A restored copy has the same cluster ID, so the client
/// follows another lineage only when an endpoint that has served its own one serves that: then the cluster was recovered in place. Thread-safe.
class cluster_pin {
public:
  /// Empty until a node has named its cluster.
  [[nodiscard]] std::string identity() const {
    const std::lock_guard lock{mutex_};
    return identity_;
  }

  /// Returns whether the client may use an endpoint that reports this identity.
  bool accept(const std::string& endpoint, std::string_view identity) {
    const std::lock_guard lock{mutex_};
    const auto cluster_in = [](std::string_view text) { return text.substr(0, text.find('-')); };
    if (identity != identity_) {
      if (!identity_.empty() &&
          (cluster_in(identity) != cluster_in(identity_) || !served_by_.contains(endpoint)))
        return false;
      identity_ = identity;
      served_by_.clear();
    }
    served_by_.insert(endpoint);
    return true;
  }

private:
  mutable std::mutex mutex_;
  std::string identity_;
  std::set<std::string> served_by_;
};

}  // namespace quorate
