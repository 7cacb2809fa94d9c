// SPDX-License-Identifier: BSD-3-Clause
// The key-value commands that are accepted when the disks are full.
#include "runtime/machines/kv/key_value.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Both branches count, because the one that runs is not known yet. Protobuf's parser limits the depth.
bool only_deletes_or_reads(const kvs::msg::Txn& txn) {
  const auto adds_nothing = [](const kvs::msg::Op& op) {
    return op.has_delete_range() || op.has_range() || (op.has_txn() && only_deletes_or_reads(op.txn()));
  };
  return std::ranges::all_of(txn.success(), adds_nothing) && std::ranges::all_of(txn.failure(), adds_nothing);
}

}  // namespace

bool key_value::frees_space(const command_view& command) const {
  kvs::msg::Command c;
  if (!c.ParseFromArray(command.body.data(), static_cast<int>(command.body.size())))
    return false;
  if (c.has_txn())
    return only_deletes_or_reads(c.txn());
  return c.has_delete_range() || c.has_compact() || c.has_keep_history() || c.has_revoke() ||
         c.has_keep_alive();
}

}  // namespace quorate
