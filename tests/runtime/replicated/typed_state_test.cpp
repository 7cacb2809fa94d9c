// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/state.hpp"

#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

namespace quorate::testing::typed_state_test {

namespace {

struct actor_rows {
  /// Moves the pending writes into the store, so that later reads see both layers.
  void flush() {
    store_batch writes;
    pending.keep(writes);
    REQUIRE(!stored.write(writes, log_index{++flushes}));
  }

  std::uint32_t level = UINT32_MAX;
  memory_store stored = {};
  batch_state pending{&stored, level};
  handler_call call{"shop", {}, {}, pending, &pending};
  quorate::state typed{call};
  std::uint64_t flushes = 0;
};

template <class Key, class Matches>
std::vector<std::pair<Key, int>> expected_scan(const std::map<Key, int>& model,
                                               const scan_options<Key>& options, Matches matches) {
  std::vector<std::pair<Key, int>> found;
  for (const auto& [key, value] : model)
    if (matches(key) && (!options.from || key >= *options.from) && (!options.to || key < *options.to))
      found.emplace_back(key, value);
  if (options.reverse)
    std::ranges::reverse(found);
  found.resize(std::min(found.size(), options.limit));
  return found;
}

/// Applies random operations to a map of the state and to a std::map.
template <class Key>
void compare_with_model(Key (*random_key)(prng&)) {
  actor_rows rows;
  prng random{7};
  auto map = rows.typed.map<Key, int>("m");
  rows.typed.map<Key, int>("").put(random_key(random), -1);
  rows.typed.map<Key, int>("m2").put(random_key(random), -1);
  std::map<Key, int> model;
  for (int step = 0; step < 600; ++step) {
    const auto key = random_key(random);
    const auto other = random_key(random);
    if (random.chance(70)) {
      map.put(key, model[key] = step);
    } else if (random.chance(85)) {
      map.erase(key);
      model.erase(key);
    } else {
      map.erase_range(key, other);
      std::erase_if(model, [&](const auto& entry) { return entry.first >= key && entry.first < other; });
    }
    if (random.chance(10))
      rows.flush();
    REQUIRE(map.contains(other) == model.contains(other));
    REQUIRE(map.get_or(other, -2) == (model.contains(other) ? model[other] : -2));
    scan_options<Key> options{.limit = random.chance(50) ? random.below(4) : SIZE_MAX,
                              .reverse = random.chance(50)};
    if (random.chance(50))
      options.from = random_key(random);
    if (random.chance(50))
      options.to = random_key(random);
    REQUIRE((map.scan(options) == expected_scan(model, options, [](const Key&) { return true; })));
    if constexpr (std::same_as<Key, std::string>)
      REQUIRE((map.scan_prefix(other, options) ==
               expected_scan(model, options, [&](const Key& k) { return k.starts_with(other); })));
    else if constexpr (detail::composite_key<Key>)
      REQUIRE((map.scan_prefix(other.first, options) ==
               expected_scan(model, options, [&](const Key& k) { return k.first == other.first; })));
  }
  CHECK(!map.empty());
  map.clear();
  CHECK(map.empty());
  CHECK(rows.typed.map<Key, int>("").scan().size() == 1);
  CHECK(rows.typed.map<Key, int>("m2").scan().size() == 1);
}

std::string random_text(prng& random) {
  std::string text;
  for (auto size = random.below(4); size > 0; --size)
    text.push_back("\0\1a\xff"[random.below(4)]);
  return text;
}

std::int64_t random_integer(prng& random) {
  constexpr std::int64_t around[] = {INT64_MIN + 2, -256, 0, 256, 65'536, INT64_MAX - 2};
  return around[random.below(6)] + (static_cast<std::int64_t>(random.below(5)) - 2);
}

}  // namespace

TEST_CASE("a typed map behaves like std::map") {
  compare_with_model(random_text);
  compare_with_model(random_integer);
  compare_with_model(+[](prng& random) { return std::pair{random_text(random), random_integer(random)}; });
}

TEST_CASE("typed values, maps and actors do not share names") {
  actor_rows rows;
  auto total = rows.typed.value<int>("x");
  CHECK(total.get_or(4) == 4);
  total.put(9);
  CHECK(std::as_const(rows.typed).value<int>("x").get() == 9);
  CHECK(rows.typed.map<std::string, int>("x").empty());
  const handler_call neighbour{"shop2", {}, {}, rows.pending};
  CHECK(!quorate::state{neighbour}.value<int>("x").has_value());
  total.erase();
  CHECK(!total.has_value());
}

TEST_CASE("without a recorded type, a map's integer types can be widened, and other changes are errors") {
  enum class colour : std::uint8_t { none, red = 3 };
  actor_rows rows{.level = 9};
  rows.typed.map<colour, std::int16_t>("m").put(colour::red, -5);
  CHECK(rows.typed.map<std::int64_t, std::int64_t>("m").get(3) == -5);
  CHECK(rows.typed.map<colour, int>("m").scan().at(0).first == colour::red);
  CHECK_THROWS_WITH(
      (void)(rows.typed.map<int, double>("m").get(3)),
      R"(the data in "m" of the actor "shop" does not have the requested type, in the entry 3)");
  CHECK_THROWS_AS((void)(rows.typed.map<std::string, int>("m").scan()), std::runtime_error);
  CHECK_THROWS_AS((void)(rows.typed.map<bool, int>("m").scan()), std::runtime_error);
  CHECK_THROWS_AS((rows.typed.map<std::string, int>("s").put(std::string(4000, 'k'), 1)), rejection);
}

}  // namespace quorate::testing::typed_state_test
