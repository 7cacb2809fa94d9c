// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/command_runner.hpp"

#include "actors/execution_scope.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/limits.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "actors/storage_failure.hpp"

#include <doctest/doctest.h>

#include <map>
#include <stdexcept>

namespace quorate::testing::command_runner_test {

namespace {

/// Appends each body to its key's value, and throws at some bodies, before or after it has written. `late`: writes what all
/// commands of a call have done at its end.
struct moody : state_machine {
  explicit moody(bool late) : late(late) {}
  [[nodiscard]] std::string_view name() const override { return "moody"; }

  void apply(log_index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    std::map<std::string, std::string> written;
    for (const auto& c : commands) {
      const std::string key{c.key};
      const auto known = written.find(key);
      const auto before = late && known != written.end() ? known->second : state.get(key).value_or("");
      if (c.body == "throw")
        throw std::runtime_error{"no"};
      if (c.body == "number")
        throw 7;
      auto value = before + std::string{c.body};
      if (late)
        written[key] = value;
      else
        state.put(key, value);
      if (c.body == "write and throw")
        throw std::logic_error{"not that"};
      answers.push_back(
          {errc::ok, c.body == "long" ? std::string(limits::outcome_bytes_max + 1, 'x') : value});
      if (c.body == "twice")
        answers.push_back({errc::ok, ""});
    }
    for (auto& [key, value] : written)
      state.put(key, std::move(value));
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view&) const override {
    if (request == "memory")
      throw std::bad_alloc{};
    if (request == "number")
      throw 7;
    try {
      if (request == "swallow")
        fatal_storage_error("a read has failed");
    } catch (...) {
      return {};
    }
    throw std::runtime_error{std::string(1'000, 'x') + "\n"};
  }

  bool late;
};

/// As a failure can show it.
std::string shown(std::string_view key) {
  std::string out;
  for (const char c : key)
    out += "0123"[std::string_view{"\0ab\xff", 4}.find(c)];
  return out;
}

std::map<std::string, std::string> rows_of(const store_view& view) {
  std::map<std::string, std::string> rows;
  view.scan("", "", [&](std::string_view key, std::string_view value) {
    rows.emplace(key, value);
    return true;
  });
  return rows;
}

}  // namespace

TEST_CASE("what a command throws undoes that command and no other, wherever it stands") {
  static constexpr std::array<std::string_view, 9> bodies{
      "a", "b", "c", "d", "throw", "write and throw", "twice", "long", "longer"};
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    prng random{seed};
    moody machine{random.chance(50)};
    memory_store store;
    std::map<std::string, std::string> expected;
    for (std::uint64_t index = 0; index < 5; ++index) {
      std::vector<std::string> keys;
      std::vector<std::string_view> chosen;
      for (auto n = random.between(1, 8); n > 0; --n) {
        keys.push_back(std::string(1, static_cast<char>('k' + random.below(3))));
        // Most batches are good as a whole.
        chosen.push_back(bodies[random.below(seed % 3 == 0 ? 4 : bodies.size())]);
      }
      std::vector<command_view> commands;
      for (std::size_t i = 0; i < keys.size(); ++i)
        commands.push_back({{}, 0, command_kind::machine, keys[i], chosen[i]});
      batch_state state{&store};
      const auto run = run_commands(machine, log_index{index}, commands, state);
      REQUIRE(run.results.size() == commands.size());
      std::uint64_t thrown = 0;
      for (std::size_t i = 0; i < commands.size(); ++i) {
        const auto bad = chosen[i].size() > 3 && chosen[i] != "longer";
        CHECK(run.results[i].thrown == bad);
        CHECK(run.results[i].answer.code == (bad ? errc::invalid_command : errc::ok));
        thrown += bad ? 1 : 0;
        if (!bad)
          CHECK(run.results[i].answer.body == (expected[keys[i]] += chosen[i]));
      }
      CHECK(run.thrown == thrown);
      store_batch changes;
      state.keep(changes);
      REQUIRE(!store.write(changes, log_index{index}));
      std::erase_if(expected, [](const auto& one) { return one.second.empty(); });
      REQUIRE(rows_of(store) == expected);
    }
  }
}

TEST_CASE("a query that throws is answered in one short line, whatever it throws") {
  const moody machine{false};
  const memory_store store;
  const auto answer = run_query(machine, "text", store);
  CHECK(answer.code == errc::invalid_command);
  CHECK(answer.body.starts_with("the state machine has refused it: xxx"));
  CHECK(answer.body.size() < 400);
  CHECK(answer.body.find('\n') == std::string::npos);
  CHECK(run_query(machine, "memory", store).body == "the query ran out of memory");
  CHECK(run_query(machine, "number", store).body ==
        "the state machine \"moody\" threw an object that is not a std::exception");
}

TEST_CASE("a command that throws a number is rejected from level 6 on, and is named when it stops the node") {
  moody machine{false};
  const memory_store store;
  const std::vector<command_view> commands{{{}, 0, command_kind::machine, "k", "number"}};
  const execution_scope scope{execution_scope::kind::command, machine.name(), {group_id{3}, log_index{8}}};
  batch_state current{&store, any_exception_level};
  CHECK(run_commands(machine, log_index{8}, commands, current).thrown == 1);
  batch_state earlier{&store, any_exception_level - 1};
  CHECK_THROWS_WITH_AS(static_cast<void>(run_commands(machine, log_index{8}, commands, earlier)),
                       doctest::Contains("at index 8 of group 3"), std::runtime_error);
}

TEST_CASE("a machine that swallows a failed read gives no result") {
  moody machine{false};
  const memory_store store;
  const storage_failure_scope failures{[](const std::string&) {}};
  const execution_scope scope{execution_scope::kind::query, machine.name(), {}};
  CHECK_THROWS_AS(static_cast<void>(run_query(machine, "swallow", store)), storage_failure);
}

TEST_CASE("what a batch has written is read like the store, in every way") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    prng random{seed};
    const auto draw_key = [&] {
      std::string key;
      for (auto n = random.below(4); n > 0; --n)
        key += static_cast<char>("\0ab\xff"[random.below(4)]);
      return key;
    };
    memory_store store;
    store_batch rows;
    for (auto n = random.below(20); n > 0; --n)
      rows.put(draw_key(), "old");
    REQUIRE(!store.write(rows, log_index{1}));
    auto expected = rows_of(store);
    batch_state below{&store};
    batch_state state{&below};
    for (int step = 0; step < 60; ++step) {
      const auto key = draw_key();
      if (random.chance(50)) {
        state.put(key, std::to_string(step));
        expected[key] = std::to_string(step);
      } else {
        state.erase(key);
        expected.erase(key);
      }
      if (random.chance(20))
        state.keep(below);
      const auto from = draw_key();
      const auto to = draw_key();
      std::string seen;
      state.scan(from, to, [&](std::string_view k, std::string_view v) {
        seen.append(shown(k)).append("=").append(v).append(" ");
        return seen.size() < 20;
      });
      std::string wanted;
      for (auto i = expected.lower_bound(from); i != expected.end() && (to.empty() || i->first < to); ++i) {
        wanted.append(shown(i->first)).append("=").append(i->second).append(" ");
        if (wanted.size() >= 20)
          break;
      }
      INFO("seed ", seed, ", from ", shown(from), " to ", shown(to));
      REQUIRE(seen == wanted);
      const auto last = state.last(from, to);
      auto greatest = expected.upper_bound(to);
      const auto there = greatest != expected.begin() && (--greatest)->first >= from;
      REQUIRE(last.has_value() == there);
      if (there)
        REQUIRE(*last == std::pair<std::string, std::string>{*greatest});
      REQUIRE(state.get(key).has_value() == expected.contains(key));
    }
  }
}

}  // namespace quorate::testing::command_runner_test
