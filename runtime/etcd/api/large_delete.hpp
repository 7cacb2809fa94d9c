// SPDX-License-Identifier: BSD-3-Clause
// Continues a range delete that is too large for one command.
#pragma once

#include "runtime/etcd/api/context.hpp"

namespace quorate::etcd {

/// If `answer` says that the store has deleted only the first part of the range in `request`, deletes the other parts and
/// returns true. `respond` then gets an answer with the total and the last revision, unless the call has ended or a part
/// has failed. See kvs::msg::DeleteRange::parts.
[[nodiscard]] bool continue_large_delete(context& node, const grpc_call_ptr& call, const payload& request,
                                         const principal& who, std::string_view answer, responder respond);

}  // namespace quorate::etcd
