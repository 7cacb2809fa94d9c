// SPDX-License-Identifier: BSD-3-Clause
// Counts the keys of a range without reading them all.
#pragma once

#include "runtime/machines/kv/count_nodes.hpp"
#include "runtime/machines/kv/reading.hpp"

namespace quorate::kvs {

/// From this feature level on, a store with enough keys builds the index.
inline constexpr std::uint32_t count_index_level = 6;
/// From this one on, batches store their notes, and the tree takes those of many batches at once.
inline constexpr std::uint32_t pending_notes_level = 7;

/// The rows depend on these, so changing a default needs a new feature level.
struct count_index_shape {
  std::int64_t range_rows_max = 512;
  std::size_t children_max = 48;
  /// The index is built from this size on, and dropped with fewer rows than one range.
  std::uint64_t keys_min = 4'096;
  std::size_t rows_per_step = 2'048;  ///< that one batch adds to an incomplete index
  /// Of pending notes, all of which a count reads.
  std::size_t note_rows_max = 64;
  std::size_t note_bytes_max = 16'384;
  /// From `pending_notes_level` on, a range grows to the first size and is split into parts of the second. Ranges have about
  /// the same mean size as with halving, but splits read 40 % fewer rows when keys arrive in random order.
  std::int64_t split_rows = 1'024;
  std::int64_t part_rows = 128;
};

/// Maintains a B-tree whose leaves are ranges of current rows, and whose nodes know the number of keys in each child. It is
/// part of the replicated state, so it is exact in every view and needs no rebuilding after a start or a snapshot.
/// Invariant: after `save`, each child's tally with its pending notes is that of its rows below `count_root::unindexed_from`.
class count_index {
public:
  explicit count_index(const count_index_shape& shape = {}) : shape_(shape) {}

  /// Records that the key's current row has appeared or gone, or has become live or deleted.
  void note(std::string_view key, key_tally change) { append_count_note(notes_, key, change); }
  /// Erases the index together with the notes.
  void clear(machine_state& rows);
  /// Stores or applies the notes, and extends an incomplete index. `keys`: of the store. \pre `rows` has the noted changes
  void save(machine_state& rows, std::uint64_t keys);

  /// Whether `save` would begin or extend the index, even without notes.
  [[nodiscard]] bool is_due(const store_view& rows, std::uint64_t keys, std::uint32_t level) const;

private:
  /// Notes the next rows that the index lacks.
  void extend(const store_view& rows, count_root& root);

  count_index_shape shape_;
  std::string notes_;
};

/// The number of keys in `range` before the place `before`. Nothing if there is no complete index, if the history since
/// then is longer than the range, or if the range may have foreign keys.
/// \pre `h` is the head of `rows`, and `before` is not compacted
[[nodiscard]] std::optional<std::uint64_t> indexed_count(const store_view& rows, const head& h,
                                                         const key_range& range, place before);

}  // namespace quorate::kvs
