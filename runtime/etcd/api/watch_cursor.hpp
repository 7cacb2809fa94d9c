// SPDX-License-Identifier: BSD-3-Clause
// Reads the store's history from a feed subscription, one revision at a time.
#pragma once

#include "runtime/etcd/api/watch_response.hpp"
#include "runtime/messages/feed_messages.hpp"

#include <deque>

namespace quorate::etcd {

/// Joins rows into whole revisions. A revision may span rows, and a row may hold many revisions.
class watch_cursor {
public:
  enum class step : std::uint8_t {
    needs_rows,
    revision,  ///< `changes` holds the revision after `revision()`, until `advance`
    gap,       ///< revisions are missing; `revision()` has moved to the last of them
    damaged,
  };

  /// Every revision up to this one has been passed.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  /// Drops all rows, and continues after `revision` with the rows of a new subscription.
  void reset(std::uint64_t revision);
  /// Revisions up to this one have no events.
  void skip_to(std::uint64_t revision);
  void add(std::vector<feed_row> rows);

  [[nodiscard]] step next();
  /// \pre `next` has returned step::revision
  [[nodiscard]] const std::shared_ptr<revision_changes>& changes() const { return current_; }
  void advance() { skip_to(revision_ + 1); }

  /// Returns the feed's credit for the rows that were read, or 0 while it is less than `least`.
  [[nodiscard]] std::size_t take_credit(std::size_t least);

private:
  std::uint64_t revision_ = 0;
  std::deque<payload> rows_;
  std::size_t at_ = 0;  ///< the next change in the first row
  std::shared_ptr<revision_changes> current_ = std::make_shared<revision_changes>();
  std::size_t credit_ = 0;
};

}  // namespace quorate::etcd
