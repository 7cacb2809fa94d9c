// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/cut_views.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate::cuts {

void views::add(std::uint64_t id, entry taken) {
  if (entries_.size() >= count_max)
    entries_.erase(std::ranges::min_element(entries_, {}, [](const auto& one) { return one.second.used; }));
  const auto is_new = entries_.emplace(id, std::move(taken)).second;
  ENSURE(is_new, "cut " + std::to_string(id) + " is held twice");
}

const views::entry* views::use(std::uint64_t id, time_point now) {
  const auto found = entries_.find(id);
  if (found == entries_.end())
    return nullptr;
  found->second.used = now;
  return &found->second;
}

void views::expire(time_point now) {
  std::erase_if(entries_, [now](const auto& one) { return now - one.second.used >= lifetime; });
}

}  // namespace quorate::cuts
