// SPDX-License-Identifier: BSD-3-Clause
// Finds the first batch at which the members' states differ, the call that has caused it, and the state that holds.
#pragma once

#include "runtime/messages/program_messages.hpp"

#include <map>

namespace quorate {

/// Compares the members' digests batch by batch, from a position at which this replica has agreed with a majority.
/// Invariant: a state that a majority has had never loses. So without a majority, the first member's state wins only at the first
/// differing batch, and only once all members' results for it are known.
class dispute_inquiry {
public:
  dispute_inquiry(node_id self, log_index from) : self_(self), at_(from) {}

  /// The batch that is being compared.
  [[nodiscard]] log_index at() const { return at_; }
  /// The members, including this one, whose results for it are missing. Ask them with an INQUIRE.
  [[nodiscard]] std::vector<node_id> missing(const std::vector<node_id>& members) const;
  /// Takes a DIGESTS. Returns whether the comparison has moved on.
  bool heard(node_id from, const wire::ResultExchange& msg, const std::vector<node_id>& members);

  /// Set once another member is known to have another result than this replica, which no majority shares.
  [[nodiscard]] const std::optional<wire::HandlerCall>& call() const { return call_; }
  /// A member whose result holds: this one, or else the first with that result.
  [[nodiscard]] std::optional<node_id> winner() const { return winner_; }

private:
  [[nodiscard]] const wire::BatchResult* result_of(node_id member) const;
  /// Returns whether a majority has this replica's result.
  [[nodiscard]] bool compare(const std::vector<node_id>& members);

  node_id self_;
  log_index at_;
  std::map<node_id, std::map<log_index, wire::BatchResult>> results_;  ///< the last response of each
  std::optional<wire::HandlerCall> call_;
  std::optional<node_id> winner_;
};

}  // namespace quorate
