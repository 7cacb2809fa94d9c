// SPDX-License-Identifier: BSD-3-Clause
// A base class for state machines that observe or damage another one.
// Internal header: it may change in any release.
#pragma once

#include "actors/machine_extensions.hpp"
#include "actors/program_features.hpp"
#include "actors/shard_aware.hpp"
#include "actors/state_machine.hpp"

#include <memory>
#include <optional>
#include <utility>

namespace quorate::testing {

/// Passes every call, and the optional hooks that a simulated node uses, to another machine.
class forwarding_machine : public state_machine,
                           public machine_extensions,
                           public program_features,
                           public shard_aware {
public:
  explicit forwarding_machine(std::unique_ptr<state_machine> whole)
      : whole_(std::move(whole)), features_(program_features::of(*whole_)),
        in_shard_(dynamic_cast<shard_aware*>(whole_.get())) {}

  [[nodiscard]] std::string_view name() const override { return whole_->name(); }
  [[nodiscard]] std::vector<event_rows> events() const override { return whole_->events(); }
  void go_on_from_earlier(machine_state& state) const override { whole_->go_on_from_earlier(state); }
  void skip_past(machine_state& state, std::uint64_t floor) const override {
    whole_->skip_past(state, floor);
  }
  [[nodiscard]] bool frees_space(const command_view& command) const override {
    return whole_->frees_space(command);
  }
  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override {
    return whole_->clocks(state);
  }
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override {
    return whole_->move_clock(from, ms, by);
  }
  [[nodiscard]] bool runs_actors() const override { return machine_extensions::of(*whole_).runs_actors(); }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    return machine_extensions::of(*whole_).needs_time(command);
  }
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override {
    return machine_extensions::of(*whole_).awaits_conversion(service, state, level);
  }
  [[nodiscard]] std::optional<std::uint64_t> next_deadline(service_id service, const store_view& state,
                                                           std::uint32_t level) const override {
    return machine_extensions::of(*whole_).next_deadline(service, state, level);
  }
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override {
    return machine_extensions::of(*whole_).skip_clock(from, to_ms, rest_until_ms, by);
  }
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override {
    return machine_extensions::of(*whole_).clock_horizon(service, state);
  }
  [[nodiscard]] std::string move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                                   std::uint64_t lead_ms, node_id by) const override {
    return machine_extensions::of(*whole_).move_clock_and_horizon(from, ms, lead_ms, by);
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    return whole_->needs(command);
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    return whole_->needs_to_ask(request);
  }
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override {
    return whole_->needs_in_state(command, state);
  }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    whole_->apply(index, commands, state, answers);
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    return whole_->query(request, view);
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
  [[nodiscard]] bool uses_features(const command_view& command) const override {
    return features_ != nullptr && features_->uses_features(command);
  }

  void set_shard(std::string_view keyspace, std::uint32_t shard) override {
    if (in_shard_ != nullptr)
      in_shard_->set_shard(keyspace, shard);
  }
  void run_in_shard(std::uint32_t shards) override {
    if (in_shard_ != nullptr)
      in_shard_->run_in_shard(shards);
  }

private:
  std::unique_ptr<state_machine> whole_;
  const program_features* features_;  ///< of `whole_`; may be null
  shard_aware* in_shard_;             ///< likewise
};

}  // namespace quorate::testing
