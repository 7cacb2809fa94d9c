// SPDX-License-Identifier: BSD-3-Clause
// What a put costs the node that executes it, by the size of its batch: the key-value store, with its history, beside a map that can
// do nothing else.
#include "actors/prng.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/plain_map.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/bench/parts/scratch.hpp"

#include <benchmark/benchmark.h>

using namespace quorate;

namespace {

constexpr std::uint64_t keys = 100'000;
constexpr std::size_t value_bytes = 100;

/// Puts of keys that are there, in batches of `state.range(0)`; items are puts.
template <class Machine, class Body>
void put(benchmark::State& bench, Body body) {
  const bench::scratch folder;
  auto opened = rocks_store::open(folder.path() / "state");
  const auto store = std::move(std::get<std::unique_ptr<rocks_store>>(opened));
  Machine machine;
  prng random{7};
  std::uint64_t index = 0;
  const auto batch = [&](std::size_t count, auto next_key) {
    std::vector<std::string> names;
    std::vector<std::string> bodies;
    std::vector<command_view> commands(count);
    for (std::size_t i = 0; i < count; ++i) {
      names.push_back("key" + std::to_string(next_key()));
      bodies.push_back(body(names.back(), std::string(value_bytes, static_cast<char>('a' + index % 26))));
    }
    for (std::size_t i = 0; i < count; ++i) {
      commands[i].key = names[i];
      commands[i].body = bodies[i];
    }
    return [&, commands = std::move(commands), names = std::move(names), bodies = std::move(bodies)] {
      batch_state state{store.get()};
      std::vector<machine_answer> answers;
      machine.apply(log_index{index}, commands, state, answers);
      store_batch changes;
      state.keep(changes, "m");
      if (store->write(changes, log_index{++index}))
        std::abort();
    };
  };
  std::uint64_t n = 0;
  while (n < keys)
    batch(8'000, [&] { return n++; })();
  for (auto _ : bench) {
    bench.PauseTiming();
    const auto execute = batch(static_cast<std::size_t>(bench.range(0)), [&] { return random.below(keys); });
    bench.ResumeTiming();
    execute();
  }
  bench.SetItemsProcessed(bench.iterations() * bench.range(0));
}

void key_value_store(benchmark::State& bench) {
  put<key_value>(bench,
                 [](const std::string& key, const std::string& value) { return kvs::put(key, value); });
}
void map_alone(benchmark::State& bench) {
  put<plain_map>(bench, [](const std::string&, const std::string& value) { return plain_map::put(value); });
}

BENCHMARK(key_value_store)->Arg(1)->Arg(16)->Arg(64)->Arg(256);
BENCHMARK(map_alone)->Arg(1)->Arg(16)->Arg(64)->Arg(256);

}  // namespace

BENCHMARK_MAIN();
