// SPDX-License-Identifier: BSD-3-Clause
// A state is made equal to another one, and only what differs is sent.
#include "sync/state_copy.hpp"

#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"

#include <doctest/doctest.h>

#include <map>

namespace quorate::testing::state_copy_test {

namespace {

using namespace sync;
using pairs = std::map<std::string, std::string>;

std::shared_ptr<const store_view> view_of(const pairs& from) {
  memory_store store;
  store_batch changes;
  for (const auto& [key, value] : from)
    changes.put(key, value);
  REQUIRE(!store.write(changes, log_index{0}));
  return store.view();
}

pairs pairs_of(const store_view& view) {
  pairs out;
  view.scan({}, {}, [&](std::string_view key, std::string_view value) {
    out.emplace(key, value);
    return true;
  });
  return out;
}

std::uint64_t hash_of(const pairs& from) {
  std::uint64_t sum = 0;
  for (const auto& [key, value] : from)
    sum += hash_of_row(key, value);
  return sum;
}

/// One node that copies, and what it costs.
struct copier {
  copier(const pairs& own, const leaf_sizes& s) : sizes(s) {
    auto begun = store.begin_other();
    copy = std::make_unique<state_copy>(std::get<std::shared_ptr<other_state>>(begun),
                                        own.empty() ? nullptr : view_of(own));
  }

  /// Asks this peer at most so many questions and parts. \returns whether the state is whole
  bool pass(const pairs& peer, std::size_t part_bytes, std::uint64_t steps_max = UINT64_MAX,
            bool same_rows = false) {
    REQUIRE(!copy->begin_pass(same_rows));
    state_answers answers{view_of(peer), sizes};
    for (std::uint64_t steps = 0; !copy->whole();) {
      const auto& q = copy->question();
      bytes += q.from.size() + q.prints.size() + 40;
      REQUIRE(answers.ask(q));
      for (auto last = false; !last;) {
        if (steps++ == steps_max)
          return false;
        auto part = answers.next(part_bytes);
        CHECK(part.bytes.size() <= part_bytes);
        bytes += part.bytes.size() + 40;
        last = part.last;
        REQUIRE(!copy->take(part.bytes, part.last, part.digest));
      }
    }
    return true;
  }
  pairs result() {
    REQUIRE(!copy->state()->settle());
    return pairs_of(*copy->state());
  }

  memory_store store;
  leaf_sizes sizes;
  std::unique_ptr<state_copy> copy;
  std::size_t bytes = 0;
};

std::string draw(prng& random, std::size_t size) {
  std::string out(size, '\0');
  for (auto& c : out)
    c = static_cast<char>(random.next());
  return out;
}

pairs draw_state(prng& random, std::uint64_t rows, std::uint64_t keys, std::size_t value_max) {
  pairs out;
  for (std::uint64_t i = 0; i < rows; ++i)
    out["k" + std::to_string(random.below(keys))] = draw(random, random.below(value_max));
  return out;
}

/// Some pairs come, go and change.
void change(pairs& state, prng& random, double percent, std::size_t value_max) {
  for (auto row = state.begin(); row != state.end();) {
    if (random.chance(percent)) {
      if (random.chance(30)) {
        row = state.erase(row);
        continue;
      }
      row->second = draw(random, random.below(value_max));
    }
    ++row;
  }
  const auto fresh =
      draw_state(random, state.size() * static_cast<std::size_t>(percent) / 100, 1'000'000, value_max);
  state.insert(fresh.begin(), fresh.end());
}

}  // namespace

TEST_CASE("whatever a node has, and however often its peers change, it ends with the last peer's state") {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    const leaf_sizes sizes{1 + random.below(5), 1 + random.below(6), 1 + random.below(300)};
    auto peer = draw_state(random, random.below(60), 80, 40);
    auto own = random.chance(30) ? pairs{} : random.chance(30) ? draw_state(random, 50, 80, 40) : peer;
    change(own, random, 20, 40);
    copier c{own, sizes};
    for (auto passes = random.below(4); passes > 0; --passes) {
      static_cast<void>(c.pass(peer, 1 + random.below(200), random.below(40)));
      change(peer, random, 10, 40);
    }
    REQUIRE(c.pass(peer, 1 + random.below(200)));
    REQUIRE(c.result() == peer);
    REQUIRE(c.copy->hash() == hash_of(peer));
  }
}

