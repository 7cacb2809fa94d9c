// SPDX-License-Identifier: BSD-3-Clause
// Sends a Range response that is larger than one query's answer.
#pragma once

#include "runtime/etcd/api/context.hpp"

namespace quorate::etcd {

/// The `bytes_max` of a Range's first query. It holds a page of 500 Kubernetes objects.
inline constexpr std::size_t range_first_bytes_max = 4u << 20;
/// gRPC's Go client and Protobuf accept no larger message.
inline constexpr std::size_t range_response_bytes_max = INT32_MAX;

/// Finishes a Range call whose first answer was cut by `bytes_max`: it has `more`, and fewer entries than
/// the limit. The response is measured, and then read and sent in pages as fast as the client takes them. All
/// of it comes from one frozen state of this node, so a later compaction does not affect it. The first query
/// has authorized the range.
/// `range` is the serialized kvs::msg::Range of the first query, and `first_answer` its RangeAnswer.
/// \pre the call has no handlers
void send_large_range(context& node, const grpc_call_ptr& call, const principal& who, std::string_view range,
                      std::string_view first_answer);

}  // namespace quorate::etcd
