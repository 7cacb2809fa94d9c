// SPDX-License-Identifier: BSD-3-Clause
#include "actors/machine_wrapper.hpp"

#include "actors/memory/memory_store.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/shards/scoped_machine.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/core/watched_machine.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

namespace quorate::testing::machine_wrapper_test {

namespace {

template <class T>
std::string text_of_argument(const T& value) {
  if constexpr (std::is_integral_v<T>)
    return std::to_string(value);
  if constexpr (std::is_same_v<T, std::string_view>)
    return std::string{value};
  if constexpr (std::is_same_v<T, command_view>)
    return std::string{value.body};
  if constexpr (std::is_same_v<T, std::span<const command_view>>)
    return std::string{value.front().body};
  return "_";
}

/// Records its last call, with the arguments.
class recording_machine final : public machine_wrapper {
public:
  explicit recording_machine(std::string& last) : machine_wrapper(std::make_unique<tally>()), last_(last) {}

  [[nodiscard]] std::string_view name() const override {
    record("name");
    return {};
  }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    record("apply", index, commands, state, answers);
  }
  [[nodiscard]] std::vector<event_rows> events() const override {
    record("events");
    return {};
  }
  void go_on_from_earlier(machine_state& state) const override { record("go_on_from_earlier", state); }
  void skip_past(machine_state& state, std::uint64_t floor) const override {
    record("skip_past", state, floor);
  }
  [[nodiscard]] bool frees_space(const command_view& command) const override {
    record("frees_space", command);
    return {};
  }
  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override {
    record("clocks", state);
    return {};
  }
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override {
    record("move_clock", from, ms, by);
    return {};
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    record("needs", command);
    return {};
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    record("needs_to_ask", request);
    return {};
  }
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override {
    record("needs_in_state", command, state);
    return {};
  }
  [[nodiscard]] std::vector<std::pair<std::string, double>> figures(const store_view& state) const override {
    record("figures", state);
    return {};
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    record("query", request, view);
    return {};
  }
  [[nodiscard]] std::optional<event_window> retained_events(service_id service,
                                                            const store_view& state) const override {
    record("retained_events", service, state);
    return {};
  }
  [[nodiscard]] bool runs_actors() const override {
    record("runs_actors");
    return {};
  }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    record("needs_time", command);
    return {};
  }
  [[nodiscard]] std::optional<std::string> without_trace(const command_view& command,
                                                         std::uint32_t) const override {
    record("without_trace", command);
    return {};
  }
  [[nodiscard]] bool is_built_in() const override {
    record("is_built_in");
    return {};
  }
  [[nodiscard]] bool calls_user_code(const command_view& command) const override {
    record("calls_user_code", command);
    return {};
  }
  [[nodiscard]] bool is_quick(const command_view& command) const override {
    record("is_quick", command);
    return {};
  }
  [[nodiscard]] std::optional<std::string> user_query_type(std::string_view request) const override {
    record("user_query_type", request);
    return {};
  }
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override {
    record("awaits_conversion", service, state, level);
    return {};
  }
  [[nodiscard]] bool may_interrupt_query(std::string_view request) const override {
    record("may_interrupt_query", request);
    return {};
  }
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override {
    record("clock_horizon", service, state);
    return {};
  }
  [[nodiscard]] std::string move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                                   std::uint64_t lead_ms, node_id by) const override {
    record("move_clock_and_horizon", from, ms, lead_ms, by);
    return {};
  }
  [[nodiscard]] std::optional<std::uint64_t> next_deadline(service_id service, const store_view& state,
                                                           std::uint32_t level) const override {
    record("next_deadline", service, state, level);
    return {};
  }
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override {
    record("skip_clock", from, to_ms, rest_until_ms, by);
    return {};
  }
  [[nodiscard]] status check_on_arrival(const command_view& command) const override {
    record("check_on_arrival", command);
    return {};
  }
  [[nodiscard]] std::optional<std::vector<access_need>> revised_needs(const command_view& command,
                                                                      std::uint32_t level) const override {
    record("revised_needs", command, level);
    return {};
  }
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& command, const store_view& state,
                         std::uint32_t level) const override {
    record("revised_needs_in_state", command, state, level);
    return {};
  }
  [[nodiscard]] std::optional<machine_answer>
  answer_instead_of_denial(std::string_view request, const principal_view& who, const permission_test& may,
                           const store_view& state) const override {
    record("answer_instead_of_denial", request, who, may, state);
    return {};
  }
  [[nodiscard]] audit_subject subject_of(const command_view& command,
                                         const store_view& state) const override {
    record("subject_of", command, state);
    return {};
  }
  [[nodiscard]] std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view& who,
                           const store_view& state) const override {
    record("alternative_needs_to_ask", request, who, state);
    return {};
  }
  [[nodiscard]] event_redactor redactor_of(service_id service) const override {
    record("redactor_of", service);
    return {};
  }
  [[nodiscard]] feature_set features() const override {
    record("features");
    return {};
  }
  void enable(const feature_set& common, machine_state& state) const override {
    record("enable", common, state);
  }
  [[nodiscard]] status check_enabled(const store_view& state) const override {
    record("check_enabled", state);
    return {};
  }
  [[nodiscard]] status check_schema(const store_view& state, bool is_group_0) const override {
    record("check_schema", state, is_group_0);
    return {};
  }
  [[nodiscard]] std::optional<payload> unrecorded_schema(const store_view& state) const override {
    record("unrecorded_schema", state);
    return std::nullopt;
  }
  [[nodiscard]] bool uses_features(const command_view& command) const override {
    record("uses_features", command);
    return {};
  }
  void run_in_shard(std::uint32_t shards) override { record("run_in_shard", shards); }
  void set_shard(std::string_view keyspace, std::uint32_t shard) override {
    record("set_shard", keyspace, shard);
  }
  [[nodiscard]] status check_split(const store_view&) const override {
    record("check_split");
    return {};
  }
  [[nodiscard]] status check_clients_for_split(const store_view&) const override {
    record("check_clients_for_split");
    return {};
  }
  [[nodiscard]] status prepare_split(machine_state&) const override {
    record("prepare_split");
    return {};
  }
  void cancel_split(machine_state&) const override { record("cancel_split"); }
  void inherit(machine_state&, std::uint32_t earlier_shards) const override {
    record("inherit", earlier_shards);
  }
  [[nodiscard]] bool needs_pruning(const store_view&) const override {
    record("needs_pruning");
    return {};
  }
  void prune(machine_state&) const override { record("prune"); }