TEST_CASE("another view continues at the key that was reached, and one with the same rows repeats nothing") {
  prng random{11};
  const auto first = draw_state(random, 2'000, 1'000'000, 200);
  auto second = first;
  for (const auto same_rows : {true, false}) {
    CAPTURE(same_rows);
    if (!same_rows)
      change(second, random, 1, 200);
    copier c{{}, {}};
    REQUIRE(!c.pass(first, 1'000, 100));
    const auto reached = c.result().rbegin()->first;
    REQUIRE(!c.pass(second, 1'000, 0, same_rows));
    CHECK(c.copy->question().from == key_after(reached));
    CHECK((c.copy->matched_bytes() > 0) == same_rows);
    REQUIRE(c.pass(second, 1'000, UINT64_MAX, true));
    CHECK(c.result() == second);
    CHECK(c.copy->hash() == hash_of(second));
    copier at_once{{}, {}};
    REQUIRE(at_once.pass(second, 1'000));
    CHECK(c.bytes < at_once.bytes + (same_rows ? 1'000 : at_once.bytes / 10));
  }
}

TEST_CASE(
    "a copy that begins with any staged rows, and reads in slices of any size, ends with the peer's state") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    const leaf_sizes sizes{1 + random.below(5), 1 + random.below(6), 1 + random.below(300)};
    const auto peer = draw_state(random, random.below(60), 80, 40);
    auto own = random.chance(30) ? pairs{} : peer;
    auto staged = random.chance(50) ? draw_state(random, random.below(30), 80, 40) : peer;
    change(own, random, 20, 40);
    change(staged, random, 10, 40);
    staged.erase(staged.lower_bound("k" + std::to_string(random.below(100))), staged.end());
    memory_store store;
    const auto other = std::get<std::shared_ptr<other_state>>(store.begin_other());
    store_batch rows;
    for (const auto& [key, value] : staged)
      rows.put(key, value);
    REQUIRE(!other->fill(rows));
    state_copy copy{other, view_of(own)};
    REQUIRE(!copy.begin_pass());
    CHECK(copy.question().from == (staged.empty() ? "" : key_after(staged.rbegin()->first)));
    state_answers answers{view_of(peer), sizes};
    while (!copy.whole()) {
      REQUIRE(answers.ask(copy.question()));
      for (auto last = false; !last;) {
        answers.read(random.below(100));
        if (random.chance(10))
          answers.shorten();
        const auto part = answers.take(1 + random.below(100));
        last = part.last;
        REQUIRE(!copy.receive(part.bytes, part.last, part.digest));
      }
      while (copy.comparing())
        REQUIRE(!copy.compare(random.below(100)));
    }
    REQUIRE(pairs_of(*other) == peer);
    REQUIRE(copy.hash() == hash_of(peer));
  }
}

TEST_CASE("progress rises while the differences of one step arrive") {
  pairs peer;
  for (int i = 0; i < 20; ++i)
    peer["k" + std::to_string(i)] = std::string(1'000, 'v');
  memory_store own;
  state_copy copy{std::get<std::shared_ptr<other_state>>(own.begin_other()), view_of({{"k0", "old"}})};
  REQUIRE(!copy.begin_pass());
  state_answers answers{view_of(peer), {}};
  while (copy.question().what != state_question::kind::differences) {
    REQUIRE(answers.ask(copy.question()));
    const auto part = answers.next(1 << 20);
    REQUIRE(!copy.take(part.bytes, part.last, part.digest));
  }
  REQUIRE(answers.ask(copy.question()));
  const auto part = answers.next(10'000);
  REQUIRE(!part.last);
  REQUIRE(!copy.take(part.bytes, part.last, part.digest));
  CHECK(copy.matched_bytes() == 10'000);
}

TEST_CASE("of a state in which one pair of a hundred has changed, at most a twentieth is sent") {
  for (const std::size_t value : {84, 1'000, 20'000}) {
    CAPTURE(value);
    prng random{7};
    pairs own;
    std::size_t size = 0;
    for (std::uint64_t i = 0; i < 4'000'000 / value; ++i) {
      const auto key = "account/" + std::to_string(10'000'000 + i * 7);
      size += key.size() + value;
      own[key] = draw(random, value);
    }
    auto peer = own;
    for (auto& [key, bytes] : peer)
      if (random.chance(1))
        bytes = draw(random, value);
    copier c{own, {}};
    REQUIRE(c.pass(peer, 256 * 1024));
    CHECK(c.result() == peer);
    CHECK(c.bytes * 20 < size);
    MESSAGE("values of " << value << " bytes, 1 % changed: "
                         << 100.0 * static_cast<double>(c.bytes) / static_cast<double>(size)
                         << " % of the state is sent");
  }
}

TEST_CASE("what another node has deleted long ago is neither asked about nor kept in memory") {
  pairs own;
  for (std::uint64_t i = 0; i < 300'000; ++i)
    own["k" + std::to_string(1'000'000 + i)] = "v";
  const pairs peer{{"a", "1"}, {"k1299998", "v"}, {"k1299999", "w"}};
  copier c{own, {}};
  REQUIRE(c.pass(peer, 256 * 1024));
  CHECK(c.result() == peer);
  CHECK(c.bytes < 600'000);
  // Here everything is behind its last pair.
  copier behind{own, {}};
  REQUIRE(behind.pass({{"a", "1"}}, 256 * 1024));
  CHECK(behind.result() == pairs{{"a", "1"}});
  CHECK(behind.bytes < 1'000);
}

TEST_CASE("an answer of which any byte is wrong is noticed, or changes nothing") {
  prng random{3};
  auto noticed = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    const auto peer = draw_state(random, 40, 60, 20);
    auto own = random.chance(40) ? pairs{} : peer;
    change(own, random, 20, 20);
    copier c{own, {2, 4, 1'000}};
    REQUIRE(!c.copy->begin_pass());
    state_answers answers{view_of(peer), c.sizes};
    auto bad = random.below(10);
    auto refused = false;
    while (!c.copy->whole() && !refused) {
      REQUIRE(answers.ask(c.copy->question()));
      for (auto last = false; !last && !refused;) {
        auto part = answers.next(64);
        if (bad-- == 0 && !part.bytes.empty()) {
          auto& byte = part.bytes[random.below(part.bytes.size())];
          byte = static_cast<char>(byte ^ (1 << random.below(8)));
        }
        last = part.last;
        const auto failed = c.copy->take(part.bytes, part.last, part.digest);
        refused = failed.has_value();
      }
    }
    noticed += refused ? 1 : 0;
    // Another peer makes it right.
    REQUIRE((!refused || c.pass(peer, 100)));
    REQUIRE(c.result() == peer);
  }
  CHECK(noticed > 100);
}

TEST_CASE("a state's hash does not depend on how many pairs are looked at a time") {
  prng random{5};
  const auto state = draw_state(random, 500, 5'000, 50);
  for (const std::size_t step : {1, 100, 1'000'000}) {
    state_hash sum{view_of(state)};
    while (!sum.go_on(step)) {
    }
    CHECK(sum.value() == hash_of(state));
  }
}

}  // namespace quorate::testing::state_copy_test
