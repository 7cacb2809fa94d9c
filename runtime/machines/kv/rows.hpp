// SPDX-License-Identifier: BSD-3-Clause
// The rows of the key-value store: what is in them, and how they are written.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::kvs {

/// A place in the store's history: the change `sub` of revision `main`.
struct place {
  std::uint64_t main = 0;
  std::uint32_t sub = 0;
  friend auto operator<=>(const place&, const place&) = default;
};

/// What a key was, from one of its changes to the next. Points into the row that it was read from.
struct entry {
  place mod;  ///< the change that has made it so
  std::uint64_t create = 0;
  std::uint64_t version = 0;
  std::uint64_t lease = 0;       ///< 0: none
  std::uint64_t expires_at = 0;  ///< by the store's clock, ms; 0: never
  bool deleted = false;
  std::string_view content_type;
  std::string_view value;
  /// Not 0: `value` is empty, and the value, of this length, is in the row value_key(mod). See values.hpp.
  /// Entries that clients receive never have this.
  std::uint32_t referenced_bytes = 0;

  [[nodiscard]] std::size_t value_bytes() const { return value.size() + referenced_bytes; }
};

[[nodiscard]] std::string encode(const entry& e);
/// Nothing where the bytes are no entry.
[[nodiscard]] std::optional<entry> decode_entry(std::string_view bytes);

/// One change as the history keeps it.
struct change {
  place at;
  bool last = false;  ///< of its revision
  std::string_view key;
  std::string_view now;     ///< the entry since
  std::string_view before;  ///< the entry until then; empty: there was no such key

  /// Whether it is reduced to its position, because its key belongs to another shard.
  [[nodiscard]] bool is_blank() const { return key.empty(); }
};

/// Reads what change_writer has written.
class change_row {
public:
  explicit change_row(std::string_view bytes);
  /// Where each change ends, and the changes.
  change_row(std::string_view ends, std::string_view changes)
      : count_(ends.size() / 4), ends_(ends), changes_(changes) {}
  [[nodiscard]] std::size_t size() const { return count_; }
  /// Nothing where the row is damaged. \pre i < size()
  [[nodiscard]] std::optional<change> at(std::size_t i) const;
  /// The change that was made there.
  [[nodiscard]] std::optional<change> find(place where) const;

private:
  [[nodiscard]] std::size_t end_of(std::size_t i) const;

  std::size_t count_ = 0;
  std::string_view ends_;
  std::string_view changes_;
};

/// What one batch has changed, packed: `count`, where each ends, the changes.
class change_writer {
public:
  void reserve(std::size_t bytes) { changes_.reserve(bytes); }
  void add(const change& c);
  /// The last one that was added ends its revision.
  void end_revision();
  [[nodiscard]] std::size_t bytes() const { return changes_.size(); }
  [[nodiscard]] bool empty() const { return ends_.empty(); }
  /// Of the first one.
  [[nodiscard]] place first() const { return first_; }
  [[nodiscard]] std::string finish();
  /// What was added since. Valid until more is.
  [[nodiscard]] change_row so_far() const { return {ends_, changes_}; }

private:
  place first_;
  std::string ends_;
  std::string changes_;
  std::size_t last_flag_ = 0;
};

enum class row_layout : std::uint8_t {
  inline_values,  ///< below feature level 5: every entry contains its value
  converting,     ///< current rows from the key in `conversion_key` on may still contain long values
  value_rows,     ///< no current row contains a long value
};

/// What `head::history_bytes` counts.
enum class history_measure : std::uint8_t {
  stored_rows,
  recounting,  ///< `versions`, but only of the rows before the key in `recount_key`; no row is erased meanwhile
  versions,    ///< with a quota, from feature level 7 on: the sum of `counted_bytes`
};

/// Which foreign rows a shard is erasing after a split. See foreign_keys.hpp.
enum class pruning_phase : std::uint8_t { none, keys, leases, changes };