private:
  template <class... Arguments>
  void record(std::string_view hook, const Arguments&... arguments) const {
    last_ = (std::string{hook} + ... + (" " + text_of_argument(arguments)));
  }

  std::string& last_;
};

/// Calls each hook, and returns what the recording machine has left in `last`.
std::vector<std::string> call_all_hooks(machine_wrapper& machine, std::string_view request,
                                        std::string& last) {
  const command_view command{{}, 0, command_kind::machine, "key", request};
  const memory_store empty;
  batch_state state{&empty};
  std::vector<machine_answer> answers;
  const std::vector<std::function<void()>> calls{
      [&] { return machine.name(); },
      [&] {
        machine.apply(log_index{3}, std::span{&command, 1}, state, answers);
      },
      [&] { return machine.events(); },
      [&] { machine.go_on_from_earlier(state); },
      [&] { machine.skip_past(state, 4); },
      [&] { return machine.frees_space(command); },
      [&] { return machine.clocks(state); },
      [&] { return machine.move_clock(machine_clock{}, 5, node_id{2}); },
      [&] { return machine.needs(command); },
      [&] { return machine.needs_to_ask(request); },
      [&] { return machine.needs_in_state(command, state); },
      [&] { return machine.figures(state); },
      [&] { return machine.query(request, state); },
      [&] { return machine.retained_events(1, state); },
      [&] { return machine.runs_actors(); },
      [&] { return machine.needs_time(command); },
      [&] { return machine.without_trace(command, 0); },
      [&] { return machine.is_built_in(); },
      [&] { return machine.calls_user_code(command); },
      [&] { return machine.is_quick(command); },
      [&] { return machine.user_query_type(request); },
      [&] { return machine.awaits_conversion(1, state, 6); },
      [&] { return machine.may_interrupt_query(request); },
      [&] { return machine.clock_horizon(1, state); },
      [&] { return machine.move_clock_and_horizon(machine_clock{}, 5, 7, node_id{2}); },
      [&] { return machine.next_deadline(1, state, 6); },
      [&] { return machine.skip_clock(machine_clock{}, 8, 9, node_id{2}); },
      [&] { return machine.check_on_arrival(command); },
      [&] { return machine.revised_needs(command, 6); },
      [&] { return machine.revised_needs_in_state(command, state, 6); },
      [&] { return machine.answer_instead_of_denial(request, principal_view{}, {}, state); },
      [&] { return machine.subject_of(command, state); },
      [&] { return machine.alternative_needs_to_ask(request, principal_view{}, state); },
      [&] { return machine.redactor_of(1); },
      [&] { return machine.features(); },
      [&] { machine.enable(feature_set{}, state); },
      [&] { return machine.check_enabled(state); },
      [&] { return machine.check_schema(state, true); },
      [&] { return machine.unrecorded_schema(state); },
      [&] { return machine.uses_features(command); },
      [&] { machine.run_in_shard(12); },
      [&] { machine.set_shard("k", 11); },
      [&] { return machine.check_split(state); },
      [&] { return machine.check_clients_for_split(state); },
      [&] { return machine.prepare_split(state); },
      [&] { machine.cancel_split(state); },
      [&] { machine.inherit(state, 3); },
      [&] { return machine.needs_pruning(state); },
      [&] { machine.prune(state); },
  };
  std::vector<std::string> recorded;
  for (const auto& call : calls) {
    last.clear();
    call();
    recorded.push_back(last);
  }
  return recorded;
}

