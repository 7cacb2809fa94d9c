// SPDX-License-Identifier: BSD-3-Clause
// Collects the nodes' results for a router's broadcasts.
#pragma once

#include "runtime/framework/pools/pool_channel.hpp"
#include "runtime/messages/pool_messages.hpp"

namespace quorate {

/// Invariant: a broadcast ends once each of its parts has one result.
class broadcast_table {
public:
  struct ended {
    routed_call call;
    payload response;  ///< a pool_wire::Broadcast
  };

  /// Returns an ordinary call for each of these nodes, which are given with their names. \pre there is one
  [[nodiscard]] std::vector<routed_call> begin(routed_call call, const std::map<node_id, std::string>& nodes);
  /// Responses beyond `limits::command_bytes_max` in all are replaced by an error.
  [[nodiscard]] std::optional<ended> add_result(const routed_call& part, const pool_result& result);

private:
  struct open_broadcast {
    routed_call call;
    std::map<node_id, std::string> missing;
    pool_wire::Broadcast result = {};
    std::size_t bytes = 0;
  };

  std::map<std::uint64_t, open_broadcast> open_;  ///< by sequence
};

/// The error for a broadcast to a singleton or to virtual actors.
[[nodiscard]] failure no_broadcast_to(std::string_view name);

}  // namespace quorate
