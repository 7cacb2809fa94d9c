// SPDX-License-Identifier: BSD-3-Clause
// A member's log, as it stands in memory.
#pragma once

#include "actors/memory_share.hpp"
#include "protocols/raft/ports.hpp"

#include <deque>
#include <optional>
#include <unordered_map>

namespace quorate::raft {

struct entry {
  term of = 0;  ///< in which a leader put it there
  batch_id id;
  bool noop = false;
  std::size_t size = 0;  ///< of the batch's bytes
};

/// The entries behind the floor, without a gap, and the bytes of the latest of them. What else there is of bytes is in the
/// journal, which the owner of this reads and writes.
class entry_log {
public:
  explicit entry_log(std::size_t recent_bytes_max, memory_share share = {})
      : recent_bytes_max_(recent_bytes_max), share_(std::move(share)) {}

  /// Everything up to here is gone; its term is still known.
  [[nodiscard]] const position& floor() const { return floor_; }
  [[nodiscard]] place last() const { return floor_.at + entries_.size(); }
  [[nodiscard]] position end() const { return {last(), entries_.empty() ? floor_.of : entries_.back().of}; }
  [[nodiscard]] bool has(place p) const { return p > floor_.at && p <= last(); }
  /// \pre has(p)
  [[nodiscard]] const entry& at(place p) const { return entries_[p - floor_.at - 1]; }
  /// Also of the floor.
  [[nodiscard]] std::optional<term> term_at(place p) const;
  /// Where this batch stands, or stands too: it may have come again where it had been forgotten.
  [[nodiscard]] std::optional<place> find(const batch_id& id) const;
  /// Nothing where only the journal has it; no bytes where there are none.
  [[nodiscard]] std::optional<payload> body(place p) const;

  /// Behind the last one.
  void append(entry e, payload body);
  /// Drops this entry and all behind it. \pre has(from)
  void cut(place from);
  /// Drops all up to here, itself included. \pre has(upto)
  void forget(place upto);
  /// An empty log behind this position.
  void begin_at(const position& floor);

  void verify() const;

private:
  struct name_hash {
    std::size_t operator()(const batch_id& id) const {
      return std::hash<std::uint64_t>{}(id.number * 0x9E3779B97F4A7C15U ^ id.boot.value << 16U ^
                                        id.node.value);
    }
  };

  void drop_name(place p);

  std::size_t recent_bytes_max_;
  memory_share share_;  ///< of that limit
  position floor_;
  std::deque<entry> entries_;
  std::deque<payload> bodies_;  ///< beside them; empty below `recent_from_`
  place recent_from_ = 1;
  std::size_t recent_bytes_ = 0;
  std::unordered_map<batch_id, place, name_hash> places_;  ///< only for looking up
};

}  // namespace quorate::raft
