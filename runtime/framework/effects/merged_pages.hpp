// SPDX-License-Identifier: BSD-3-Clause
// Merges the pages of a listing that several shards have returned.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace quorate {

/// Returns the first `limit` items, but at least one, in the order of their keys. Returns nothing if a page is unreadable.
/// `Page` is a Protobuf message with an optional `next`, and `items_of` is the `mutable_` accessor of its repeated field.
template <class Page, class Items, class KeyOf>
[[nodiscard]] std::optional<Page> merge_pages(std::span<const std::string_view> pages, std::uint32_t limit,
                                              Items* (Page::*items_of)(), KeyOf key_of) {
  Page all;
  auto& items = *(all.*items_of)();
  for (Page page; const auto bytes : pages) {
    if (!page.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return std::nullopt;
    items.MergeFrom(*(page.*items_of)());
    if (page.has_next() && (!all.has_next() || page.next() < all.next()))
      all.set_next(page.next());
  }
  std::sort(items.pointer_begin(), items.pointer_end(),
            [&](const auto* left, const auto* right) { return key_of(*left) < key_of(*right); });
  // One shard has not looked beyond its `next`.
  while (!items.empty() && all.has_next() && key_of(*items.rbegin()) >= all.next())
    items.RemoveLast();
  for (; static_cast<std::uint32_t>(items.size()) > std::max(limit, 1U); items.RemoveLast())
    all.set_next(key_of(*items.rbegin()));
  return all;
}

}  // namespace quorate
