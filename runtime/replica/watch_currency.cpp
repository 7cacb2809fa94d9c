// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/watch_currency.hpp"

#include "protocols/quorum.hpp"

#include <algorithm>
#include <functional>

namespace quorate {

void watch_currency::update(time_point now, log_index next, node_id self, const std::vector<node_id>& members,
                            const peer_progress& peers) {
  std::vector<time_point> heard;
  log_index highest;
  for (const auto member : members) {
    if (const auto at = member == self ? now : peers.heard_at(member))
      heard.push_back(*at);
    if (member != self)
      highest = std::max(highest, peers.applied(member));
  }
  if (const auto needed = majority{members.size()}.size(); heard.size() >= needed) {
    std::ranges::sort(heard, std::greater<>{});
    if (const auto at = heard[needed - 1]; unreached_.empty() || at > unreached_.back().at)
      unreached_.push_back({at, highest});
  }
  auto current_at = current_at_.value_or(now);
  for (; !unreached_.empty(); unreached_.pop_front()) {
    const auto& oldest = unreached_.front();
    if (oldest.next <= next)
      current_at = std::max(current_at, oldest.at);
    else if (now - oldest.at <= lag_max)
      break;
  }
  current_at_ = current_at;
  stale_ = now - current_at > lag_max;
}

std::string watch_currency::reason() const {
  const auto lag = std::to_string(lag_max.count()) + " s";
  return (unreached_.empty() ? "this node has not heard from a majority of the members for " + lag
                             : "this node is more than " + lag + " behind the other members") +
         "; resume the watch at another node";
}

}  // namespace quorate
