// SPDX-License-Identifier: BSD-3-Clause
// A key-value store in memory that counts the rows which its commands scan.
#pragma once

#include "actors/memory/memory_store.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::testing {

class applied_store final : public store_view {
public:
  std::vector<machine_answer> execute_batch(const std::vector<std::string>& bodies) {
    std::vector<command_view> commands(bodies.size());
    for (std::size_t i = 0; i < bodies.size(); ++i) {
      commands[i].body = bodies[i];
      commands[i].who = who;
      commands[i].kind = kind;
    }
    scanned = 0;
    batch_state state{this, level};
    std::vector<machine_answer> answers;
    machine.apply(log_index{batches_}, commands, state, answers);
    store_batch changes;
    state.keep(changes);
    write(changes);
    return answers;
  }
  machine_answer execute(const kvs::msg::Command& command) {
    return execute_batch({command.SerializeAsString()}).front();
  }
  /// The complete answer to a command that must succeed.
  kvs::msg::Answer answer_to(const kvs::msg::Command& command) {
    const auto result = execute(command);
    REQUIRE_MESSAGE(result.code == errc::ok, result.body);
    kvs::msg::Answer answer;
    REQUIRE(answer.ParseFromString(result.shown.empty() ? result.body : result.shown));
    return answer;
  }
  void write(const store_batch& changes) { REQUIRE(!rows_.write(changes, log_index{++batches_})); }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override { return rows_.get(key); }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    rows_.scan(from, to, [&](std::string_view key, std::string_view value) {
      ++scanned;
      return pair(key, value);
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return rows_.last(from, upto);
  }

  key_value machine;
  std::uint32_t level = 6;
  principal_view who = {};
  command_kind kind = command_kind::machine;
  mutable std::size_t scanned = 0;  ///< since the last batch began

private:
  memory_store rows_;
  std::uint64_t batches_ = 0;
};

}  // namespace quorate::testing
