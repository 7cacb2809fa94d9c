// SPDX-License-Identifier: BSD-3-Clause
// A client's side of listing or counting the runs of all shards.
#pragma once

#include "actors/errors.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"

namespace quorate {

/// Whether the list asks for more than a group can answer without its index.
[[nodiscard]] bool needs_run_index(const workflow_wire::List& list);
[[nodiscard]] inline bool has_time_range(const workflow_wire::List::Times& times) {
  return times.from_ms() != 0 || times.has_before_ms();
}
/// The order of a list for which the user has chosen none.
[[nodiscard]] workflow_wire::List::Order default_run_order(const workflow_wire::List& list);
/// These return what is wrong, or an empty text.
[[nodiscard]] std::string fault_of_attribute(std::string_view name, std::string_view value);
[[nodiscard]] std::string fault_of_search(const workflow_wire::List& list);

/// Sends a List in rounds. For a page, each shard first returns only its likely share, and further rounds fill the page. For a
/// count, the shards first agree on how far they can all get in one round.
/// Invariant: `result` has exactly the matches that precede the next round's `from`. No round depends on the number of shards.
class run_search {
public:
  explicit run_search(workflow_wire::List wanted);

  /// What to send to every shard.
  [[nodiscard]] const workflow_wire::List& query() const { return query_; }
  /// Takes their responses. Fails with not_spoken or overloaded while a shard lacks an index that the search needs.
  [[nodiscard]] status take(std::span<const std::string_view> responses);
  [[nodiscard]] bool is_done() const { return is_done_; }
  /// A page is valid after any round, though it may be short. Counts are valid once the search is done.
  [[nodiscard]] const workflow_wire::Listing& result() const { return result_; }

private:
  void add_counts(const workflow_wire::Listing& all);
  void add_runs(workflow_wire::Listing all);

  workflow_wire::List query_;
  workflow_wire::Listing result_;
  bool is_done_ = false;
};

}  // namespace quorate
