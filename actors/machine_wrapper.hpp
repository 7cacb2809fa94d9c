// SPDX-License-Identifier: BSD-3-Clause
// The base class of state machines that wrap another one.
#pragma once

#include "actors/admission_hooks.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/partial_access.hpp"
#include "actors/program_features.hpp"
#include "actors/shard_aware.hpp"

#include <memory>

namespace quorate {

/// Forwards every function of a state machine and of its optional interfaces. Those are found by `dynamic_cast`, so a
/// wrapper that omitted one would silently get the default.
class machine_wrapper : public state_machine,
                        public machine_extensions,
                        public admission_hooks,
                        public partial_access,
                        public program_features,
                        public shard_aware {
public:
  explicit machine_wrapper(std::unique_ptr<state_machine> inner) : inner_(std::move(inner)) {}

  [[nodiscard]] std::string_view name() const override { return inner_->name(); }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    inner_->apply(index, commands, state, answers);
  }
  [[nodiscard]] std::vector<event_rows> events() const override { return inner_->events(); }
  void go_on_from_earlier(machine_state& state) const override { inner_->go_on_from_earlier(state); }
  void skip_past(machine_state& state, std::uint64_t floor) const override {
    inner_->skip_past(state, floor);
  }
  [[nodiscard]] bool frees_space(const command_view& command) const override {
    return inner_->frees_space(command);
  }
  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override {
    return inner_->clocks(state);
  }
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override {
    return inner_->move_clock(from, ms, by);
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    return inner_->needs(command);
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    return inner_->needs_to_ask(request);
  }
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override {
    return inner_->needs_in_state(command, state);
  }
  [[nodiscard]] std::vector<std::pair<std::string, double>> figures(const store_view& state) const override {
    return inner_->figures(state);
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    return inner_->query(request, view);
  }

  [[nodiscard]] std::optional<event_window> retained_events(service_id service,
                                                            const store_view& state) const override {
    return extensions_.retained_events(service, state);
  }
  [[nodiscard]] bool runs_actors() const override { return extensions_.runs_actors(); }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    return extensions_.needs_time(command);
  }
  [[nodiscard]] std::optional<std::string> without_trace(const command_view& command,
                                                         std::uint32_t level) const override {
    return extensions_.without_trace(command, level);
  }
  [[nodiscard]] bool is_built_in() const override { return extensions_.is_built_in(); }
  [[nodiscard]] bool calls_user_code(const command_view& command) const override {
    return extensions_.calls_user_code(command);
  }
  [[nodiscard]] bool is_quick(const command_view& command) const override {
    return extensions_.is_quick(command);
  }
  [[nodiscard]] std::optional<std::string> user_query_type(std::string_view request) const override {
    return extensions_.user_query_type(request);
  }
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override {
    return extensions_.awaits_conversion(service, state, level);
  }
  [[nodiscard]] bool may_interrupt_query(std::string_view request) const override {
    return extensions_.may_interrupt_query(request);
  }
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override {
    return extensions_.clock_horizon(service, state);
  }
  [[nodiscard]] std::string move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                                   std::uint64_t lead_ms, node_id by) const override {
    return extensions_.move_clock_and_horizon(from, ms, lead_ms, by);
  }
  [[nodiscard]] std::optional<std::uint64_t> next_deadline(service_id service, const store_view& state,
                                                           std::uint32_t level) const override {
    return extensions_.next_deadline(service, state, level);
  }
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override {
    return extensions_.skip_clock(from, to_ms, rest_until_ms, by);
  }

  [[nodiscard]] status check_on_arrival(const command_view& command) const override {
    return admission_.check_on_arrival(command);
  }
  [[nodiscard]] std::optional<std::vector<access_need>> revised_needs(const command_view& command,
                                                                      std::uint32_t level) const override {
    return admission_.revised_needs(command, level);
  }
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& command, const store_view& state,
                         std::uint32_t level) const override {
    return admission_.revised_needs_in_state(command, state, level);
  }
  [[nodiscard]] std::optional<machine_answer>
  answer_instead_of_denial(std::string_view request, const principal_view& who, const permission_test& may,
                           const store_view& state) const override {
    return admission_.answer_instead_of_denial(request, who, may, state);
  }
  [[nodiscard]] audit_subject subject_of(const command_view& command,
                                         const store_view& state) const override {
    return admission_.subject_of(command, state);
  }

  [[nodiscard]] std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view& who,
                           const store_view& state) const override {
    return access_ != nullptr ? access_->alternative_needs_to_ask(request, who, state) : std::nullopt;
  }
  [[nodiscard]] event_redactor redactor_of(service_id service) const override {
    return access_ != nullptr ? access_->redactor_of(service) : nullptr;
  }

  [[nodiscard]] feature_set features() const override {
    return features_ != nullptr ? features_->features() : feature_set{};
  }
  void enable(const feature_set& common, machine_state& state) const override {
    if (features_ != nullptr)
      features_->enable(common, state);
  }
  [[nodiscard]] status check_enabled(const store_view& state) const override {
    return features_ != nullptr ? features_->check_enabled(state) : std::nullopt;
  }
  [[nodiscard]] status check_schema(const store_view& state, bool is_group_0) const override {
    return features_ != nullptr ? features_->check_schema(state, is_group_0) : std::nullopt;
  }
  [[nodiscard]] std::optional<payload> unrecorded_schema(const store_view& state) const override {
    return features_ != nullptr ? features_->unrecorded_schema(state) : std::nullopt;
  }
  [[nodiscard]] bool uses_features(const command_view& command) const override {
    return features_ != nullptr && features_->uses_features(command);
  }

  void run_in_shard(std::uint32_t shards) override {
    if (in_shard_ != nullptr)
      in_shard_->run_in_shard(shards);
  }
  void set_shard(std::string_view keyspace, std::uint32_t shard) override {
    if (in_shard_ != nullptr)
      in_shard_->set_shard(keyspace, shard);
  }
  [[nodiscard]] status check_split(const store_view& state) const override {
    return in_shard_ != nullptr ? in_shard_->check_split(state) : shard_aware::check_split(state);
  }
  [[nodiscard]] status check_clients_for_split(const store_view& state) const override {
    return in_shard_ != nullptr ? in_shard_->check_clients_for_split(state) : status{};
  }
  [[nodiscard]] status prepare_split(machine_state& state) const override {
    return in_shard_ != nullptr ? in_shard_->prepare_split(state) : shard_aware::check_split(state);
  }
  void cancel_split(machine_state& state) const override {
    if (in_shard_ != nullptr)
      in_shard_->cancel_split(state);
  }
  void inherit(machine_state& state, std::uint32_t earlier_shards) const override {
    if (in_shard_ != nullptr)
      in_shard_->inherit(state, earlier_shards);
  }
  [[nodiscard]] bool needs_pruning(const store_view& state) const override {
    return in_shard_ != nullptr && in_shard_->needs_pruning(state);
  }
  void prune(machine_state& state) const override {
    if (in_shard_ != nullptr)
      in_shard_->prune(state);
  }

private:
  std::unique_ptr<state_machine> inner_;
  const machine_extensions& extensions_ = machine_extensions::of(*inner_);
  const admission_hooks& admission_ = admission_hooks::in(*inner_);
  const partial_access* access_ = dynamic_cast<const partial_access*>(inner_.get());
  const program_features* features_ = program_features::of(*inner_);
  shard_aware* in_shard_ = dynamic_cast<shard_aware*>(inner_.get());
};

}  // namespace quorate
