// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_index.hpp"

#include "actors/ensure.hpp"

#include <tuple>
#include <utility>

namespace quorate::etcd {

namespace {

bool is_indexed_before(const index_entry& a, const index_entry& b) {
  return std::tie(a.range.from, a.number) < std::tie(b.range.from, b.number);
}

}  // namespace

watched_range watched_range::of(std::string_view key, std::string_view range_end) {
  const std::string_view zero{"\0", 1};
  std::string from{key.empty() ? zero : key};
  if (range_end.empty())
    return {from, from + '\0'};
  // No key is empty, so a range from "\0" is one from the beginning, which is how permissions name it.
  return {from == zero ? std::string{} : std::move(from), std::string{range_end == zero ? "" : range_end}};
}

void watch_index::update(node& at) {
  at.highest = &at.entry->range;
  for (const auto* child : {at.left.get(), at.right.get()})
    if (child != nullptr && !at.highest->to.empty() && child->highest->ends_after(at.highest->to))
      at.highest = child->highest;
}

void watch_index::split(tree all, const index_entry& pivot, tree& low, tree& high) {
  if (!all)
    return;
  if (is_indexed_before(*all->entry, pivot)) {
    split(std::exchange(all->right, nullptr), pivot, all->right, high);
    update(*all);
    low = std::move(all);
  } else {
    split(std::exchange(all->left, nullptr), pivot, low, all->left);
    update(*all);
    high = std::move(all);
  }
}

watch_index::tree watch_index::merge(tree low, tree high) {
  if (!low)
    return high;
  if (!high)
    return low;
  if (low->priority > high->priority) {
    low->right = merge(std::move(low->right), std::move(high));
    update(*low);
    return low;
  }
  high->left = merge(std::move(low), std::move(high->left));
  update(*high);
  return high;
}

void watch_index::insert(tree& at, tree added) {
  if (at && at->priority >= added->priority) {
    auto& side = is_indexed_before(*added->entry, *at->entry) ? at->left : at->right;
    insert(side, std::move(added));
  } else {
    split(std::exchange(at, nullptr), *added->entry, added->left, added->right);
    at = std::move(added);
  }
  update(*at);
}

void watch_index::erase(tree& at, const index_entry& entry) {
  ENSURE(at != nullptr, "watch_index: the entry to erase is missing");
  if (at->entry == &entry) {
    at = merge(std::move(at->left), std::move(at->right));
    return;
  }
  erase(is_indexed_before(entry, *at->entry) ? at->left : at->right, entry);
  update(*at);
}

void watch_index::insert(index_entry& entry) {
  auto added = std::make_unique<node>();
  added->entry = &entry;
  added->priority = priorities_.next();
  insert(root_, std::move(added));
}

void watch_index::erase(const index_entry& entry) {
  erase(root_, entry);
}

}  // namespace quorate::etcd
