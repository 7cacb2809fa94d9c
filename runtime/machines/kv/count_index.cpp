// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/count_index.hpp"

#include "actors/ensure.hpp"
#include "actors/key_less.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/page_counts.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

using tally_changes = std::span<const count_notes::value_type>;

/// Calls `each` with the key and the tally of the current rows in [from, to), until it returns false.
template <class Each>
void scan_tallies(const store_view& rows, std::string_view from, std::string_view to, Each each) {
  rows.scan(current_key(from), to.empty() ? behind(current_prefix) : current_key(to),
            [&](std::string_view key, std::string_view row) {
              return each(key.substr(current_prefix.size()), key_tally{1, stored_entry(row).deleted ? 0 : 1});
            });
}

bool has_rows(const store_view& rows, std::string_view from, std::string_view to) {
  auto is_empty = true;
  scan_tallies(rows, from, to, [&](std::string_view, key_tally) { return is_empty = false; });
  return !is_empty;
}

/// Applies changes to the tree.
class count_tree_writer {
public:
  count_tree_writer(machine_state& rows, count_root& root, const count_index_shape& shape)
      : rows_(rows), root_(root), shape_(shape),
        split_rows_(rows.level() >= pending_notes_level ? shape.split_rows : shape.range_rows_max),
        part_rows_(rows.level() >= pending_notes_level ? shape.part_rows : shape.range_rows_max / 2) {}

  /// Returns the tally of the whole tree. \pre `changes` is sorted by key
  key_tally apply(tally_changes changes) {
    count_children top;
    update({{}, root_.node}, changes, top);
    while (top.size() > 1 || (top.size() == 1 && top.front().node == 0)) {
      const auto children = std::exchange(top, {});
      store(++root_.last_id, children, true, top);
    }
    root_.node = top.empty() ? 0 : top.front().node;
    return tally_of(top);
  }

private:
  /// Appends what takes the child's place: nothing if it has no rows left, and several if it has grown too large.
  void update(count_child child, tally_changes changes, count_children& out) {
    if (child.node != 0)
      return update_node(child, changes, out);
    for (const auto& change : changes)
      child.tally += change.second;
    // Deleted keys count half: the next compaction removes them, and the parts would be joined again.
    if (child.tally.rows + child.tally.live > 2 * split_rows_)
      split_range(child, out);
    if (child.tally.rows != 0)
      out.push_back(child);
  }

  void update_node(const count_child& node, tally_changes changes, count_children& out) {
    auto before = read_count_node(rows_, node.node, texts_);
    before.front().first = node.first;
    count_children after;
    after.reserve(before.size());
    for (std::size_t i = 0; i < before.size(); ++i) {
      std::size_t own = 0;
      while (own < changes.size() && (i + 1 == before.size() || changes[own].first < before[i + 1].first))
        ++own;
      if (own == 0)
        after.push_back(before[i]);
      else
        update(before[i], changes.first(own), after);
      changes = changes.subspan(own);
      join_last_ranges(after);
    }
    if (after.empty())
      return erase_count_node(rows_, node.node);
    after.front().first = node.first;
    const auto same_keys = std::ranges::equal(before, after, [](const count_child& a, const count_child& b) {
      return a.node == b.node && a.first == b.first;
    });
    store(node.node, after, !same_keys, out);
  }

  void join_last_ranges(count_children& children) const {
    if (children.size() < 2 || children.back().node != 0)
      return;
    const auto both = tally_of(std::span{children}.last(2));
    if (both.rows > part_rows_)
      return;
    children.pop_back();
    children.back().tally = both;
  }

  /// Moves ranges of `part_rows_` from the front of `rest` to `out`, until `rest` is small enough.
  void split_range(count_child& rest, count_children& out) {
    key_tally passed;
    std::string previous;
    scan_tallies(rows_, rest.first, {}, [&](std::string_view key, key_tally row) {
      if (passed.rows == part_rows_) {
        out.push_back({rest.first, 0, passed});
        rest.tally += {-passed.rows, -passed.live};
        passed = {};
        // The shortest prefix that separates the two keys.
        rest.first = texts_.emplace_back(key.begin(), std::ranges::mismatch(key, previous).in1 + 1);
      }
      passed += row;
      if (passed.rows == part_rows_)
        previous = key;
      return rest.tally.rows > 2 * part_rows_;
    });
  }

  /// Writes the children into as few nodes as hold them, of which the first has this ID, and appends those.
  void store(std::uint64_t id, const count_children& children, bool with_keys, count_children& out) {
    std::span rest{children};
    for (auto nodes = (rest.size() - 1) / shape_.children_max + 1; nodes > 0; --nodes) {
      const auto own = rest.first(rest.size() / nodes);
      ENSURE(!own.empty() && own.size() <= shape_.children_max,
             "a node of the count index has an invalid size");
      write_count_node(rows_, id, own, with_keys);
      out.push_back({own.front().first, id, tally_of(own)});
      rest = rest.subspan(own.size());
      if (!rest.empty())
        id = ++root_.last_id;
    }
  }

  machine_state& rows_;
  count_root& root_;
  const count_index_shape& shape_;
  std::int64_t split_rows_;
  std::int64_t part_rows_;
  std::deque<std::string> texts_;
};