/// What is known of the whole store, written with every batch.
struct head {
  std::uint64_t revision = 1;
  std::uint64_t compacted = 0;  ///< nothing before this can be read any more
  std::uint64_t swept = 0;      ///< rows of changes that begin before this are erased
  std::uint64_t clock_ms = 0;   ///< time that has passed for sure since the beginning
  std::uint64_t keys = 0;
  std::uint64_t leases = 0;
  std::uint64_t due = 0;            ///< rows of what ends by itself
  std::uint64_t history_bytes = 0;  ///< of the rows of changes
  std::uint64_t sweeping = 0;       ///< 1: rows that can be erased are left
  std::uint64_t overdue = 0;        ///< 1: more has ended than one command could end
  std::uint64_t keeper = 0;         ///< the node that has moved the clock last
  std::uint64_t revisions_max = 0;  ///< that the history keeps; 0: as many as ever (history_limits)
  std::uint64_t bytes_max = 0;      ///< of rows of changes; 0: the same
  std::uint64_t horizon_ms = 0;     ///< see horizon_of; 0, and not stored, unless it lies beyond one step
  // The remaining fields are stored from feature level 5 on.
  row_layout layout = row_layout::inline_values;
  bool closed = false;           ///< an import is in progress
  std::uint64_t live_bytes = 0;  ///< of the current keys and values that the conversion has passed
  std::uint32_t loaded = 0;      ///< keys that an import has loaded; makes their places unique
  /// How often an import has emptied the store, after which a revision may be used again.
  std::uint32_t generation = 0;
  // The remaining fields are stored from feature level 6 on, while one is not 0.
  std::uint64_t rests_until_ms = 0;  ///< see machine_clock
  std::uint64_t overdue_from = 0;    ///< with `overdue`: the expiry index has no row before this time
  /// Once `used_bytes` has reached it, puts, increments and lease grants fail with `disk_full`. 0, and not stored: none.
  std::uint64_t quota_bytes = 0;
  history_measure measure = history_measure::stored_rows;  ///< the default is not stored
  // The remaining fields are stored only by a shard that a split has created, from feature level 8 on.
  std::uint32_t shard = 0;
  std::uint32_t shards = 0;          ///< 0: the store was never split
  std::uint64_t split_revision = 0;  ///< the last revision that was inherited
  pruning_phase pruning = pruning_phase::none;
  // The remaining fields are stored from feature level 9 on, while one is not 0. See inherited_history.hpp.
  std::uint64_t revisions_max_at_split = 0;
  std::uint64_t bytes_max_at_split = 0;
  std::uint64_t bytes_since_split = 0;  ///< added to the history

  [[nodiscard]] std::uint64_t used_bytes() const { return live_bytes + history_bytes; }
  [[nodiscard]] bool is_over_quota() const { return quota_bytes != 0 && used_bytes() >= quota_bytes; }
  friend bool operator==(const head&, const head&) = default;
};

/// The value from which new deadlines are counted, and up to which one command may move the clock. It never decreases.
[[nodiscard]] std::uint64_t horizon_of(const head& h);

/// The first key of the expiry index that can have a row. Starting there passes none of the storage engine's tombstones
/// of earlier deadlines.
[[nodiscard]] std::string first_due_key(const head& h);

[[nodiscard]] std::string encode(const head& h);
[[nodiscard]] std::optional<head> decode_head(std::string_view bytes);

struct lease_row {
  std::uint64_t ttl_ms = 0;
  std::uint64_t expires_at = 0;
  std::uint64_t due_at = 0;      ///< its row among those that are due; renewing does not move that
  std::string owner = {};        ///< who has made it; empty: nobody was judged then
  std::string routing_key = {};  ///< of all its keys, in a keyspace; empty outside
};

[[nodiscard]] std::string encode(const lease_row& l);
[[nodiscard]] std::optional<lease_row> decode_lease(std::string_view bytes);

// Keys of rows.
inline constexpr std::string_view head_key = "h";
inline constexpr std::string_view current_prefix =
    "c";  ///< + key: what it is now; a deletion until it is swept
inline constexpr std::string_view change_prefix =
    "e";                                               ///< + place: changes, a row for each batch, or several
inline constexpr std::string_view lease_prefix = "l";  ///< + id
inline constexpr std::string_view owned_prefix = "o";  ///< + who: how many leases he has, if any
inline constexpr std::string_view attached_prefix = "k";  ///< + id + key: keys of a lease
inline constexpr std::string_view due_prefix = "d";       ///< + time + kind + name: what ends when
inline constexpr std::string_view value_prefix = "v";     ///< + place: the long value that was written there
inline constexpr std::string_view conversion_key = "m";   ///< the first key that is not converted yet

enum class due_kind : char { lease = 0, key = 1 };

[[nodiscard]] std::string current_key(std::string_view key);
[[nodiscard]] std::string change_key(place at);
[[nodiscard]] std::string value_key(place at);
[[nodiscard]] std::string lease_key(std::uint64_t id);
[[nodiscard]] std::string attached_key(std::uint64_t id, std::string_view key);
[[nodiscard]] std::string due_key(std::uint64_t at, due_kind kind, std::string_view name);
/// The end of all keys with this prefix, which is not empty.
[[nodiscard]] std::string behind(std::string_view prefix);

}  // namespace quorate::kvs
