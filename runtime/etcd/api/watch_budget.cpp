// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_budget.hpp"

namespace quorate::etcd {

namespace {

std::string watch_limit_reason(const fair_share& share, std::size_t wanted, std::string_view unit) {
  return std::string{share.has_room({}, wanted) ? "quorate: this user has reached its share of the node's "
                                                : "quorate: this node has reached its limit of "}
      .append(std::to_string(share.capacity()))
      .append(unit)
      .append("; cancel some watchers, or use another node");
}

}  // namespace

std::variant<watch_budget::reservation, std::string> watch_budget::reserve(std::string_view user,
                                                                           const watched_range& range) {
  const auto bytes = range.from.size() + range.to.size();
  auto place = watchers_.take(user);
  if (!place)
    return watch_limit_reason(watchers_, 1, " watchers");
  auto memory = key_bytes_.take(user, bytes);
  if (!memory)
    return watch_limit_reason(key_bytes_, bytes, " bytes of watched keys");
  return std::make_shared<std::pair<fair_share::ticket, fair_share::ticket>>(*std::move(place),
                                                                             *std::move(memory));
}

}  // namespace quorate::etcd
