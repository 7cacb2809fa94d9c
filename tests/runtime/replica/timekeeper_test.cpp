// SPDX-License-Identifier: BSD-3-Clause
// Keys expire on time, and never early, when the clock's commands are slow to commit.
#include "runtime/replica/timekeeper.hpp"

#include "actors/machine_wrapper.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/messages.pb.h"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/shards/pruning_machine.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/harness/core/lone_role.hpp"

#include <doctest/doctest.h>

#include <deque>

namespace quorate::testing::timekeeper_test {

namespace {

using namespace std::chrono_literals;

constexpr node_id n1{1};

/// A timekeeper and its replica, whose commands commit in order after a given latency.
class slow_cluster {
public:
  slow_cluster(std::function<duration()> latency, std::uint32_t level,
               std::shared_ptr<state_machine> machine = std::make_shared<key_value>())
      : latency_(std::move(latency)), level_(level), machine_(std::move(machine)) {
    wire::Epoch epoch;
    epoch.add_members()->set_id(n1.value);
    store_batch record;
    record.put(std::string{store_keys::epoch}, epoch.SerializeAsString());
    REQUIRE(!rows_.write(record, next_));
    role_.pass(1h);
    role_.start();
    take_effects();
  }

  /// Puts a key with a TTL every 130 ms for two TTLs. Returns the least and the greatest time by which one expired late.
  std::pair<duration, duration> lateness(std::chrono::milliseconds ttl) {
    std::deque<std::pair<std::string, time_point>> deadlines;
    std::vector<duration> late;
    for (auto time = 0ms; time < 2 * ttl || !deadlines.empty(); time += 5ms) {
      REQUIRE(time < 20 * ttl);
      if (time < 2 * ttl && time % 130ms == 0ms) {
        kvs::msg::Command put;
        put.mutable_put()->set_key(std::to_string(time.count()));
        put.mutable_put()->set_ttl_ms(ttl.count());
        apply(put.SerializeAsString(), command_kind::machine);
        deadlines.emplace_back(put.put().key(), role_.now() + ttl);
      }
      pass(5ms);
      const machine_view state{rows_};
      for (; !deadlines.empty() && !kvs::moment{state, kvs::now}.get(deadlines.front().first);
           deadlines.pop_front())
        late.push_back(role_.now() - deadlines.front().second);
    }
    return {std::ranges::min(late), std::ranges::max(late)};
  }

  /// Lets `span` pass, and returns the largest number of commands that were in flight.
  std::size_t most_in_flight(duration span) {
    std::size_t most = 0;
    for (const auto end = role_.now() + span; role_.now() < end; pass(5ms))
      most = std::max(most, proposed_.size());
    return most;
  }

  [[nodiscard]] std::uint64_t batches() const { return next_.value; }
  [[nodiscard]] std::size_t longest_head() const { return longest_head_; }

private:
  void pass(duration time) {
    role_.pass(time);
    for (; !proposed_.empty() && proposed_.front().first <= role_.now(); proposed_.pop_front())
      apply(proposed_.front().second.view(), command_kind::node);
    if (timer_ <= role_.now()) {
      timer_ = time_point::max();
      role_.tick();
      take_effects();
    }
    while (watch_ && (!watch_->beyond || next_ > *watch_->beyond)) {
      watch_.reset();
      // The role keeps no view, so this one need not be frozen.
      role_.on(n1, clock_moved{{std::shared_ptr<void>{}, &rows_}, next_});
      take_effects();
    }
  }
  void take_effects() {
    for (const auto& timer : role_.wanted<timer_effect>())
      timer_ = role_.now() + timer.after;
    for (const auto& watch : role_.sent<watch_clock>())
      watch_ = watch;
    for (const auto& command : role_.sent<node_command>())
      proposed_.emplace_back(role_.now() + latency_(), command.body);
  }
  void apply(std::string_view body, command_kind kind) {
    command_view command;
    command.kind = kind;
    command.body = body;
    const machine_view below{rows_};
    batch_state state{&below, level_};
    std::vector<machine_answer> answers;
    machine_->apply(next_, {&command, 1}, state, answers);
    longest_head_ = std::max(longest_head_, state.get(kvs::head_key).value_or("").size());
    store_batch changes;
    state.keep(changes, store_keys::machine);
    next_ = next_.next();
    REQUIRE(!rows_.write(changes, next_));
  }

  std::function<duration()> latency_;
  std::uint32_t level_;
  std::shared_ptr<state_machine> machine_;
  memory_store rows_;
  log_index next_;
  lone_role<timekeeper> role_{n1, boot_id{1}, machine_};
  time_point timer_ = time_point::max();
  std::optional<watch_clock> watch_;
  std::deque<std::pair<time_point, payload>> proposed_;
  std::size_t longest_head_ = 0;
};

struct never_pruned final : machine_wrapper {
  never_pruned() : machine_wrapper(std::make_unique<key_value>()) {}
  [[nodiscard]] bool needs_pruning(const store_view&) const override { return true; }
  void prune(machine_state&) const override {}
};

}  // namespace

TEST_CASE("pruning has one step in flight, and leaves most of the time to other commands") {
  for (const auto latency : {20ms, 100ms, 1'000ms}) {
    CAPTURE(latency.count());
    slow_cluster shard{[=] { return latency; }, 8, make_pruning_machine(std::make_unique<never_pruned>())};
    CHECK(shard.most_in_flight(20s) == 1);
    const auto period = latency + std::min(3 * latency, 500ms);
    CHECK(shard.batches() <= static_cast<std::uint64_t>(20s / period));
    CHECK(shard.batches() >= static_cast<std::uint64_t>(10s / period));
  }
}

TEST_CASE("a key expires within 0.6 s and five commit latencies, whatever its TTL") {
  for (const auto latency : {5ms, 80ms, 160ms, 400ms, 750ms, 1'500ms}) {
    CAPTURE(latency.count());
    const auto [least, most] = slow_cluster{[=] { return latency; }, 4}.lateness(15s);
    CHECK(least >= 0ms);
    CHECK(most / 1ms <= (600ms + 5 * latency) / 1ms);
  }
}

TEST_CASE("a key never expires early when the commit latency jumps") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    auto usual = 10ms;
    const auto latency = [&] {
      if (random.chance(10))
        usual = std::chrono::milliseconds{random.between(1, 700)};
      return random.chance(3) ? 3s : usual;
    };
    CHECK(slow_cluster{latency, 4}.lateness(4s).first / 1ms >= 0);
  }
}

TEST_CASE(
    "below level 4 the stored head keeps its format, and the clock keeps time up to a latency of 100 ms") {
  slow_cluster near{[] { return 100ms; }, 3};
  const auto [least, most] = near.lateness(15s);
  CHECK(least >= 0ms);
  CHECK(most / 1ms <= 1'100);
  slow_cluster far{[] { return 400ms; }, 3};
  CHECK(far.lateness(2s).first >= 0ms);
  CHECK(far.longest_head() == encode(kvs::head{}).size());
}

}  // namespace quorate::testing::timekeeper_test
