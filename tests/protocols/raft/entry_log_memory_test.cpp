// SPDX-License-Identifier: BSD-3-Clause
// A shard's Raft log keeps only its share of the recent batches in memory.
#include "protocols/raft/entry_log.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::entry_log_memory_test {

TEST_CASE("a log gives up recent batches when more replicas share the memory") {
  const auto share = memory_share::among_replicas();
  raft::entry_log log{1'000, share};
  const auto append_and_count = [&] {
    raft::entry added;
    added.id = {node_id{1}, boot_id{1}, log.last() + 1};
    added.size = 100;
    log.append(added, payload{std::string(added.size, 'x')});
    log.verify();
    std::size_t kept = 0;
    for (auto at = log.last(); at > 0; --at)
      kept += log.body(at) ? 1U : 0U;
    return kept;
  };
  for (std::size_t count = 1; count <= 12; ++count)
    CHECK(append_and_count() == std::min<std::size_t>(count, 10));
  share.set_replicas(4);
  CHECK(append_and_count() == 2);
}

}  // namespace quorate::testing::entry_log_memory_test
