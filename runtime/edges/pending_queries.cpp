// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/pending_queries.hpp"

#include "actors/ensure.hpp"

namespace quorate {

const query& pending_queries::add(token client, query what) {
  what.id = token{++count_};
  const auto id = what.id;
  return list_.emplace(id, waiting{client, std::move(what)}).first->second.what;
}

std::optional<token> pending_queries::answered(token id) {
  const auto found = list_.find(id);
  if (found == list_.end())
    return std::nullopt;
  const auto client = found->second.client;
  list_.erase(found);
  return client;
}

std::optional<token> pending_queries::running(token id) {
  const auto found = list_.find(id);
  if (found == list_.end())
    return std::nullopt;
  found->second.running = true;
  return found->second.client;
}

std::vector<pending_queries::overdue> pending_queries::expired(time_point now) {
  std::vector<overdue> result;
  std::erase_if(list_, [&](const auto& one) {
    const auto late = one.second.what.deadline <= now;
    if (late)
      result.push_back({one.first, one.second.client, one.second.running});
    return late;
  });
  return result;
}

std::vector<token> pending_queries::give_up() {
  std::vector<token> clients;
  for (const auto& [id, one] : list_)
    clients.push_back(one.client);
  list_.clear();
  return clients;
}

queries pending_queries::all() const {
  queries result;
  for (const auto& [id, one] : list_)
    result.list.push_back(one.what);
  return result;
}

void pending_queries::verify(const std::string& whose) const {
  ENSURE(list_.empty() || list_.rbegin()->first.value <= count_, whose + "a read was never asked for");
}

}  // namespace quorate