std::vector<std::string> direct_calls() {
  std::string last;
  recording_machine machine{last};
  return call_all_hooks(machine, "body", last);
}

/// The virtual functions of `state_machine`, and of each class in actors/ that is described as a second base class of one.
std::multiset<std::string> declared_hooks() {
  std::multiset<std::string> names;
  for (const auto& file : std::filesystem::directory_iterator{source_dir() + std::string{"/actors"}}) {
    if (file.path().extension() != ".hpp")
      continue;
    std::ifstream in{file.path()};
    const std::string code{std::istreambuf_iterator<char>{in}, {}};
    auto at = std::min({code.find("class state_machine {"), code.find("base class for a `state_machine`"),
                        code.find("base class for a state machine")});
    while ((at = code.find(" virtual ", at)) != std::string::npos) {
      at = code.find('(', at);
      if (const auto begin = code.rfind(' ', at) + 1; code[begin] != '~')
        names.insert(code.substr(begin, at - begin));
    }
  }
  return names;
}

}  // namespace

TEST_CASE("the test of machine wrappers calls every hook that is declared") {
  const auto calls = direct_calls();
  const auto hooks = declared_hooks();
  CHECK(hooks.size() == calls.size());
  for (const auto& hook : hooks)
    CHECK_MESSAGE(
        std::ranges::any_of(calls, [&](const auto& call) { return (call + " ").starts_with(hook + " "); }),
        "add " << hook << " to machine_wrapper and to this test");
}

TEST_CASE("machine wrappers forward every hook with its arguments") {
  std::string last;
  std::string request = "body";
  watchers checks;
  verdict result;
  std::unique_ptr<state_machine> machine = std::make_unique<recording_machine>(last);
  SUBCASE("the base class") {
    machine = std::make_unique<machine_wrapper>(std::move(machine));
  }
  SUBCASE("the simulator's") {
    machine = std::make_unique<watched_machine>(std::move(machine), node_id{1}, checks, result, false);
  }
  SUBCASE("a shard's, which removes the scope") {
    machine = make_scoped_machine(std::move(machine), 0, 1);
    request = std::string{with_scope({}, request).view()};
  }
  const auto forwarded = call_all_hooks(dynamic_cast<machine_wrapper&>(*machine), request, last);
  const auto expected = direct_calls();
  for (std::size_t i = 0; i < expected.size(); ++i)
    CHECK(forwarded[i] == expected[i]);
}

}  // namespace quorate::testing::machine_wrapper_test
