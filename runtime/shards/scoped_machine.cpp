// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/scoped_machine.hpp"

#include "actors/machine_wrapper.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <stdexcept>

namespace quorate {

namespace {

/// Releases before this feature level check the scope against `needs`, and ignore `revised_needs`.
constexpr std::uint32_t first_revised_level = 9;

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

class scoped_machine final : public machine_wrapper {
public:
  scoped_machine(std::unique_ptr<state_machine> inner, std::uint32_t shard, std::uint32_t shards)
      : machine_wrapper(std::move(inner)), shard_(shard), shards_(shards) {}

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    std::vector<command_view> accepted;
    accepted.reserve(commands.size());
    std::vector<std::pair<std::size_t, machine_answer>> refused;  // with their positions
    for (std::size_t i = 0; i < commands.size(); ++i) {
      auto command = commands[i];
      if (auto refusal = admit(command, state.level()))
        refused.emplace_back(i, std::move(*refusal));
      else
        accepted.push_back(command);
    }
    if (refused.empty())
      return machine_wrapper::apply(index, accepted, state, answers);
    std::vector<machine_answer> executed;
    if (!accepted.empty())
      machine_wrapper::apply(index, accepted, state, executed);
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
    if (auto wrong = check_scope(parts->scope, machine_wrapper::needs_to_ask(parts->body), shard_, shards_))
      return {wrong->code, std::move(wrong->message)};
    return machine_wrapper::query(parts->body, view);
  }

  [[nodiscard]] bool frees_space(const command_view& command) const override {
    const auto own = without_scope(command);
    return own && machine_wrapper::frees_space(*own);
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    const auto own = without_scope(command);
    if (!own)
      return {access_need{access_verb::write}};
    return machine_wrapper::needs(*own);
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    const auto parts = split_scope(request);
    if (!parts)
      return {access_need{access_verb::read}};
    return machine_wrapper::needs_to_ask(parts->body);
  }
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override {
    const auto own = without_scope(command);
    return own ? machine_wrapper::needs_in_state(*own, state) : std::vector<access_need>{};
  }
  [[nodiscard]] std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view& who,
                           const store_view& state) const override {
    const auto parts = split_scope(request);
    return parts ? machine_wrapper::alternative_needs_to_ask(parts->body, who, state) : std::nullopt;
  }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    const auto own = without_scope(command);
    return own && machine_wrapper::needs_time(*own);
  }
  [[nodiscard]] std::optional<std::string> without_trace(const command_view& command,
                                                         std::uint32_t level) const override {
    const auto own = without_scope(command);
    auto body = own ? machine_wrapper::without_trace(*own, level) : std::nullopt;
    if (own && body)
      body->insert(0, command.body.substr(0, command.body.size() - own->body.size()));
    return body;
  }
  [[nodiscard]] bool calls_user_code(const command_view& command) const override {
    const auto own = without_scope(command);
    return own && machine_wrapper::calls_user_code(*own);
  }
  [[nodiscard]] bool is_quick(const command_view& command) const override {
    const auto own = without_scope(command);
    return !own || machine_wrapper::is_quick(*own);
  }
  [[nodiscard]] std::optional<std::string> user_query_type(std::string_view request) const override {
    const auto parts = split_scope(request);
    return parts ? machine_wrapper::user_query_type(parts->body) : std::nullopt;
  }
  [[nodiscard]] bool may_interrupt_query(std::string_view request) const override {
    const auto parts = split_scope(request);
    return parts && machine_wrapper::may_interrupt_query(parts->body);
  }
  [[nodiscard]] status check_on_arrival(const command_view& command) const override {
    const auto own = without_scope(command);
    return own ? machine_wrapper::check_on_arrival(*own) : std::nullopt;
  }
  [[nodiscard]] std::optional<std::vector<access_need>> revised_needs(const command_view& command,
                                                                      std::uint32_t level) const override {
    const auto own = without_scope(command);
    return own ? machine_wrapper::revised_needs(*own, level) : std::nullopt;
  }
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& command, const store_view& state,
                         std::uint32_t level) const override {
    const auto own = without_scope(command);
    return own ? machine_wrapper::revised_needs_in_state(*own, state, level) : std::nullopt;
  }
  [[nodiscard]] std::optional<machine_answer>
  answer_instead_of_denial(std::string_view request, const principal_view& who, const permission_test& may,
                           const store_view& state) const override {
    const auto parts = split_scope(request);
    return parts ? machine_wrapper::answer_instead_of_denial(parts->body, who, may, state) : std::nullopt;
  }
  [[nodiscard]] audit_subject subject_of(const command_view& command,
                                         const store_view& state) const override {
    const auto own = without_scope(command);
    return own ? machine_wrapper::subject_of(*own, state) : audit_subject{};
  }
  [[nodiscard]] bool uses_features(const command_view& command) const override {
    const auto own = without_scope(command);
    return own && machine_wrapper::uses_features(*own);
  }

private:
  /// Removes the command's scope. Returns the response if the command must not be executed.
  [[nodiscard]] std::optional<machine_answer> admit(command_view& command, std::uint32_t level) const {
    if (command.kind == command_kind::node)
      return std::nullopt;
    const auto parts = split_scope(command.body);
    if (!parts)
      return missing_scope();
    command.body = parts->body;
    auto wrong = check_scope(parts->scope, machine_wrapper::needs(command), shard_, shards_);
    if (wrong && level < first_revised_level)
      if (const auto earlier = needs_in_earlier_releases(command))
        wrong = check_scope(parts->scope, *earlier, shard_, shards_);
    return wrong ? std::optional{machine_answer{wrong->code, std::move(wrong->message)}} : std::nullopt;
  }

  /// Returns nothing unless the command has other needs from `first_revised_level` on.
  [[nodiscard]] std::optional<std::vector<access_need>>
  needs_in_earlier_releases(const command_view& command) const {
    return machine_wrapper::revised_needs(command, first_revised_level)
               ? std::nullopt
               : machine_wrapper::revised_needs(command, first_revised_level - 1);
  }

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
