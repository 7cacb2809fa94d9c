// SPDX-License-Identifier: BSD-3-Clause
// Refuses the calls of a batch that have crashed or are suspended.
#pragma once

#include "actors/handler_guard.hpp"
#include "runtime/replica/batch_record.hpp"
#include "runtime/replica/program_settings.hpp"
#include "runtime/replica/program_state.hpp"
#include "runtime/replica/trial_kind.hpp"

namespace quorate {

class machine_extensions;

/// Invariant: outside a trial, its verdicts depend only on the replicated state. In a trial they also depend on this node's
/// crashes and probes, and the other replicas get them through the record.
class batch_guard final : public handler_guard {
public:
  struct setup {
    shared_programs programs;  ///< before the batch; not null
    group_id group;
    log_index index;
    std::uint32_t level = 0;
    const program_settings& own;
    const machine_extensions& machine;
    record_writer* record = nullptr;  ///< not null in a trial
    trial_kind trial = trial_kind::none;
  };

  explicit batch_guard(setup given);

  [[nodiscard]] std::optional<std::string> enter(const guarded_call& call,
                                                 const lone_command& alone) override;
  void leave(const guarded_call& call, std::uint64_t digest) override;
  [[nodiscard]] const std::string* replay_refusal() const override;
  [[nodiscard]] std::optional<std::string> enter_machine(std::span<const command_view> commands,
                                                         const machine_state& state) override;
  [[nodiscard]] bool limits_bytes() const override { return setup_.trial == trial_kind::proposal; }
  [[nodiscard]] bool take_bytes(std::size_t bytes) override;

  /// The calls that were refused because of what this node knows.
  [[nodiscard]] const std::vector<wire::HandlerCall>& crashed() const { return crashed_; }

private:
  [[nodiscard]] std::optional<std::string> refusal_by_state(const guarded_call& call) const;
  [[nodiscard]] std::optional<std::string> refusal_by_node(const guarded_call& call, const noted_call* note,
                                                           const lone_command& alone);
  /// For a run whose function must not be replayed: whether recording its message crashes too.
  [[nodiscard]] bool crashes_without_replay(const guarded_call& call, const noted_call* note,
                                            const lone_command& alone);
  [[nodiscard]] std::optional<std::string> refuse_commands(std::span<const command_view> commands);
  /// Whether this is user code that no handler's `enter` covers.
  [[nodiscard]] bool is_for_custom_machine(const command_view& command) const;
  void take_sample(std::span<const command_view> commands);

  /// The verdict is `unknown` without probes.
  [[nodiscard]] probe_result probe(const guarded_call& call, std::span<const command_view> commands,
                                   bool stops_runs = false);
  /// Adds a call that has crashed to the record, and returns its error.
  [[nodiscard]] std::string add_crash(const guarded_call& call, std::uint64_t hash);
  void add_entry(wire::HandlerCall call);
  /// Otherwise each refusal may wait for a dead member, so it suspends its key, and a few keys their type.
  [[nodiscard]] bool may_majority_refuse() const;

  setup setup_;
  const store_view* state_ = nullptr;  ///< the machine's, from `enter_machine` on
  std::vector<noted_call> notes_;      ///< of this batch, the newest last
  bool has_passed_notes_ = true;       ///< the calls before the newest note are known not to crash
  bool has_sampled_ = false;
  std::vector<wire::HandlerCall> crashed_;
  std::optional<std::string> replay_refusal_;
  std::size_t bytes_left_ = batch_record_bytes_max;
};

/// Names the call of this batch that is certain to have crashed the node. A state machine's command remains unnamed if it was one
/// of several.
[[nodiscard]] std::optional<wire::HandlerCall> crashed_call(const crash_notes& notes, group_id group,
                                                            log_index index, std::string_view batch);

}  // namespace quorate
