// SPDX-License-Identifier: BSD-3-Clause
// Writes a node's state as an etcd database, on a thread of its own.
// Internal header: it may change in any release.
#pragma once

#include "runtime/recovery/node_storage.hpp"

namespace quorate {

/// Returns the generator of admin_backend::etcd_backup, and sets `head.revision`. Destroying the generator ends the thread
/// and then releases `ticket`. `machine` is the name of the cluster's state machine, which has a key-value store.
[[nodiscard]] std::function<bool(std::string&)> begin_etcd_backup(const node_storage& storage,
                                                                  std::string_view machine,
                                                                  std::shared_ptr<void> ticket,
                                                                  wire::SnapshotHead& head);

}  // namespace quorate
