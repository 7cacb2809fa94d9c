// SPDX-License-Identifier: BSD-3-Clause
// What a node's router passes on to its pool roles from group 0.
#pragma once

#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

struct pool_router_view {
  static constexpr std::string_view name = "pool_router_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(pool_router_view, pool_router)

struct pool_service_view {
  static constexpr std::string_view name = "pool_service_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(pool_service_view, pool_service)

/// The reply to a request with a `lease_token`.
struct lease_reply {
  static constexpr std::string_view name = "lease_reply";
  client_reply reply;
};
QUORATE_LOCAL_MESSAGE(lease_reply, pool_service)

/// The token of a request about the leases of singletons. \pre number < 2^54
[[nodiscard]] constexpr token lease_token(std::uint64_t number) {
  return request_token(router_edge, std::uint64_t{1} << 54 | number);
}
[[nodiscard]] constexpr bool is_lease_token(token id) {
  return id.value >> 54 == lease_token(0).value >> 54;
}

}  // namespace quorate
