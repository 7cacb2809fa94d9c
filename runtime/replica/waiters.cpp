// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/waiters.hpp"

#include "actors/ensure.hpp"

#include <utility>

namespace quorate {

bool waiters::add(const command_id& id, waiter&& who) {
  // A session's commands come in order: mostly there is nothing to search for.
  const auto newest = waiting_.empty() || waiting_.rbegin()->first < id;
  const auto place = newest ? waiting_.end() : waiting_.lower_bound(id);
  if (place != waiting_.end() && place->first == id) {
    place->second.node = who.node;
    return false;
  }
  external_ += who.external ? 1 : 0;
  external_bytes_ += who.bytes;
  waiting_.emplace_hint(place, id, std::move(who));
  return true;
}

void waiters::forget(table::iterator one) {
  external_ -= one->second.external ? 1 : 0;
  external_bytes_ -= one->second.bytes;
  waiting_.erase(one);
}

void waiters::drop(const command_id& id) {
  if (const auto one = waiting_.find(id); one != waiting_.end())
    forget(one);
}

std::vector<command> waiters::commands() const {
  std::vector<command> out;
  out.reserve(waiting_.size());
  for (const auto& [id, who] : waiting_)
    out.push_back(who.what);
  return out;
}

waiters::answers waiters::take(std::vector<outcome> results) {
  answers out;
  for (auto& r : results) {
    if (waiting_.empty())
      break;
    // Most commands are of other nodes' sessions.
    if (r.id < waiting_.begin()->first || waiting_.rbegin()->first < r.id)
      continue;
    const auto waiter = waiting_.begin()->first == r.id ? waiting_.begin() : waiting_.find(r.id);
    if (waiter == waiting_.end())
      continue;
    // Somebody who has named an id of another one's session.
    if (waiter->second.external && waiter->second.what.who.name != r.only_for) {
      forget(waiter);
      continue;
    }
    auto& list = waiter->second.own        ? out.own
                 : waiter->second.external ? out.clients.list
                                           : out.edges[waiter->second.node].list;
    list.reserve(results.size());
    list.push_back(std::move(r));
    forget(waiter);
  }
  return out;
}

waiters::answers waiters::take_all(errc code, const payload& body) {
  std::vector<outcome> results;
  for (const auto& [id, who] : waiting_) {
    results.push_back({id, code, body});
    results.back().only_for = who.what.who.name;
  }
  return take(std::move(results));
}

void waiters::verify() const {
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const auto& [id, who] : waiting_) {
    count += who.external ? 1 : 0;
    bytes += who.bytes;
  }
  ENSURE(count == external_ && bytes == external_bytes_,
         "the counts of external clients' commands are not those of what waits");
}

}  // namespace quorate
