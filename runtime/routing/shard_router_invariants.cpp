// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_router.hpp"

#include <algorithm>

namespace quorate {

void shard_router::verify() const {
  std::size_t writes = 0;
  std::size_t reads = 0;
  std::size_t streams = 0;
  std::size_t scheduled = 0;
  for (const auto& [group, c] : channels_) {
    const auto name = "router: group " + std::to_string(group.value);
    c.writes.verify();
    c.streams.verify();
    const auto* routes = find(c.keyspace);
    ENSURE(routes != nullptr && (routes->find_parent(group) != nullptr ||
                                 std::ranges::count(routes->shards, c.holders.route()) == 1),
           name + " has a channel that its keyspace's routes do not list");
    ENSURE(c.writes.size() + c.reads.size() + c.streams.size() == 0 || c.touched ||
               schedule_.contains({c.scheduled, group}),
           name + " has calls and no timeout");
    writes += c.writes.size();
    reads += c.reads.size();
    streams += c.streams.size();
    scheduled += c.scheduled < distant_future ? 1 : 0;
  }
  const auto count_waiting = [&](const std::list<routed_request>& requests) {
    for (const auto& r : requests) {
      ENSURE(held_due_ <= r.deadline, "router: the deadline of a waiting request would be missed");
      if (!r.is_stream)
        ++(r.request.kind == request_kind::write ? writes : reads);
    }
  };
  for (const auto& [name, held] : held_) {
    count_waiting(held.covered);
    count_waiting(held.later);
  }
  for (const auto& [id, place] : streams_)
    streams += place.waiting ? 1 : 0;
  ENSURE(scheduled == schedule_.size(), "router: a timeout belongs to no channel");
  ENSURE(writes == context_.writes, "router: it counts " + std::to_string(context_.writes) +
                                        " writes, and has " + std::to_string(writes));
  // A read of every shard counts once more than it has parts.
  ENSURE(reads <= context_.reads && context_.reads <= 2 * reads,
         "router: it counts " + std::to_string(context_.reads) + " reads, and has " + std::to_string(reads));
  ENSURE(streams == streams_.size(), "router: a stream is in no channel");
  ENSURE(context_.node_writes <= writes && context_.node_bytes <= context_.bytes,
         "router: it counts more requests of actors than it has");
  ENSURE(unanswered() > 0 || context_.bytes == 0, "router: it counts the bytes of answered requests");
}

}  // namespace quorate
