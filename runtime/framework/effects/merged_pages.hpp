// SPDX-License-Identifier: BSD-3-Clause
// Merges the pages of a listing that several shards have returned.
//
// `Page` is a Protobuf message with an optional `next`, and `items_of` is the `mutable_` accessor of its repeated field.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace quorate {

/// Moves one shard's items to `all`, which keeps the lowest `next`.
template <class Page, class Items>
void add_page(Page& all, Page& page, Items* (Page::*items_of)()) {
  for (auto& item : *(page.*items_of)())
    *(all.*items_of)()->Add() = std::move(item);
  if (page.has_next() && (!all.has_next() || page.next() < all.next()))
    all.set_next(page.next());
}

/// Keeps the first `limit` of the added items, but at least one, in the order of their keys.
template <class Page, class Items, class KeyOf>
void trim_page(Page& all, std::uint32_t limit, Items* (Page::*items_of)(), KeyOf key_of) {
  auto& items = *(all.*items_of)();
  std::sort(items.pointer_begin(), items.pointer_end(),
            [&](const auto* left, const auto* right) { return key_of(*left) < key_of(*right); });
  // One shard has not looked beyond its `next`.
  while (!items.empty() && all.has_next() && key_of(*items.rbegin()) >= all.next())
    items.RemoveLast();
  for (; static_cast<std::uint32_t>(items.size()) > std::max(limit, 1U); items.RemoveLast())
    all.set_next(key_of(*items.rbegin()));
}

/// Does both for encoded pages. Returns nothing if one is unreadable.
template <class Page, class Items, class KeyOf>
[[nodiscard]] std::optional<Page> merge_pages(std::span<const std::string_view> pages, std::uint32_t limit,
                                              Items* (Page::*items_of)(), KeyOf key_of) {
  Page all;
  for (Page page; const auto bytes : pages) {
    if (!page.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return std::nullopt;
    add_page(all, page, items_of);
  }
  trim_page(all, limit, items_of, key_of);
  return all;
}

}  // namespace quorate
