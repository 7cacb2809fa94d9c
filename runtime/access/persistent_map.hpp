// SPDX-License-Identifier: BSD-3-Clause
// An ordered map whose copies share their structure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

namespace quorate {

/// Copying takes constant time, and a change O(log n). A change never affects a copy, which another thread may read.
/// A pointer to an entry stays valid until that key is set or erased.
/// Invariant: the heights of a node's subtrees differ by at most one.
/// Source: path copying, J. Driscoll et al., "Making Data Structures Persistent" (1989), on an AVL tree.
template <class Key, class Value>
class persistent_map {
public:
  using entry = std::pair<Key, Value>;

  [[nodiscard]] std::size_t size() const { return size_of(root_); }

  /// Returns null if the key is absent.
  template <class Probe>
  [[nodiscard]] const Value* find(const Probe& key) const {
    for (const node* at = root_.get(); at != nullptr;) {
      if (key < at->item->first)
        at = at->left.get();
      else if (at->item->first < key)
        at = at->right.get();
      else
        return &at->item->second;
    }
    return nullptr;
  }

  /// The number of keys below `key`.
  template <class Probe>
  [[nodiscard]] std::size_t rank(const Probe& key) const {
    std::size_t below = 0;
    for (const node* at = root_.get(); at != nullptr;) {
      const auto is_below = at->item->first < key;
      below += is_below ? size_of(at->left) + 1 : 0;
      at = is_below ? at->right.get() : at->left.get();
    }
    return below;
  }

  /// Calls `visit(key, value)` in key order, from the entry of rank `first` on, until it returns false.
  /// Returns whether it reached the end. `visit` may change the map, and sees none of these changes.
  template <class Visit>
  bool visit_from(std::size_t first, Visit visit) const {
    const auto root = root_;
    return walk(root, first, visit);
  }

  /// Calls `visit(key, value)` for all entries, in key order.
  template <class Visit>
  void for_each(Visit visit) const {
    visit_from(0, [&](const Key& key, const Value& value) {
      visit(key, value);
      return true;
    });
  }

  void set(Key key, Value value) {
    root_ = with(root_, std::make_shared<const entry>(std::move(key), std::move(value)));
  }

  /// Does nothing if the key is absent.
  template <class Probe>
  void erase(const Probe& key) {
    root_ = without(root_, key);
  }

private:
  struct node;
  using tree = std::shared_ptr<const node>;
  using shared_entry = std::shared_ptr<const entry>;
  struct node {
    tree left;
    shared_entry item;
    tree right;
    std::size_t size = 0;
    int height = 0;
  };

  static std::size_t size_of(const tree& t) { return t ? t->size : 0; }
  static int height_of(const tree& t) { return t ? t->height : 0; }

  static tree join(const tree& left, const shared_entry& item, const tree& right) {
    return std::make_shared<const node>(node{left, item, right, size_of(left) + 1 + size_of(right),
                                             1 + std::max(height_of(left), height_of(right))});
  }

  /// \pre the heights differ by at most two
  static tree balance(const tree& left, const shared_entry& item, const tree& right) {
    if (left && left->height > height_of(right) + 1) {
      const auto& inner = left->right;
      if (!inner || inner->height <= height_of(left->left))
        return join(left->left, left->item, join(inner, item, right));
      return join(join(left->left, left->item, inner->left), inner->item, join(inner->right, item, right));
    }
    if (right && right->height > height_of(left) + 1) {
      const auto& inner = right->left;
      if (!inner || inner->height <= height_of(right->right))
        return join(join(left, item, inner), right->item, right->right);
      return join(join(left, item, inner->left), inner->item, join(inner->right, right->item, right->right));
    }
    return join(left, item, right);
  }

  static tree with(const tree& t, const shared_entry& item) {
    if (!t)
      return join({}, item, {});
    if (item->first < t->item->first)
      return balance(with(t->left, item), t->item, t->right);
    if (t->item->first < item->first)
      return balance(t->left, t->item, with(t->right, item));
    return join(t->left, item, t->right);
  }

  template <class Probe>
  static tree without(const tree& t, const Probe& key) {
    if (!t)
      return t;
    if (key < t->item->first)
      return balance(without(t->left, key), t->item, t->right);
    if (t->item->first < key)
      return balance(t->left, t->item, without(t->right, key));
    if (!t->right)
      return t->left;
    const node* next = t->right.get();
    while (next->left)
      next = next->left.get();
    return balance(t->left, next->item, without(t->right, next->item->first));
  }

  template <class Visit>
  static bool walk(const tree& t, std::size_t first, Visit& visit) {
    if (!t)
      return true;
    const auto own = size_of(t->left);
    if (first > own)
      return walk(t->right, first - own - 1, visit);
    return (first == own || walk(t->left, first, visit)) && visit(t->item->first, t->item->second) &&
           walk(t->right, 0, visit);
  }

  tree root_;
};

}  // namespace quorate
