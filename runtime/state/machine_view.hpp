// SPDX-License-Identifier: BSD-3-Clause
// What a state machine sees of a replica's store.
#pragma once

#include "actors/key_less.hpp"
#include "actors/state_machine.hpp"
#include "runtime/state/store_keys.hpp"

#include <map>

namespace quorate {

/// Ranges of keys [from, to), joined where they touch; an empty end is the end of all.
class key_ranges {
public:
  using range = std::pair<const std::string, std::string>;

  void add(std::string from, std::string to);
  /// Splits the range that has this key, if there is one.
  void cut_out(std::string_view key);
  /// The one that this key lies in, or null.
  [[nodiscard]] const range* around(std::string_view key) const;
  /// The first that begins at or behind this key, or null.
  [[nodiscard]] const range* next(std::string_view key) const;
  [[nodiscard]] const std::map<std::string, std::string, std::less<>>& list() const { return ranges_; }
  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  void clear() { ranges_.clear(); }

private:
  std::map<std::string, std::string, std::less<>> ranges_;
};

/// Changes on top of a view that does not change meanwhile: reads see both. `keep` makes them somebody else's.
/// Reads remember the runs of erased rows that they cross, so that a batch drains a queue in linear time. So only
/// one thread at a time may read, unless `allow_concurrent_reads` was called.
class batch_state final : public machine_state {
public:
  /// A pointer, so that one on top of another is no copy. \pre `below` outlives this
  explicit batch_state(const store_view* below, std::uint32_t level = UINT32_MAX)
      : below_(*below), level_(level) {}
  batch_state(const batch_state&) = delete;
  batch_state& operator=(const batch_state&) = delete;

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override;
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view from,
                                                                        std::string_view upto) const override;
  void put(std::string key, std::string value) override { change(std::move(key), std::move(value)); }
  void erase(std::string key) override { change(std::move(key), std::nullopt); }
  void erase_range(std::string from, std::string to) override;
  void prefetch(std::vector<std::string> keys) override;
  [[nodiscard]] std::uint32_t level() const override { return level_; }

  /// Moves the changes, in key order, to `to`, each key behind `prefix`. \pre it is not empty, where everything to the
  /// end was erased
  void keep(store_batch& to, std::string_view prefix = {});
  /// Moves the changes to what lies below. \pre that is `to`
  void keep(batch_state& to);
  /// The size of the changes: of their keys and values, and `bytes_per_change` for each.
  [[nodiscard]] std::size_t changed_bytes(std::size_t bytes_per_change) const;
  void undo() {
    changes_.clear();
    last_read_ = changes_.end();
    erased_.clear();
    vacant_.clear();
    forget_fetched();
  }
  void allow_concurrent_reads() {
    order_changes();
    remembers_vacant_ = false;
  }

private:
  void change(std::string&& key, std::optional<std::string>&& value);
  /// Moves the rows of `overwritten_` to `changes_`, where later writes go too.
  void order_changes() const;
  void forget_fetched();
  void update_vacant(const std::string& key, bool has_row);
  /// The last pair of the view below with a key in [from, before).
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last_below(std::string_view from,
                                                                              std::string_view before) const;
  /// The slot that has the key, or the free one where it belongs.
  [[nodiscard]] std::optional<std::size_t> fetched_slot(std::string_view key) const;
  /// The key's position in `fetched_`, or `free_slot`.
  [[nodiscard]] std::uint32_t fetched_position(std::string_view key) const;

  static constexpr std::uint32_t free_slot = UINT32_MAX;

  const store_view& below_;
  std::uint32_t level_;
  key_ranges erased_;  ///< of the view below; what was put there since is in `changes_`
  mutable std::map<std::string, std::optional<std::string>, key_less> changes_;
  /// Where the last `get` has ended in `changes_`. Most writes are to the row that was just read.
  mutable decltype(changes_)::const_iterator last_read_ = changes_.end();
  mutable key_ranges vacant_;  ///< a cache: with the changes applied, these ranges have no rows
  bool remembers_vacant_ = true;
  std::vector<std::uint32_t> fetched_slots_;  ///< a hash table of positions in the next two
  std::vector<std::string> fetched_keys_;
  mutable std::vector<std::optional<std::string>> fetched_;
  /// Until an operation needs the order of keys, prefetched rows are changed in `fetched_`, which saves a tree node for each.
  /// Invariant: while this is set, `erased_` is empty and `changes_` has no prefetched key.
  mutable bool writes_in_place_ = false;
  mutable std::vector<std::uint32_t> overwritten_;  ///< positions in `fetched_`, once for each write
};

/// The machine's part of a replica's store.
class machine_view final : public store_view {
public:
  /// Of a frozen store.
  explicit machine_view(std::shared_ptr<const store_view> whole)
      : owner_(std::move(whole)), whole_(*owner_) {}
  /// Of one that outlives this.
  explicit machine_view(const store_view& whole) : whole_(whole) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override;
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override;
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view from,
                                                                        std::string_view upto) const override;

private:
  std::shared_ptr<const store_view> owner_;
  const store_view& whole_;
};

}  // namespace quorate
