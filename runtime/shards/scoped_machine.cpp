// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/scoped_machine.hpp"

#include "actors/machine_extensions.hpp"
#include "actors/partial_access.hpp"
#include "actors/program_features.hpp"
#include "actors/shard_aware.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <stdexcept>

namespace quorate {

namespace {

machine_answer missing_scope() {
  return {errc::invalid_command, "the request does not say which keys of the shard it is for"};
}

std::optional<command_view> without_scope(command_view command) {
  if (command.kind == command_kind::node)
    return command;
  const auto parts = split_scope(command.body);
  if (!parts)
    return std::nullopt;
  command.body = parts->body;
  return command;
}

class scoped_machine final : public state_machine,
                             public partial_access,
                             public machine_extensions,
                             public program_features {
public:
  scoped_machine(std::unique_ptr<state_machine> inner, std::uint32_t shard, std::uint32_t shards)
      : inner_(std::move(inner)), hooks_(dynamic_cast<const partial_access*>(inner_.get())),
        extensions_(machine_extensions::of(*inner_)), features_(program_features::of(*inner_)), shard_(shard),
        shards_(shards) {}

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    std::vector<command_view> accepted;
    accepted.reserve(commands.size());
    std::vector<std::pair<std::size_t, machine_answer>> refused;  // with their positions
    for (std::size_t i = 0; i < commands.size(); ++i) {
      auto command = commands[i];
      if (auto refusal = admit(command))
        refused.emplace_back(i, std::move(*refusal));
      else
        accepted.push_back(command);
    }
    if (refused.empty())
      return inner_->apply(index, accepted, state, answers);
    std::vector<machine_answer> executed;
    if (!accepted.empty())
      inner_->apply(index, accepted, state, executed);
    if (executed.size() != accepted.size())
      throw std::length_error{"it must give one answer to each command"};
    auto next_refused = refused.begin();
    auto next_executed = executed.begin();
    for (std::size_t i = 0; i < commands.size(); ++i)
      if (next_refused != refused.end() && next_refused->first == i)
        answers.push_back(std::move((next_refused++)->second));
      else
        answers.push_back(std::move(*next_executed++));
  }

  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    const auto parts = split_scope(request);
    if (!parts)
      return missing_scope();
    if (auto wrong = check_scope(parts->scope, inner_->needs_to_ask(parts->body), shard_, shards_))
      return {wrong->code, std::move(wrong->message)};
    return inner_->query(parts->body, view);
  }

  [[nodiscard]] bool frees_space(const command_view& command) const override {
    const auto own = without_scope(command);
    return own && inner_->frees_space(*own);
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    const auto own = without_scope(command);
    return own ? inner_->needs(*own) : state_machine::needs(command);
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    const auto parts = split_scope(request);
    return parts ? inner_->needs_to_ask(parts->body) : state_machine::needs_to_ask(request);
  }
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override {
    const auto own = without_scope(command);
    return own ? inner_->needs_in_state(*own, state) : std::vector<access_need>{};
  }
  [[nodiscard]] std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view& who,
                           const store_view& state) const override {
    const auto parts = split_scope(request);
    return parts && hooks_ != nullptr ? hooks_->alternative_needs_to_ask(parts->body, who, state)
                                      : std::nullopt;
  }
  [[nodiscard]] event_redactor redactor_of(service_id service) const override {
    return hooks_ != nullptr ? hooks_->redactor_of(service) : nullptr;
  }

  [[nodiscard]] bool runs_actors() const override { return extensions_.runs_actors(); }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    const auto own = without_scope(command);
    return own && extensions_.needs_time(*own);
  }
  [[nodiscard]] bool is_built_in() const override { return extensions_.is_built_in(); }
  [[nodiscard]] bool is_quick(const command_view& command) const override {
    const auto own = without_scope(command);
    return !own || extensions_.is_quick(*own);
  }
  [[nodiscard]] std::optional<std::string> user_query_type(std::string_view request) const override {
    const auto parts = split_scope(request);
    return parts ? extensions_.user_query_type(parts->body) : std::nullopt;
  }

  [[nodiscard]] std::string_view name() const override { return inner_->name(); }
  [[nodiscard]] std::vector<event_rows> events() const override { return inner_->events(); }
  void go_on_from_earlier(machine_state& state) const override { inner_->go_on_from_earlier(state); }
  void skip_past(machine_state& state, std::uint64_t floor) const override {
    inner_->skip_past(state, floor);
  }
  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override {
    return inner_->clocks(state);
  }
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override {
    return inner_->move_clock(from, ms, by);
  }
  [[nodiscard]] std::vector<std::pair<std::string, double>> figures(const store_view& state) const override {
    return inner_->figures(state);
  }
  [[nodiscard]] std::optional<event_window> retained_events(service_id service,
                                                            const store_view& state) const override {
    return extensions_.retained_events(service, state);
  }
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override {
    return extensions_.awaits_conversion(service, state, level);
  }
  [[nodiscard]] bool may_interrupt_query(std::string_view request) const override {
    const auto parts = split_scope(request);
    return parts && extensions_.may_interrupt_query(parts->body);
  }
  [[nodiscard]] std::optional<std::uint64_t> next_deadline(service_id service, const store_view& state,
                                                           std::uint32_t level) const override {
    return extensions_.next_deadline(service, state, level);
  }
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override {
    return extensions_.skip_clock(from, to_ms, rest_until_ms, by);
  }
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override {
    return extensions_.clock_horizon(service, state);
  }
  [[nodiscard]] std::string move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                                   std::uint64_t lead_ms, node_id by) const override {
    return extensions_.move_clock_and_horizon(from, ms, lead_ms, by);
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
    const auto own = without_scope(command);
    return own && features_ != nullptr && features_->uses_features(*own);
  }

private:
  /// Removes the command's scope. Returns the response if the command must not be executed.
  [[nodiscard]] std::optional<machine_answer> admit(command_view& command) const {
    if (command.kind == command_kind::node)
      return std::nullopt;
    const auto parts = split_scope(command.body);
    if (!parts)
      return missing_scope();
    command.body = parts->body;
    if (auto wrong = check_scope(parts->scope, inner_->needs(command), shard_, shards_))
      return machine_answer{wrong->code, std::move(wrong->message)};
    return std::nullopt;
  }

  std::unique_ptr<state_machine> inner_;
  const partial_access* hooks_;  ///< of `inner_`; may be null
  const machine_extensions& extensions_;
  const program_features* features_;  ///< of `inner_`; may be null
  std::uint32_t shard_;
  std::uint32_t shards_;
};

}  // namespace

std::unique_ptr<state_machine> make_scoped_machine(std::unique_ptr<state_machine> inner, std::uint32_t shard,
                                                   std::uint32_t shards) {
  if (auto* aware = dynamic_cast<shard_aware*>(inner.get()))
    aware->run_in_shard(shards);
  return std::make_unique<scoped_machine>(std::move(inner), shard, shards);
}

}  // namespace quorate
