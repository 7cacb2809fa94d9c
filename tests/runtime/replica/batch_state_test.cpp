// SPDX-License-Identifier: BSD-3-Clause
#include "actors/hash.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <map>

namespace quorate::testing::batch_state_test {

namespace {

using pairs = std::map<std::string, std::string>;

std::string draw_key(prng& random) {
  std::string key;
  for (auto n = random.between(1, 3); n > 0; --n)
    key.push_back(static_cast<char>("a\xff"
                                    "b\0"[random.below(4)]));
  return key;
}

/// What a scan of both says; the first difference.
void compare(prng& random, const batch_state& state, const pairs& model) {
  for (int i = 0; i < 5; ++i) {
    const auto from = random.chance(20) ? std::string{} : draw_key(random);
    const auto to = random.chance(30) ? std::string{} : draw_key(random);
    pairs seen;
    const auto most = random.chance(30) ? random.below(3) : std::size_t{1'000};
    state.scan(from, to, [&](std::string_view key, std::string_view value) {
      if (seen.size() == most)
        return false;
      REQUIRE((seen.empty() || seen.rbegin()->first < key));
      seen.emplace(key, value);
      return true;
    });
    pairs wanted;
    for (auto p = model.lower_bound(from); p != model.end() && (to.empty() || p->first < to); ++p)
      wanted.insert(*p);
    if (wanted.size() > most)
      wanted.erase(std::next(wanted.begin(), static_cast<std::ptrdiff_t>(most)), wanted.end());
    REQUIRE(seen == wanted);
    const auto key = draw_key(random);
    const auto known = model.find(key);
    REQUIRE(state.get(key) == (known == model.end() ? std::nullopt : std::optional{known->second}));
    const auto upto = draw_key(random);
    const auto last = state.last(from, upto);
    auto behind = model.upper_bound(upto);
    const auto there = behind != model.begin() && std::prev(behind)->first >= from;
    REQUIRE(last.has_value() == there);
    if (there)
      REQUIRE(last->first == std::prev(behind)->first);
  }
}

void change(prng& random, batch_state& state, pairs& model) {
  const auto key = draw_key(random);
  if (random.chance(50)) {
    const auto value = std::to_string(random.below(100));
    state.put(key, value);
    model[key] = value;
  } else if (random.chance(50)) {
    state.erase(key);
    model.erase(key);
  } else {
    const auto to = random.chance(20) ? std::string{} : draw_key(random);
    state.erase_range(key, to);
    if (to.empty() || key < to)
      model.erase(model.lower_bound(key), to.empty() ? model.end() : model.lower_bound(to));
  }
}

}  // namespace

TEST_CASE("a batch sees its own writes, single ones and ranges, and leaves behind what it has seen") {
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(2'000, 10); ++seed) {
    CAPTURE(seed);
    prng random{seed};
    memory_store below;
    pairs model;
    for (std::uint64_t batch = 0; batch < 4; ++batch) {
      const machine_view part{below};
      batch_state state{&part};
      if (random.chance(50))
        state.prefetch({draw_key(random), draw_key(random), draw_key(random)});
      for (int step = 0; step < 12; ++step) {
        if (random.chance(30)) {
          // One command that is kept, or undone.
          auto own_model = model;
          batch_state own{&state};
          for (auto n = random.below(4); n > 0; --n)
            change(random, own, own_model);
          compare(random, own, own_model);
          if (random.chance(70)) {
            own.keep(state);
            model = own_model;
          }
        } else {
          change(random, state, model);
        }
        compare(random, state, model);
      }
      store_batch changes;
      state.keep(changes, "m");
      REQUIRE(!below.write(changes, log_index{batch}));
      const batch_state after{&part};
      compare(random, after, model);
    }
  }
}

TEST_CASE("prefetching changes neither what a batch reads nor the sequence of its writes") {
  const auto transcript = [](std::uint64_t seed, bool prefetches) {
    prng random{seed};
    memory_store below;
    const machine_view part{below};
    pairs model;
    std::vector<std::optional<std::string>> seen;
    for (std::uint64_t batch = 0; batch < 6; ++batch) {
      batch_state state{&part};
      const auto before = model;
      for (int step = 0; step < 8; ++step) {
        std::vector<std::string> keys(step == 0 || random.chance(5) ? 20 : 0);
        for (auto& key : keys)
          key = draw_key(random);
        if (prefetches && !keys.empty())
          state.prefetch(keys);
        change(random, state, model);
        seen.push_back(state.get(draw_key(random)));
        if (random.chance(5))
          compare(random, state, model);
        if (random.chance(5)) {
          state.undo();
          model = before;
        }
      }
      store_batch changes;
      state.keep(changes, "m");
      for (const auto& op : changes.ops())
        seen.insert(seen.end(), {std::to_string(static_cast<int>(op.what)), op.key, op.value});
      REQUIRE(!below.write(changes, log_index{batch}));
    }
    return seen;
  };
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(2'000, 10); ++seed) {
    CAPTURE(seed);
    REQUIRE(transcript(seed, true) == transcript(seed, false));
  }
}

TEST_CASE("a batch that takes many rows from either end reads each of them a few times") {
  struct counting_store : memory_store {
    void scan(std::string_view from, std::string_view to,
              const std::function<bool(std::string_view, std::string_view)>& pair) const override {
      memory_store::scan(from, to, [&](auto key, auto value) { return ++reads, pair(key, value); });
    }
    [[nodiscard]] std::optional<std::pair<std::string, std::string>>
    last(std::string_view from, std::string_view upto) const override {
      ++reads;
      return memory_store::last(from, upto);
    }
    mutable int reads = 0;
  };
  constexpr int rows = 500;
  for (const auto front : {true, false}) {
    CAPTURE(front);
    counting_store below;
    store_batch changes;
    for (int n = 0; n < rows; ++n)
      changes.put(std::to_string(1'000 + n), "v");
    REQUIRE(!below.write(changes, log_index{1}));
    batch_state batch{&below};
    const auto take = [&] {
      batch_state command{&batch};
      std::string key;
      if (front)
        command.scan("1", "2", [&](std::string_view first, std::string_view) { return key = first, false; });
      else
        key = command.last("1", "2").value_or(std::pair{"", ""}).first;
      command.erase(key);
      command.keep(batch);
      return key;
    };
    for (int n = 0; n < rows; ++n) {
      REQUIRE(take() == std::to_string(1'000 + (front ? n : rows - 1 - n)));
      // A row that is put back among the erased ones is the next.
      const auto again = std::to_string(1'000 + (front ? n / 2 : rows - 1 - n / 2));
      batch.put(again, "v");
      REQUIRE(take() == again);
    }
    CHECK(below.reads < 20 * rows);
  }
}

TEST_CASE("prefetched keys are read correctly when they repeat, are missing or all collide") {
  std::vector<std::string> keys;
  store_batch rows;
  for (int n = 0; keys.size() < 100; ++n)
    if (const auto key = std::to_string(n); hash_bytes(0, key) % 512 == 511) {
      keys.insert(keys.end(), 2, key);
      if (n % 3 != 0)
        rows.put(key, "value of " + key);
    }
  memory_store below;
  REQUIRE(!below.write(rows, log_index{1}));
  batch_state state{&below};
  state.prefetch(keys);
  for (const auto& key : keys)
    CHECK(state.get(key) == below.get(key));
}

}  // namespace quorate::testing::batch_state_test
