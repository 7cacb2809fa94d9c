// SPDX-License-Identifier: BSD-3-Clause
// A key-value shard that is split again and again, with writes between its pruning steps.
#include "actors/memory/memory_store.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/compatibility/draws.hpp"
#include "tests/compatibility/transcript.hpp"

#include <doctest/doctest.h>

#include <memory>

namespace quorate::testing {

namespace {

constexpr std::uint32_t first_split_level = 8;

class split_workload {
public:
  split_workload(prng& random, transcript& run)
      : random_(random), run_(run), level_(pick(random, first_split_level, recorded_level)) {
    start_machine();
  }

  void write() {
    const auto key = own_key();
    kvs::msg::Command command;
    if (random_.chance(20)) {
      command.mutable_delete_range()->set_key(key);
    } else {
      command.mutable_put()->set_key(key);
      // On either side of the length from which a value has its own row.
      command.mutable_put()->set_value(std::string(pick(random_, 200, 320), 'v'));
      command.mutable_put()->set_ttl_ms(random_.chance(20) ? 1'000 : 0);
    }
    const auto body = command.SerializeAsString();
    const command_view one{.id = {}, .key = {}, .body = body};
    std::vector<machine_answer> answers;
    change([&](machine_state& state) { machine_->apply(next_, {&one, 1}, state, answers); });
    REQUIRE(answers.at(0).code == errc::ok);
  }

  void split() {
    shards_ *= 2;
    shard_ = 2 * shard_ + pick(random_, 0, 1);
    start_machine();
    change([&](machine_state& state) { machine_->inherit(state, shards_ / 2); });
  }

  void prune() {
    run_.add("needs pruning", machine_->needs_pruning(machine_view{rows_}) ? 1 : 0);
    change([&](machine_state& state) { machine_->prune(state); });
  }

private:
  void start_machine() {
    machine_ = std::make_unique<key_value>(kvs::history_limits{.revisions = 2'400});
    machine_->set_shard("orders", shard_);
    machine_->run_in_shard(shards_);
  }

  std::string own_key() {
    for (;;)
      if (auto key = std::to_string(random_.below(900)); shard_of(key, shards_) == shard_)
        return key;
  }

  void change(const std::function<void(machine_state&)>& work) {
    const machine_view below{rows_};
    batch_state state{&below, level_};
    work(state);
    store_batch writes;
    state.keep(writes, store_keys::machine);
    run_.add(writes);
    next_ = next_.next();
    REQUIRE(!rows_.write(writes, next_));
  }

  prng& random_;
  transcript& run_;
  std::uint32_t level_;
  memory_store rows_;
  std::unique_ptr<key_value> machine_;
  std::uint32_t shard_ = 0;
  std::uint32_t shards_ = 1;
  log_index next_{1};
};

}  // namespace

TEST_CASE("a split key-value shard writes what the last release wrote") {
  check_against_release("split", 12, [](prng& random, transcript& run) {
    split_workload workload{random, run};
    for (auto left = pick(random, 1'000, 2'000); left > 0; --left)
      workload.write();
    for (int i = 0; i < 3; ++i) {
      workload.split();
      for (auto left = pick(random, 0, 200); left > 0; --left)
        if (random.chance(5))
          workload.prune();
        else
          workload.write();
    }
  });
}

}  // namespace quorate::testing
