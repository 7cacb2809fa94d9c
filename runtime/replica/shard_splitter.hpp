// SPDX-License-Identifier: BSD-3-Clause
// Decides when a member proposes the next step of its shard's split.
#pragma once

#include "actors/store.hpp"
#include "runtime/replica/proposal_schedule.hpp"

namespace quorate {

/// The PREPARE_SPLIT, CANCEL_SPLIT or SEAL that the assignment asks for and the record does not show yet.
[[nodiscard]] std::optional<wire::Change> due_split_change(const shard_assignment& assigned,
                                                           const wire::Epoch& record);

/// Every member has one. Whether a change counts is decided where it is executed (`execute_change`).
/// The children's checkpoints must flush the parent's store while its keys are unavailable, so a member flushes most of it
/// before it proposes the seal.
/// Source: docs/internals/reconfiguration.md.
class shard_splitter {
public:
  /// After this time the seal is proposed although the flush has not ended.
  static constexpr duration flush_wait_max = std::chrono::seconds{3};

  explicit shard_splitter(node_id self) : schedule_(self) {}

  /// Starts one flush for each turn to seal, and notices its end. \pre no batch is running
  void flush_for_seal(const shard_assignment& assigned, const wire::Epoch& record, store& state,
                      log_index next, time_point now);
  /// The change to propose now, if any. \pre this node is a member of `record`
  [[nodiscard]] std::optional<wire::Change> next_change(const shard_assignment& assigned,
                                                        const wire::Epoch& record, time_point now);

private:
  struct seal_flush {
    log_index until;
    time_point began;
    bool has_ended = false;
  };

  proposal_schedule schedule_;
  std::pair<wire::Change::Kind, std::uint64_t> scheduled_;  ///< the kind and the step that `schedule_` is for
  std::optional<seal_flush> flush_;
};

}  // namespace quorate
