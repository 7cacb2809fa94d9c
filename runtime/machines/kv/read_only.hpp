// SPDX-License-Identifier: BSD-3-Clause
// Recognizes transactions that can run as queries.
#pragma once

#include "runtime/machines/kv/kv.pb.h"

#include <algorithm>

namespace quorate::kvs {

/// Whether no branch of the transaction, at any depth, puts or deletes.
[[nodiscard]] inline bool is_read_only(const msg::Txn& txn) {
  const auto reads = [](const msg::Op& op) {
    return op.has_range() || (op.has_txn() && is_read_only(op.txn()));
  };
  return std::ranges::all_of(txn.success(), reads) && std::ranges::all_of(txn.failure(), reads);
}

}  // namespace quorate::kvs
