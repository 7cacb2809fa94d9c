// SPDX-License-Identifier: BSD-3-Clause
// Reads the key-value store as it is, and as it was.
#pragma once

#include "actors/errors.hpp"
#include "actors/store.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/machines/kv/rows.hpp"

#include <functional>
#include <stdexcept>

namespace quorate::kvs {

/// A row is not what was written. What reads it cannot be answered.
class damaged : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Now: everything has happened.
inline constexpr place now{UINT64_MAX, 0};

/// [from, to) of a request; an empty `to` is the end of all keys.
struct key_range {
  std::string from;
  std::string to;

  /// As etcd writes it, see Range.
  static key_range of(std::string_view key, std::string_view range_end);
  /// All keys that begin so.
  static key_range under(std::string_view prefix) { return {std::string{prefix}, behind(prefix)}; }
  /// Writes it as etcd does, into a message with a key and a range_end. There a zero byte and nothing at all have a meaning of their own,
  /// which somebody's key must not take on.
  template <class Message>
  void name(Message& to_message) const {
    const std::string zero(1, '\0');
    // Nothing lies in front of it: an empty range.
    const auto empty = to == zero || (!to.empty() && to <= from);
    to_message.set_key(empty ? "\1" : from.empty() ? zero : from);
    to_message.set_range_end(empty ? "\1" : to.empty() ? zero : to);
  }
  [[nodiscard]] bool one_key() const {
    return to.size() == from.size() + 1 && to.starts_with(from) && to.back() == '\0';
  }
  [[nodiscard]] bool overlaps(const key_range& other) const;
  [[nodiscard]] bool contains(std::string_view key) const { return key >= from && (to.empty() || key < to); }
};

[[nodiscard]] head head_of(const store_view& rows);

/// How many rows one command or query may look at, those of deleted keys too: they are passed one by one.
struct row_budget {
  std::size_t left = looked_rows_max;
  bool exceeded = false;
  bool counts_history = false;  ///< searching the history counts, too
  bool take(std::size_t rows = 1) {
    exceeded = left < rows;
    left = exceeded ? 0 : left - rows;
    return !exceeded;
  }
};

class deleted_ranges;
class empty_ranges;
struct history_notes;

/// The store as it was before a place in its history. Past entries are found by history_search.
class moment {
public:
  /// `rows` outlives it, and so does `pending`: changes that are in the current rows, and not in the history yet.
  /// \pre `before` does not lie in front of what is compacted
  moment(const store_view& rows, place before, const change_writer* pending = nullptr,
         row_budget* budget = nullptr)
      : rows_(rows), before_(before), pending_(pending), budget_(budget) {}

  /// Makes scans of the current state, whose head is `h`, use and update a cache, unless that is null. Both outlive this object.
  void use_cache(deleted_ranges* cache, const head& h) {
    cache_ = cache;
    head_ = &h;
  }

  /// The same for a command. `ranges` outlives this object.
  void use_empty_ranges(empty_ranges& ranges) { empty_ranges_ = &ranges; }

  /// Makes scans and counts of the past use and extend notes, which outlive this object. \pre there is no budget, and
  /// the notes are of this place
  void use_notes(history_notes& notes) { notes_ = &notes; }

  /// Makes all reads skip the foreign keys of the store whose head is `h`, which outlives this object.
  moment& hide_foreign(const head& h) {
    pruning_ = h.pruning == pruning_phase::keys ? &h : nullptr;
    return *this;
  }

  /// The encoded entry of a key that is there.
  [[nodiscard]] std::optional<std::string> get(std::string_view key);
  /// All that are there, in the order of their keys, until `take` returns false or the budget is spent.
  void scan(const key_range& range,
            const std::function<bool(std::string_view key, std::string_view bytes)>& take);

  /// The same two with entries as they are stored: a long value is a reference, and is not read. See
  /// values.hpp.
  [[nodiscard]] std::optional<std::string> get_stored(std::string_view key);
  void scan_stored(const key_range& range,
                   const std::function<bool(std::string_view key, std::string_view bytes)>& take);
  /// The number of keys. Reads no long value, and searches the history only for keys created or deleted
  /// since.
  [[nodiscard]] std::uint64_t count(const key_range& range);
  /// Whether every key in the comparison's range satisfies it; an empty range is compared as one missing key.
  [[nodiscard]] bool satisfies(const msg::Compare& compare);

  [[nodiscard]] const store_view& rows() const { return rows_; }

private:
  /// `scan_stored` for more than one key, including foreign ones.
  void scan_range(const key_range& range,
                  const std::function<bool(std::string_view key, std::string_view bytes)>& take);

  const store_view& rows_;
  place before_;
  const change_writer* pending_;
  row_budget* budget_;
  deleted_ranges* cache_ = nullptr;
  const head* head_ = nullptr;
  history_notes* notes_ = nullptr;
  empty_ranges* empty_ranges_ = nullptr;
  const head* pruning_ = nullptr;  ///< set while the store has foreign keys
};

/// What an answer may have in it; see machine_answer::shown.
struct answer_room {
  std::size_t left = SIZE_MAX;
  bool exceeded = false;
  /// False where there is no room for so many bytes more.
  bool take(std::size_t bytes);
};

[[nodiscard]] msg::KeyValue pair_of(std::string_view key, const entry& e, std::uint64_t clock_ms,
                                    bool key_only = false);

/// Of a change: what was left of its time then is not known.
[[nodiscard]] msg::KeyValue past_pair_of(std::string_view key, const entry& e);

/// pair_of for a stored entry, whose value may have to be loaded from `rows`.
[[nodiscard]] msg::KeyValue loaded_pair_of(const store_view& rows, std::string_view key, const entry& e,
                                           std::uint64_t clock_ms);

class page_counts;

struct range_options {
  bool is_query = false;  ///< `after_key` and `measure` apply, and `truncated` is set
  /// For commands below feature level 5: a sorted range needs room for all its entries, and ignores
  /// `bytes_max`.
  bool sorts_in_room = false;
  page_counts* counts = nullptr;  ///< may be set if the moment is the end of a revision
};

/// Whether an entry passes the range's filters on revisions.
[[nodiscard]] bool is_wanted(const msg::Range& asked, const entry& e);
/// Whether the range's order is by ascending keys, in which it is stored.
[[nodiscard]] inline bool is_by_key(const msg::Range& asked) {
  return asked.sort_target() == msg::Range::KEY && asked.sort_order() != msg::Range::DESCEND;
}

/// What a range holds at a moment. \pre the range's revision was looked at
[[nodiscard]] msg::RangeAnswer read_range(moment& at, const msg::Range& asked, const head& h,
                                          answer_room& room, const range_options& options = {});

/// Whether this revision can be read; else what is wrong.
[[nodiscard]] std::optional<failure> check_revision(std::int64_t revision, const head& h);
/// The same for a range. One that a split has divided is compacted before that split.
[[nodiscard]] std::optional<failure> check_revision(const msg::Range& asked, const head& h);
/// The place behind all of it. \pre check_revision says nothing
[[nodiscard]] place place_of(std::int64_t revision);

}  // namespace quorate::kvs
