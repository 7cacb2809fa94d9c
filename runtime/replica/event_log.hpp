// SPDX-License-Identifier: BSD-3-Clause
// The rows in which a machine tells what has happened, as its feed reads them.
#pragma once

#include "actors/memory_share.hpp"
#include "actors/state_machine.hpp"
#include "runtime/messages/feed_messages.hpp"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace quorate {

/// The newest event rows of one machine, read once for all who follow them; older ones are read from the state.
/// Invariant: what is kept ends with the newest row of the last view, without a hole.
class event_log {
public:
  /// Someone's place in these rows.
  struct place {
    std::uint64_t from = 0;           ///< the position that is wanted first
    std::optional<std::string> last;  ///< key of the last row that was taken, behind the prefix
  };

  /// `kept_bytes_max`: of the rows that are kept, after expansion.
  event_log(const event_rows& rows, std::size_t kept_bytes_max, memory_share share = {});

  /// Returns a log of the same rows that begins at the end of `view`, and expands only what `filter` asks for.
  [[nodiscard]] event_log filtered(const store_view& view, event_filter filter) const;

  /// See event_window::inherited_end.
  void set_inherited_end(std::uint64_t position) { inherited_end_ = position; }

  /// Whoever follows now begins at the newest row, or reads from the state.
  void begin_at_end(const store_view& view);
  /// The state has come on to this view. See state_moved::may_hide_events.
  void read_new_rows(const store_view& view, bool may_hide_events = true);
  void forget();

  /// Key of the newest row; where there is none, one in front of all.
  [[nodiscard]] std::string newest() const { return newest_.value_or(""); }
  /// Nothing is left for whoever stands there.
  [[nodiscard]] bool at_end(const place& at) const { return !newest_ || at.last == newest_; }
  /// Appends rows to `out` and moves the place, until `full()` says so.
  void take(const store_view& view, place& at, std::vector<feed_row>& out,
            const std::function<bool()>& full) const;

  /// What does not hold ends the process.
  void verify() const;

private:
  /// The key behind the prefix; nothing if it is not that of an event row.
  [[nodiscard]] std::optional<std::string_view> key_of(std::string_view stored_key) const;
  [[nodiscard]] std::optional<std::string> version_in(const store_view& view) const;
  [[nodiscard]] feed_row row_of(const store_view& view, std::string_view key, std::string_view stored) const;

  event_rows rows_;
  event_filter filter_;
  std::uint64_t inherited_end_ = 0;
  mutable std::optional<bool> expands_;  ///< known from the first row on; see event_rows::expand_if
  std::optional<std::string> version_;   ///< see event_rows::expansion_version
  std::string prefix_;
  std::size_t kept_bytes_max_;
  memory_share share_;  ///< of that limit
  std::deque<feed_row> recent_;
  std::size_t recent_bytes_ = 0;
  std::optional<std::string> before_;  ///< the row before them; nothing: they are all that there are
  std::optional<std::string> newest_;
  /// Larger rows that are still in use anywhere, by key, so that subscribers who read one from the state share a copy.
  mutable std::map<std::string, std::weak_ptr<const std::string>> in_use_;
  mutable std::size_t prune_at_ = 0;
};

}  // namespace quorate
