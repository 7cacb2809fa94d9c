// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/erasure_stamps.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <mutex>

namespace quorate {

void erasure_stamps::erase(const std::string& from, const std::string& to, write_stamp stamp) {
  ENSURE(from < to && stamp > newest_, "a range erasure is empty or out of order");
  const std::lock_guard lock{mutex_};
  const auto end = bounds_.try_emplace(to, std::prev(bounds_.upper_bound(to))->second).first;
  bounds_.erase(bounds_.lower_bound(from), end);
  bounds_.emplace(from, stamp);
  newest_ = stamp;
  if (bounds_.size() > bounds_max)
    coarsen();
}

void erasure_stamps::erase_all(write_stamp stamp) {
  const std::lock_guard lock{mutex_};
  bounds_ = {{"", stamp}};
  newest_ = stamp;
}

bool erasure_stamps::covers(std::string_view key, write_stamp stamp) const {
  if (newest_ <= stamp)
    return false;
  const std::shared_lock lock{mutex_};
  return std::prev(bounds_.upper_bound(key))->second > stamp;
}

void erasure_stamps::coarsen() {
  std::vector<std::pair<std::ptrdiff_t, decltype(bounds_)::iterator>> inner;
  for (auto at = std::next(bounds_.begin()); std::next(at) != bounds_.end(); ++at) {
    const auto& lower = std::prev(at)->first;
    inner.emplace_back(std::ranges::mismatch(lower, std::next(at)->first).in1 - lower.begin(), at);
  }
  std::ranges::sort(inner, [](const auto& a, const auto& b) { return a.first > b.first; });
  inner.resize(inner.size() / 2);
  for (const auto& [shared, at] : inner) {
    std::prev(at)->second = std::max(std::prev(at)->second, at->second);
    bounds_.erase(at);
  }
}

}  // namespace quorate
