// SPDX-License-Identifier: BSD-3-Clause
// The key-value store: a state machine with revisions, transactions, leases and history.
#pragma once

#include "actors/admission_hooks.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/partial_access.hpp"
#include "actors/shard_aware.hpp"
#include "actors/state_machine.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/limits.hpp"

#include <string>

namespace quorate {

/// An ordered map with a history. A command is a kvs::msg::Command, its answer a kvs::msg::Answer; a query is a
/// kvs::msg::Query, answered with what belongs to it (RangeAnswer, TxnAnswer, LeaseAnswers, Answer, Status).
/// Invariants: docs/internals/storage.md.
/// Source: the data model, its revisions and its transactions are etcd's (https://etcd.io/docs/v3.5/learning/data_model/).
class key_value : public state_machine,
                  public partial_access,
                  public machine_extensions,
                  public shard_aware,
                  public admission_hooks {
public:
  explicit key_value(const kvs::history_limits& history = {})
      : history_(history), keyspace_history_(history) {}

  [[nodiscard]] std::string_view name() const override { return "key_value"; }
  [[nodiscard]] bool is_built_in() const override { return true; }
  [[nodiscard]] bool is_quick(const command_view& command) const override;
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override;
  [[nodiscard]] std::vector<event_rows> events() const override;
  void go_on_from_earlier(machine_state& state) const override { skip_past(state, 0); }
  void skip_past(machine_state& state, std::uint64_t floor) const override;
  [[nodiscard]] std::vector<std::pair<std::string, double>> figures(const store_view& state) const override;
  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override;
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override;
  [[nodiscard]] bool frees_space(const command_view& command) const override;
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override;
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override;
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override;
  [[nodiscard]] std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view& who,
                           const store_view& state) const override;
  [[nodiscard]] event_redactor redactor_of(service_id service) const override;
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override;

  [[nodiscard]] std::optional<event_window> retained_events(service_id service,
                                                            const store_view& state) const override;
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override;
  [[nodiscard]] bool may_interrupt_query(std::string_view /*request*/) const override { return true; }
  [[nodiscard]] std::optional<std::uint64_t> next_deadline(service_id service, const store_view& state,
                                                           std::uint32_t level) const override;
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override;
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override;
  [[nodiscard]] std::string move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                                   std::uint64_t lead_ms, node_id by) const override;

  [[nodiscard]] status check_on_arrival(const command_view& command) const override;
  [[nodiscard]] std::optional<std::vector<access_need>> revised_needs(const command_view& command,
                                                                      std::uint32_t level) const override;
  [[nodiscard]] std::optional<machine_answer>
  answer_instead_of_denial(std::string_view request, const principal_view& who, const permission_test& may,
                           const store_view& state) const override;
  [[nodiscard]] audit_subject subject_of(const command_view& command, const store_view& state) const override;
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& command, const store_view& state,
                         std::uint32_t level) const override;

  /// Divides the default limits of the history among the shards, and ties each lease to a routing key.
  void run_in_shard(std::uint32_t shards) override;
  void set_shard(std::string_view /*keyspace*/, std::uint32_t shard) override { shard_ = shard; }
  [[nodiscard]] status check_split(const store_view& state) const override;
  /// The new shard continues the revision, the history and the clock.
  void inherit(machine_state& state, std::uint32_t earlier_shards) const override;
  [[nodiscard]] bool needs_pruning(const store_view& state) const override;
  void prune(machine_state& state) const override;

private:
  kvs::history_limits history_;
  kvs::history_limits keyspace_history_;  ///< of all shards together
  std::uint32_t shard_ = 0;
  std::uint32_t shards_ = 0;
  bool in_shard_ = false;
  /// What a reader keeps of the history between the pages of lists. One search can read 48 MiB.
  std::size_t list_bytes_max_ = std::size_t{64} << 20;
};

}  // namespace quorate
