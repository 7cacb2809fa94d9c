// SPDX-License-Identifier: BSD-3-Clause
// The lifetime of idempotency keys, against a model that knows the real time.
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/replica/key_expiry_pace.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::key_expiry_test {

namespace {

constexpr std::uint64_t minute_ms = 60'000;
constexpr std::uint64_t calendar_ms = 1'800'000'000'000;

struct group {
  explicit group(const idempotency_limits& limits = {}) : most(limits), keys(limits) {}

  /// Executes a batch with one command. Returns ok if the command would run.
  errc add(const std::string& key, std::uint32_t level = timed_keys_level) {
    command_view c;
    c.idempotency = key;
    if (keys.find(state, key))
      return errc::idempotency_mismatch;
    if (const auto refusal = keys.refuse_new(state, c))
      return refusal->code;
    store_batch writes;
    keys.add(key, {0, {errc::ok, "response", false}}, level, state, writes);
    finish(writes);
    return errc::ok;
  }
  void take(const key_expiry::step& step) {
    store_batch writes;
    keys.take_step(step.encode());
    finish(writes);
  }
  void pass(std::uint64_t ms) {
    now_ms += ms;
    take({keys.clock_ms(), ms, calendar_ms + now_ms});
    while (keys.has_expired_keys())
      take({keys.clock_ms(), 0, calendar_ms + now_ms});
  }
  void restart() {
    keys = idempotency_table{most};
    REQUIRE(!keys.load(state));
  }
  [[nodiscard]] std::size_t rows() const {
    std::size_t count = 0;
    state.scan("", "", [&](std::string_view, std::string_view) { return ++count > 0; });
    return count;
  }
  void finish(store_batch& writes) {
    keys.save(state, writes);
    executed = log_index{executed.value + 1};
    REQUIRE(!state.write(writes, executed));
    keys.end_batch();
  }

  idempotency_limits most;
  memory_store state;
  idempotency_table keys;
  log_index executed;
  std::uint64_t now_ms = 0;
};

/// Three members propose steps, which are lost, repeated and delayed. Returns whether a key was forgotten early.
/// The mutant is a member whose steps do not say which clock value it has measured from.
bool forgets_a_key_early(std::uint64_t seed, bool has_mutant) {
  prng random{seed};
  group g{{.automatic_bytes = 2'000}};
  std::array<key_expiry_pace, 3> members;
  std::vector<key_expiry::step> in_flight;
  std::map<std::string, std::uint64_t> needed_until_ms;
  for (int round = 0; round < 3'000; ++round) {
    g.now_ms += random.below(5 * minute_ms);
    if (round < 500 && random.chance(30)) {
      const auto is_automatic = random.chance(50);
      const auto text = std::to_string(round);
      const auto key =
          "ann\n" + (is_automatic ? idempotency_key::automatic(calendar_ms + g.now_ms, text) : text);
      if (g.add(key) == errc::ok)
        needed_until_ms[key] =
            g.now_ms + (is_automatic ? idempotency_key::automatic_kept_ms : idempotency_key::kept_ms);
    }
    for (std::size_t turn = 0; turn < members.size(); ++turn)
      if (const auto step = members[turn].next_step(g.keys, g.executed, turn,
                                                    time_point{} + std::chrono::milliseconds{g.now_ms},
                                                    calendar_ms + g.now_ms))
        in_flight.insert(in_flight.end(), random.below(3), *step);
    while (!in_flight.empty() && random.chance(90)) {
      std::swap(in_flight[random.below(in_flight.size())], in_flight.back());
      if (has_mutant)
        in_flight.back().from_ms = g.keys.clock_ms();
      g.take(in_flight.back());
      in_flight.pop_back();
    }
    if (random.chance(2))
      g.restart();
    std::erase_if(needed_until_ms, [&](const auto& one) { return one.second <= g.now_ms; });
    for (const auto& [key, until_ms] : needed_until_ms)
      if (!g.keys.find(g.state, key))
        return true;
  }
  CHECK(!g.keys.has_keys());
  return false;
}

}  // namespace

TEST_CASE(
    "key expiry: no key is forgotten early and all are forgotten in the end, whatever happens to the steps") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed)
    CHECK_MESSAGE(!forgets_a_key_early(seed, false), seed);
  CHECK(forgets_a_key_early(1, true));
}

TEST_CASE("key expiry: a full table refuses the owner who has filled it, and forgets nothing") {
  group g{{.bytes_max = 64'000}};
  int added = 0;
  while (g.add("greedy\n" + std::to_string(added)) == errc::ok)
    ++added;
  CHECK(g.add("greedy\nnext") == errc::overloaded);
  CHECK(g.add("greedy\n0") == errc::idempotency_mismatch);
  CHECK(g.add("modest\n0") == errc::ok);
  CHECK(g.add("greedy\n" + idempotency_key::automatic(calendar_ms, "a")) == errc::ok);

  g.pass(minute_ms);
  g.pass(idempotency_key::kept_ms);
  CHECK(g.rows() < 4);
  CHECK(g.add("greedy\nnext") == errc::ok);
}

TEST_CASE("key expiry: a copy of a request that outlives its automatic key is refused") {
  group g{{.automatic_bytes = 0}};
  const auto key = "ann\n" + idempotency_key::automatic(calendar_ms, "a");
  const auto from_the_future = "ann\n" + idempotency_key::automatic(2 * calendar_ms, "b");
  REQUIRE((g.add(key) == errc::ok && g.add(from_the_future) == errc::ok));
  g.pass(minute_ms);
  g.pass(idempotency_key::automatic_kept_ms);
  CHECK(g.add(key) == errc::idempotency_expired);
  CHECK(g.add("ann\n" + idempotency_key::automatic(calendar_ms + g.now_ms, "c")) == errc::ok);
}

TEST_CASE("key expiry: keys from below feature level 10 last for a day of the clock") {
  group g;
  REQUIRE(g.add("ann\nold", timed_keys_level - 1) == errc::ok);
  g.pass(idempotency_key::kept_ms - 1);
  CHECK(g.keys.find(g.state, "ann\nold").has_value());
  g.pass(1);
  CHECK(!g.keys.find(g.state, "ann\nold"));
  CHECK(!g.keys.has_keys());
}

}  // namespace quorate::testing::key_expiry_test
