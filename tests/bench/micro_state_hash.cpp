// SPDX-License-Identifier: BSD-3-Clause
// What it costs to know the hash of a whole state: kept up with each write, which needs the old value of every row that changes,
// or read from a frozen view now and then (docs/internals/sync.md).
#include "actors/bytes.hpp"
#include "actors/prng.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "sync/state_questions.hpp"
#include "tests/bench/parts/scratch.hpp"

#include <benchmark/benchmark.h>

using namespace quorate;

namespace {

constexpr std::uint64_t rows = 300'000;
constexpr std::size_t value_bytes = 100;

/// A state of many rows on disk.
struct filled {
  filled() {
    auto opened = rocks_store::open(own.path() / "state");
    store = std::move(std::get<std::unique_ptr<rocks_store>>(opened));
    auto begun = store->begin_other();
    const auto other = std::get<std::shared_ptr<other_state>>(begun);
    for (std::uint64_t i = 0; i < rows; ++i) {
      store_batch one;
      one.put(ordered_key(i), std::string(value_bytes, static_cast<char>('a' + i % 26)));
      if (other->fill(one))
        std::abort();
    }
    if (other->settle() || store->take_other(log_index{1}))
      std::abort();
  }
  bench::scratch own;
  std::unique_ptr<rocks_store> store;
  std::uint64_t index = 1;
  prng random{7};
};

filled& state_on_disk() {
  static filled one;
  return one;
}

/// Batches of 64 writes to rows that are there; items are writes.
void write_rows(benchmark::State& bench, bool keep_hash) {
  auto& s = state_on_disk();
  std::uint64_t sum = 0;
  for (auto _ : bench) {
    store_batch changes;
    for (int i = 0; i < 64; ++i) {
      auto key = ordered_key(s.random.below(rows));
      std::string value(value_bytes, static_cast<char>(s.random.next()));
      if (keep_hash) {
        if (const auto old = s.store->get(key))
          sum -= sync::hash_of_row(key, *old);
        sum += sync::hash_of_row(key, value);
      }
      changes.put(std::move(key), std::move(value));
    }
    if (s.store->write(changes, log_index{++s.index}))
      bench.SkipWithError("not written");
  }
  benchmark::DoNotOptimize(sum);
  bench.SetItemsProcessed(bench.iterations() * 64);
}

void write_only(benchmark::State& bench) {
  write_rows(bench, false);
}
void write_and_keep_the_hash(benchmark::State& bench) {
  write_rows(bench, true);
}

/// The whole state from a frozen view.
void hash_a_view(benchmark::State& bench) {
  auto& s = state_on_disk();
  for (auto _ : bench) {
    sync::state_hash sum{s.store->view()};
    while (!sum.go_on(4u << 20)) {
    }
    benchmark::DoNotOptimize(sum.value());
  }
  bench.SetItemsProcessed(bench.iterations() * static_cast<std::int64_t>(rows));
  bench.SetBytesProcessed(bench.iterations() * static_cast<std::int64_t>(rows * (value_bytes + 8)));
}

BENCHMARK(write_only);
BENCHMARK(write_and_keep_the_hash);
BENCHMARK(hash_a_view);

}  // namespace

BENCHMARK_MAIN();
