// SPDX-License-Identifier: BSD-3-Clause
// Finds the key ranges that contain a key.
#pragma once

#include "actors/prng.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::etcd {

/// The keys in [from, to). An empty `to` is the end of all keys.
struct watched_range {
  std::string from;
  std::string to;

  /// Converts the notation of etcd's requests.
  [[nodiscard]] static watched_range of(std::string_view key, std::string_view range_end);
  [[nodiscard]] bool empty() const { return !to.empty() && to <= from; }
  [[nodiscard]] bool contains(std::string_view key) const { return key >= from && ends_after(key); }
  [[nodiscard]] bool ends_after(std::string_view key) const { return to.empty() || key < to; }
};

/// What an index holds.
struct index_entry {
  watched_range range;
  std::uint64_t number = 0;  ///< unique within an index; orders equal starts
};

/// An interval tree: a treap ordered by the ranges' starts, in which each node knows the highest end below it.
/// Operations take logarithmic time, plus that for each match. It refers to its entries, which must not move or
/// change while they are in it.
/// Source: T. Cormen et al., "Introduction to Algorithms", interval trees; R. Seidel and C. Aragon,
/// "Randomized Search Trees" (1996).
class watch_index {
public:
  /// \pre the entry is not in the index
  void insert(index_entry& entry);
  /// \pre the entry is in the index
  void erase(const index_entry& entry);
  [[nodiscard]] bool empty() const { return !root_; }

  /// Calls `visit(entry)` for each range that contains `key`, in the index's order.
  template <class Visit>
  void for_each_match(std::string_view key, Visit visit) const {
    static_cast<void>(search(root_.get(), key, [&](index_entry& entry) {
      visit(entry);
      return false;
    }));
  }
  [[nodiscard]] bool has_match(std::string_view key) const {
    return search(root_.get(), key, [](const index_entry&) { return true; });
  }

private:
  struct node;
  using tree = std::unique_ptr<node>;
  struct node {
    index_entry* entry = nullptr;
    const watched_range* highest = nullptr;  ///< the range with the highest end in this subtree
    std::uint64_t priority = 0;
    tree left;
    tree right;
  };

  /// Stops, and returns true, when `found` returns true.
  template <class Found>
  static bool search(const node* at, std::string_view key, const Found& found) {
    for (; at != nullptr && at->highest->ends_after(key); at = at->right.get()) {
      if (search(at->left.get(), key, found))
        return true;
      if (key < at->entry->range.from)
        return false;
      if (at->entry->range.ends_after(key) && found(*at->entry))
        return true;
    }
    return false;
  }

  static void update(node& at);
  /// Moves the entries before `pivot` to `low`, and the others to `high`.
  static void split(tree all, const index_entry& pivot, tree& low, tree& high);
  [[nodiscard]] static tree merge(tree low, tree high);
  static void insert(tree& at, tree added);
  static void erase(tree& at, const index_entry& entry);

  tree root_;
  prng priorities_;
};

}  // namespace quorate::etcd
