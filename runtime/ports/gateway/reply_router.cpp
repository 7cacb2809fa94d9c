// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/reply_router.hpp"

#include "actors/ensure.hpp"
#include "runtime/messages/stored_texts.hpp"

#include <algorithm>

namespace quorate {

void reply_router::add(edge_id edge, sink to) {
  ENSURE(edge.value < 256, "an edge's id has 8 bits");
  const auto added = edges_.emplace(edge, std::move(to)).second;
  ENSURE(added, "two client edges have the id " + std::to_string(edge.value));
}

void reply_router::deliver(std::vector<client_reply> replies) const {
  if (replies.empty())
    return;
  for (auto& r : replies)
    translate_error(r.code, r.body);
  const auto first = edge_of(replies.front().id);
  const auto same = [&](const client_reply& r) { return edge_of(r.id) == first; };
  // Mostly one edge has asked for all of it, and nothing is sorted.
  if (std::ranges::all_of(replies, same)) {
    deliver_to(first, std::move(replies));
    return;
  }
  std::map<edge_id, std::vector<client_reply>> by_edge;
  for (auto& r : replies)
    by_edge[edge_of(r.id)].push_back(std::move(r));
  for (auto& [edge, list] : by_edge)
    deliver_to(edge, std::move(list));
}

void reply_router::deliver_to(edge_id edge, std::vector<client_reply> replies) const {
  if (const auto found = edges_.find(edge); found != edges_.end())
    found->second(std::move(replies));
}

}  // namespace quorate
