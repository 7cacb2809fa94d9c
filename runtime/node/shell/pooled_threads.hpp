// SPDX-License-Identifier: BSD-3-Clause
// Runs batches and reads on a node's thread pools.
#pragma once

#include "runtime/replica/group_threads.hpp"

#include <memory>

namespace quorate {

class user_query_pool;
class worker_pool;

/// For one group. `pool` outlives the replica. `store` is kept while a batch runs, and `notify` is called after each.
[[nodiscard]] std::shared_ptr<execution_threads> pooled_execution(user_query_pool& pool, group_id group,
                                                                  std::weak_ptr<const void> store,
                                                                  std::function<void(log_index)> notify);

/// The caller takes part, so it never waits for a busy pool. `pool` outlives the readers.
[[nodiscard]] read_threads pooled_reads(worker_pool& pool, std::size_t lanes);

}  // namespace quorate
