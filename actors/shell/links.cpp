// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/links.hpp"

#include "actors/ensure.hpp"

#include <caf/message_id.hpp>

#include <algorithm>

namespace quorate {

namespace {

/// Returns the place of an address in a sorted list, and whether it is there.
template <class Entries>
auto locate_role(Entries& entries, const role_address& role) {
  const auto first = std::ranges::partition_point(entries, [&](const auto& one) { return one.first < role; });
  return std::pair{first, first != entries.end() && first->first == role};
}

}  // namespace

caf::strong_actor_ptr link::find(const role_address& role) const {
  std::lock_guard lock{mutex_};
  return handle_of(role);
}

caf::strong_actor_ptr link::handle_of(const role_address& role) const {
  auto place = locate_role(handles_, role);
  if (!place.second && role.group != group_id{0})
    place = locate_role(handles_, relay_address(role.role));
  return place.second ? place.first->second : nullptr;
}

void link::add(const role_address& role, caf::strong_actor_ptr handle) {
  const auto is_for_it = [&](const held& one) {
    return one.role == role || (one.role.group != group_id{0} && relay_address(one.role.role) == role);
  };
  std::vector<held> waited;
  {
    std::lock_guard lock{mutex_};
    if (const auto [place, exists] = locate_role(handles_, role); exists)
      place->second = handle;
    else
      handles_.emplace(place, role, handle);
    for (auto& one : held_)
      if (is_for_it(one))
        waited.push_back(std::move(one));
    std::erase_if(held_, is_for_it);
  }
  for (auto& one : waited)
    if (handle && admit(one.bytes))
      handle->enqueue(std::move(one.sender), caf::make_message_id(), std::move(one.content), nullptr);
}

void link::hold(const role_address& role, const caf::strong_actor_ptr& sender, const caf::message& content,
                std::size_t bytes, time_point now) {
  constexpr std::size_t messages_max = 64;
  constexpr std::size_t held_bytes_max = 2 * limits::long_batch_bytes;
  expire_held(now);
  std::unique_lock lock{mutex_};
  // Who is not connected gets nothing: all that is said now is too old by then.
  if (handles_.empty() && !on_demand_)
    return;
  // Another thread may have added the role since the caller looked for it.
  if (const auto handle = handle_of(role)) {
    lock.unlock();
    if (admit(bytes))
      handle->enqueue(sender, caf::make_message_id(), content, nullptr);
    return;
  }
  std::size_t sum = bytes;
  for (const auto& one : held_)
    sum += one.bytes;
  if (held_.size() < messages_max && sum <= held_bytes_max)
    held_.push_back({role, sender, content, bytes, now});
}

void link::expire_held(time_point now) {
  constexpr duration kept_for = std::chrono::seconds{1};
  std::vector<held> old;  // destroyed outside of the lock
  std::lock_guard lock{mutex_};
  const auto expired =
      std::partition(held_.begin(), held_.end(), [&](const held& one) { return now - one.at < kept_for; });
  old.assign(std::make_move_iterator(expired), std::make_move_iterator(held_.end()));
  held_.erase(expired, held_.end());
}

void link::remove(const role_address& role) {
  caf::strong_actor_ptr old;
  std::lock_guard lock{mutex_};
  if (const auto [found, exists] = locate_role(handles_, role); exists) {
    old = std::move(found->second);
    handles_.erase(found);
  }
}

void link::reset() {
  // Destroyed outside of the lock: dropping a proxy may run code of CAF's.
  std::vector<entry> old;
  std::vector<held> waited;
  {
    std::lock_guard lock{mutex_};
    old.swap(handles_);
    if (!on_demand_)
      waited.swap(held_);
  }
  in_flight_ = 0;
  received_ = 0;
}

link::handle_map link::handles() const {
  std::lock_guard lock{mutex_};
  return {handles_.begin(), handles_.end()};
}

link::handle_map link::handles(group_id group) const {
  std::lock_guard lock{mutex_};
  handle_map out;
  for (auto it = locate_role(handles_, {group, epoch_id{0}, role_kind{}}).first;
       it != handles_.end() && it->first.group == group; ++it)
    out.insert(*it);
  return out;
}

bool link::admit(std::size_t bytes) {
  if (bytes_max_ == 0)
    return true;
  if (in_flight_.load() >= bytes_max_) {
    ++dropped_;
    return false;
  }
  in_flight_ += bytes;
  return true;
}

void link::acknowledged(std::size_t bytes) {
  // A late acknowledgement of an earlier connection must not make the count wrap.
  auto now = in_flight_.load();
  while (!in_flight_.compare_exchange_weak(now, now - std::min(now, bytes)))
    ;
}

links::links(node_id self, const std::vector<node_id>& nodes, std::size_t bytes_max)
    : self_(self), bytes_max_(bytes_max), table_(limits::node_numbers_max) {
  for (const auto n : nodes)
    know(n);
  know(self);
}

link& links::know(node_id node) {
  ENSURE(node.value < limits::node_numbers_max, text(node) + " has a number that no node can have");
  std::lock_guard lock{mutex_};
  auto& found = links_[node];
  if (!found) {
    found = std::make_unique<link>(node == self_ ? 0 : bytes_max_);
    table_[node.value].store(found.get(), std::memory_order_release);
  }
  return *found;
}

void links::received(node_id from, std::size_t bytes) const {
  // Received bytes are acknowledged at least this often; see docs/internals/transport.md.
  constexpr std::size_t acknowledge_after_bytes = std::size_t{256} * 1024;
  if (auto* link = find(from); link && link->received(bytes) >= acknowledge_after_bytes && acknowledge_soon)
    acknowledge_soon(from);
}

std::vector<std::pair<node_id, const link*>> links::others() const {
  std::lock_guard lock{mutex_};
  std::vector<std::pair<node_id, const link*>> out;
  for (const auto& [node, one] : links_)
    if (node != self_)
      out.emplace_back(node, one.get());
  return out;
}

}  // namespace quorate
