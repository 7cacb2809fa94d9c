// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_backlog.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate::etcd {

void watch_backlog::insert(watch_position& late) {
  ENSURE(!late.behind, "a watcher falls behind twice");
  late.behind = true;
  late.listed_at = late.next;
  index_.insert(late);
  by_position_.emplace(std::pair{late.listed_at, late.number}, &late);
  by_shared_from_.emplace(std::pair{late.shared_from, late.number}, &late);
}

void watch_backlog::erase(watch_position& gone) {
  const auto erased = by_position_.erase({gone.listed_at, gone.number}) +
                      by_shared_from_.erase({gone.shared_from, gone.number});
  ENSURE(gone.behind && erased == 2, "a watcher is missing from its backlog");
  gone.behind = false;
  index_.erase(gone);
}

std::uint64_t watch_backlog::first_needed() const {
  ENSURE(!by_position_.empty(), "an empty backlog needs no revision");
  return by_position_.begin()->first.first;
}

void watch_backlog::relist(watch_position& moved) {
  auto entry = by_position_.extract({moved.listed_at, moved.number});
  ENSURE(!entry.empty() && moved.listed_at <= moved.next, "a watcher's position has moved backwards");
  entry.key().first = moved.listed_at = moved.next;
  by_position_.insert(std::move(entry));
}

std::vector<watch_position*> watch_backlog::needing_before(std::uint64_t revision) {
  std::vector<watch_position*> found;
  for (auto at = by_position_.begin(); at != by_position_.end() && at->first.first < revision;) {
    auto& one = *(at++)->second;
    if (one.next < revision)
      found.push_back(&one);
    else
      relist(one);
  }
  return found;
}

void watch_backlog::pass(std::uint64_t revision) {
  for (auto* one : needing_before(revision + 1)) {
    one->next = revision + 1;
    relist(*one);
  }
}

void watch_backlog::release(std::uint64_t revision) {
  while (!by_shared_from_.empty() && by_shared_from_.begin()->first.first <= revision + 1) {
    auto& one = *by_shared_from_.begin()->second;
    one.next = std::max(one.next, revision + 1);
    erase(one);
  }
}

}  // namespace quorate::etcd
