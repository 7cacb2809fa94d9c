// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instances/delivered_calls.hpp"

#include <algorithm>

namespace quorate {

delivered_calls::call* delivered_calls::locate(std::uint64_t id) {
  const auto found = std::ranges::lower_bound(calls_, id, {}, &call::id);
  return found != calls_.end() && found->id == id && !found->is_removed ? &*found : nullptr;
}

void delivered_calls::add(const call& added) {
  const std::lock_guard lock{mutex_};
  calls_.push_back(added);
}

void delivered_calls::cancel(std::uint64_t id) {
  const std::lock_guard lock{mutex_};
  if (auto* one = locate(id); one != nullptr && !(one->has_begun && one->ignores_late_cancel))
    one->is_cancelled = true;
}

bool delivered_calls::begin(std::uint64_t id, time_point now) {
  const std::lock_guard lock{mutex_};
  auto* one = locate(id);
  // A handler may have delegated the call to its own actor.
  if (one == nullptr || one->has_begun)
    return true;
  one->is_skipped = one->is_cancelled || now >= one->deadline;
  one->has_begun = !one->is_skipped;
  return one->has_begun;
}

std::optional<delivered_calls::call> delivered_calls::find(std::uint64_t id) {
  const std::lock_guard lock{mutex_};
  const auto* one = locate(id);
  return one != nullptr ? std::optional{*one} : std::nullopt;
}

void delivered_calls::set_trace(std::uint64_t id, std::string link) {
  const std::lock_guard lock{mutex_};
  traces_.emplace(id, std::move(link));
}

std::string delivered_calls::trace_of(std::uint64_t id) {
  const std::lock_guard lock{mutex_};
  const auto found = traces_.find(id);
  return found == traces_.end() ? std::string{} : found->second;
}

void delivered_calls::remove(std::uint64_t id) {
  const std::lock_guard lock{mutex_};
  traces_.erase(id);
  auto* one = locate(id);
  if (one == nullptr)
    return;
  one->is_removed = true;
  if (2 * ++removed_ <= calls_.size())
    return;
  std::erase_if(calls_, [](const call& each) { return each.is_removed; });
  removed_ = 0;
}

}  // namespace quorate
