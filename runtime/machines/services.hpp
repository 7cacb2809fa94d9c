// SPDX-License-Identifier: BSD-3-Clause
// Several state machines beside each other in one cluster.
#pragma once

#include "actors/admission_hooks.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/partial_access.hpp"
#include "actors/service.hpp"
#include "actors/shard_aware.hpp"
#include "actors/state_machine.hpp"

#include <map>
#include <memory>

namespace quorate {

/// A state machine that is made of others, its services: each command and each query begins with the number of the one that it
/// is for, see to_service. They share the log, its sessions and its snapshots, and nothing else: the rows of each are behind its
/// number. The commands of a batch come to each in their order; what different services do in one batch is seen by none of them.
/// A number that is not there is answered invalid_command.
class services : public state_machine,
                 public partial_access,
                 public machine_extensions,
                 public shard_aware,
                 public admission_hooks {
public:
  using list = std::map<service_id, std::unique_ptr<state_machine>>;

  explicit services(list machines);

  [[nodiscard]] std::string_view name() const override { return "services"; }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override;
  [[nodiscard]] std::vector<event_rows> events() const override;
  void go_on_from_earlier(machine_state& state) const override;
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
  void run_in_shard(std::uint32_t shards) override;
  void set_shard(std::string_view keyspace, std::uint32_t shard) override;
  /// A service without rows need not be able to split.
  [[nodiscard]] status check_split(const store_view& state) const override;
  [[nodiscard]] status check_clients_for_split(const store_view& state) const override;
  /// Every service must accept, because one without rows could get some before the shard is sealed.
  [[nodiscard]] status prepare_split(machine_state& state) const override;
  void cancel_split(machine_state& state) const override;
  void inherit(machine_state& state, std::uint32_t earlier_shards) const override;
  [[nodiscard]] bool needs_pruning(const store_view& state) const override;
  void prune(machine_state& state) const override;

  [[nodiscard]] bool is_built_in() const override;
  [[nodiscard]] bool calls_user_code(const command_view& command) const override;
  [[nodiscard]] bool is_quick(const command_view& command) const override;
  [[nodiscard]] std::optional<std::string> user_query_type(std::string_view request) const override;
  [[nodiscard]] bool may_interrupt_query(std::string_view request) const override;

  /// These take only services that `events` or `clocks` have named.
  [[nodiscard]] std::optional<event_window> retained_events(service_id service,
                                                            const store_view& state) const override;
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override;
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
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& command, const store_view& state,
                         std::uint32_t level) const override;
  [[nodiscard]] std::optional<machine_answer>
  answer_instead_of_denial(std::string_view request, const principal_view& who, const permission_test& may,
                           const store_view& state) const override;
  [[nodiscard]] audit_subject subject_of(const command_view& command, const store_view& state) const override;

protected:
  /// Removes what a derived class has put in front of the service's number.
  [[nodiscard]] virtual command_view unwrapped(const command_view& command) const { return command; }

private:
  /// Looked up once, because a `dynamic_cast` costs as much as checking a command.
  struct interfaces {
    service_id service = 0;
    const admission_hooks* hooks = nullptr;  ///< null if there is no such service
    const machine_extensions* extensions = nullptr;
  };
  struct addressed_command : interfaces {
    command_view own = {};  ///< without the service's number
  };
  [[nodiscard]] addressed_command addressed(const command_view& command) const;
  [[nodiscard]] const partial_access* hooks_of(service_id service) const;
  [[nodiscard]] bool all_for_one(std::span<const command_view> commands) const;
  /// \pre they are all for this one, and `answers` is empty
  void apply_own(log_index index, service_id id, std::span<const command_view> commands, machine_state& state,
                 std::vector<machine_answer>& answers);

  list machines_;
  std::map<service_id, interfaces> interfaces_;
};

/// What one service has of such a machine's state.
[[nodiscard]] std::shared_ptr<const store_view> view_of_service(std::shared_ptr<const store_view> whole,
                                                                service_id id);
/// The same for writing. `whole` must outlive the result.
[[nodiscard]] std::unique_ptr<machine_state> state_of_service(machine_state& whole, service_id id);

}  // namespace quorate
