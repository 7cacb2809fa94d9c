// SPDX-License-Identifier: BSD-3-Clause
// Refuses the calls of a batch, and the queries, that have crashed or are suspended.
#pragma once

#include "actors/handler_guard.hpp"
#include "runtime/replica/batch_record.hpp"
#include "runtime/replica/program_state.hpp"

namespace quorate {

/// Invariant: outside a trial, its verdicts depend only on the replicated state. In a trial they also depend on this node's
/// crashes, and the other replicas get them through the record.
class batch_guard final : public handler_guard {
public:
  struct setup {
    shared_programs programs;  ///< before the batch; not null
    group_id group;
    log_index index;
    crash_notes* notes = nullptr;
    record_writer* record = nullptr;  ///< not null in a trial
    bool is_trial = false;            ///< the result holds only once the members have agreed on it
  };

  explicit batch_guard(setup given);

  [[nodiscard]] std::optional<std::string> enter(const guarded_call& call) override;
  void leave(const guarded_call& call, std::uint64_t digest) override;
  [[nodiscard]] const std::string* replay_refusal() const override;
  [[nodiscard]] std::optional<std::string> enter_machine(std::span<const command_view> commands) override;
  [[nodiscard]] bool limits_bytes() const override { return setup_.is_trial; }
  [[nodiscard]] bool take_bytes(std::size_t bytes) override;

  /// The calls that were refused because they have crashed this node.
  [[nodiscard]] const std::vector<wire::HandlerCall>& crashed() const { return crashed_; }

private:
  [[nodiscard]] std::optional<std::string> refuse_handler(const guarded_call& call);
  [[nodiscard]] std::optional<std::string> refuse_command(const command_view& command, bool is_alone);
  void add_crash(wire::HandlerCall call);

  setup setup_;
  std::vector<noted_call> crashes_;  ///< in this batch
  std::vector<wire::HandlerCall> crashed_;
  std::optional<std::string> replay_refusal_;
  std::size_t bytes_left_ = batch_record_bytes_max;
};

/// Names the call of this batch that has crashed the node. A state machine's command remains unnamed if it was one of several.
[[nodiscard]] std::optional<wire::HandlerCall> crashed_call(const crash_notes& notes, group_id group,
                                                            log_index index, std::string_view batch);

/// A query that has crashed this node is refused here, until the program changes or an administrator resumes it.
class query_guard final : public handler_guard {
public:
  query_guard(crash_notes& notes, std::string_view request);

  /// Set if the state machine must not get this request.
  [[nodiscard]] std::optional<std::string> refusal() const;
  [[nodiscard]] std::optional<std::string> enter(const guarded_call& call) override;

private:
  std::vector<noted_call> crashes_;
  std::uint64_t request_;
};

}  // namespace quorate
