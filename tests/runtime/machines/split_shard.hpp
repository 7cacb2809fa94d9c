// SPDX-License-Identifier: BSD-3-Clause
// A shard's machine and store in memory, which a test can split and prune.
#pragma once

#include "actors/machine_extensions.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/replica/event_log.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::testing {

template <class Machine>
class split_shard {
public:
  split_shard() { machine.run_in_shard(shards); }

  /// Runs `work` on the state as one batch.
  void change(const std::function<void(machine_state&)>& work) {
    batch_state state{&rows, level};
    work(state);
    store_batch changes;
    state.keep(changes, store_keys::machine);
    REQUIRE(!whole_.write(changes, log_index{++batches_}));
  }
  std::vector<machine_answer> apply(std::span<const command_view> commands) {
    std::vector<machine_answer> answers;
    change([&](machine_state& state) { machine.apply(log_index{batches_}, commands, state, answers); });
    return answers;
  }

  /// Becomes the child with this number among the `factor` children.
  void split(std::uint32_t factor, std::uint32_t child) {
    const auto earlier = shards;
    shards *= factor;
    shard = shard * factor + child;
    level = std::max(level, 8U);
    machine = make_machine();
    machine.set_shard("test", shard);
    machine.run_in_shard(shards);
    REQUIRE(!machine.check_split(rows));
    change([&](machine_state& state) { machine.inherit(state, earlier); });
  }
  void prune() {
    change([&](machine_state& state) { machine.prune(state); });
  }
  /// \returns the number of steps
  int prune_all() {
    int steps = 0;
    for (; machine.needs_pruning(rows); prune())
      REQUIRE(++steps < 100);
    return steps;
  }

  [[nodiscard]] bool owns(std::string_view key) const { return shard_of(key, shards) == shard; }
  [[nodiscard]] event_window window() const { return machine.retained_events(0, rows).value(); }
  /// The rows that a subscriber receives.
  [[nodiscard]] std::vector<feed_row> stream(std::uint64_t from) const {
    event_log log{machine.events().at(0), 1U << 20};
    log.set_inherited_end(window().inherited_end);
    event_log::place at{from, std::nullopt};
    std::vector<feed_row> out;
    log.take(whole_, at, out, [] { return false; });
    return out;
  }
  [[nodiscard]] std::size_t count_rows(std::string_view from, std::string_view to) const {
    std::size_t count = 0;
    rows.scan(from, to, [&](auto, auto) { return ++count > 0; });
    return count;
  }

private:
  memory_store whole_;
  std::uint64_t batches_ = 0;

public:
  std::function<Machine()> make_machine = [] { return Machine{}; };
  Machine machine;
  machine_view rows{whole_};
  std::uint32_t level = 8;
  std::uint32_t shard = 0;
  std::uint32_t shards = 1;
};

}  // namespace quorate::testing
