// SPDX-License-Identifier: BSD-3-Clause
// Brings answers back to the client edge that has asked.
#pragma once

#include "actors/traffic.hpp"

#include <functional>
#include <map>

namespace quorate {

/// The client edges of one node, by id. Filled before the node runs; afterwards any thread may deliver.
class reply_router {
public:
  using sink = std::function<void(std::vector<client_reply>)>;

  /// \pre no other edge has this id, which is below 255: that one is for external clients
  void add(edge_id edge, sink to);

  /// Each edge gets its answers in one list, in the order in which they stand here. Answers to an edge that
  /// is not there are dropped: nobody can wait for them.
  void deliver(std::vector<client_reply> replies) const;

private:
  void deliver_to(edge_id edge, std::vector<client_reply> replies) const;

  std::map<edge_id, sink> edges_;
};

}  // namespace quorate