/// The live keys of `range` in a child that ends before `end`; an empty `end` is the end of all keys.
/// \pre the child's tally includes its notes in `pending`
std::int64_t count_in_child(const store_view& rows, const count_child& child, std::string_view end,
                            const key_range& range, tally_changes pending) {
  if (child.tally.live == 0 || (!end.empty() && end <= range.from) ||
      (!range.to.empty() && range.to <= child.first))
    return 0;
  const auto ends_inside = range.to.empty() || (!end.empty() && end <= range.to);
  if (range.from <= child.first && ends_inside)
    return child.tally.live;
  std::int64_t keys = 0;
  if (child.node == 0) {
    // Ascending keys gather in the last range, which is also where counts of their prefix end.
    if (range.from <= child.first && !has_rows(rows, range.to, end))
      return child.tally.live;
    scan_tallies(rows, std::max<std::string_view>(range.from, child.first), ends_inside ? end : range.to,
                 [&](std::string_view, key_tally row) {
                   keys += row.live;
                   return keys < child.tally.live;
                 });
    return keys;
  }
  std::deque<std::string> texts;
  auto children = read_count_node(rows, child.node, texts);
  children.front().first = child.first;
  count_notes own;
  for (const auto& note : pending)
    if (note.first >= child.first && (end.empty() || note.first < end)) {
      std::prev(std::ranges::upper_bound(children, note.first, {}, &count_child::first))->tally +=
          note.second;
      own.push_back(note);
    }
  for (std::size_t i = 0; i < children.size(); ++i)
    keys +=
        count_in_child(rows, children[i], i + 1 < children.size() ? children[i + 1].first : end, range, own);
  return keys;
}

}  // namespace

void count_index::clear(machine_state& rows) {
  notes_.clear();
  if (rows.get(count_index_prefix))
    rows.erase_range(std::string{count_index_prefix}, behind(count_index_prefix));
}

bool count_index::is_due(const store_view& rows, std::uint64_t keys, std::uint32_t level) const {
  return level >= count_index_level && keys >= shape_.keys_min &&
         read_count_root(rows).value_or(count_root{}).unindexed_from;
}

void count_index::extend(const store_view& rows, count_root& root) {
  const auto from = *std::exchange(root.unindexed_from, std::nullopt);
  // A batch also indexes as many rows as it has changed, so that building keeps up with any load.
  const auto own = std::exchange(notes_, {});
  const auto changes = decode_count_notes(own);
  const auto added_max = shape_.rows_per_step + changes.size();
  for (const auto& [key, change] : changes)
    if (key < from)
      note(key, change);
  std::size_t added = 0;
  scan_tallies(rows, from, {}, [&](std::string_view key, key_tally row) {
    if (added++ < added_max)
      note(key, row);
    else
      root.unindexed_from = key;
    return !root.unindexed_from;
  });
}

void count_index::save(machine_state& rows, std::uint64_t keys) {
  const auto is_wanted = rows.level() >= count_index_level && keys >= shape_.keys_min;
  const auto before = is_wanted || !notes_.empty() ? read_count_root(rows) : std::nullopt;
  auto root = before.value_or(count_root{});
  const auto is_building = is_wanted && root.unindexed_from;
  if (!is_building && (!before || notes_.empty()))
    return notes_.clear();
  if (root.unindexed_from) {
    extend(rows, root);
  } else if (rows.level() >= pending_notes_level && keys >= shape_.keys_min &&
             root.note_rows < shape_.note_rows_max &&
             root.note_bytes + notes_.size() <= shape_.note_bytes_max) {
    write_count_notes(rows, root, std::exchange(notes_, {}));
    return write_count_root(rows, root);
  }
  const auto notes = std::exchange(notes_, {}) + read_count_notes(rows, root);
  // The next notes overwrite these rows.
  root.note_rows = root.note_bytes = 0;
  auto changes = decode_count_notes(notes);
  if (!std::ranges::is_sorted(changes, key_less{}, &count_notes::value_type::first))
    std::ranges::sort(changes, key_less{}, &count_notes::value_type::first);
  const auto total = count_tree_writer{rows, root, shape_}.apply(changes);
  if (!before || before->unindexed_from || before->note_rows > 0 || before->node != root.node ||
      before->last_id != root.last_id)
    write_count_root(rows, root);
  // The index can be rebuilt, so a wrong total is no reason to refuse writes.
  if (!root.unindexed_from && (total.rows < shape_.range_rows_max || std::cmp_not_equal(total.live, keys)))
    clear(rows);
}

std::optional<std::uint64_t> indexed_count(const store_view& rows, const head& h, const key_range& range,
                                           place before) {
  if (h.pruning == pruning_phase::keys && !has_only_own_keys(h, range))
    return std::nullopt;
  const auto root = range.to.empty() || range.from < range.to ? read_count_root(rows) : std::nullopt;
  if (!root || root->unindexed_from)
    return std::nullopt;
  const auto pending = read_count_notes(rows, *root);
  const auto keys = count_in_child(rows, {{}, root->node, {.live = static_cast<std::int64_t>(h.keys)}}, {},
                                   range, decode_count_notes(pending));
  if (before.main > h.revision)
    return keys;
  // A change is read about as fast as a key is counted.
  if (std::cmp_greater(h.revision - before.main, keys))
    return std::nullopt;
  const auto added = keys_added(rows, range, before, h.revision, keys / 2);
  return added ? std::optional<std::uint64_t>{keys - *added} : std::nullopt;
}

}  // namespace quorate::kvs
