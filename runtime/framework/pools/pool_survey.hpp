// SPDX-License-Identifier: BSD-3-Clause
// Describes all pools as one router sees them.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/framework/pools/pool_directory.hpp"
#include "runtime/shards/pool_members.hpp"

namespace quorate {

using pool_channels = std::map<node_id, pool_channel>;

/// Returns the nodes that are to run each pool, at most limits::pool_nodes_max of them. `prefix` selects the entries.
[[nodiscard]] std::map<std::string, std::vector<node_id>>
advertised_pools(const wire::Epoch& record, std::string_view prefix = pool_entry_prefix);

/// The requests for a list of the pools. Each waits until all nodes have been heard since it arrived, or for a short time.
class pool_surveys {
public:
  /// Returns false if too many wait.
  [[nodiscard]] bool add(token id, time_point now);
  /// Appends the responses that are ready to `replies`.
  void answer(const pool_queues& pools, const pool_channels& channels, const wire::Epoch& record,
              time_point now, client_replies& replies);
  [[nodiscard]] time_point due() const;

private:
  struct request {
    token id;
    time_point asked_at{};
  };

  std::vector<request> waiting_;
};

}  // namespace quorate
