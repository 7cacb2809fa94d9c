// SPDX-License-Identifier: BSD-3-Clause
// An edge and an executor, with a log between them that repeats and reorders commands and their results.
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/replica/executor.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::chained_writes_test {

namespace {

constexpr node_id own_node{1};
constexpr std::uint64_t line_count = 3;
constexpr std::uint64_t writes_per_line = 40;

/// Removes a random item, or leaves a copy of it.
template <class Item>
Item draw(std::vector<Item>& items, prng& random) {
  std::swap(items[random.below(items.size())], items.back());
  auto item = items.back();
  if (!random.chance(20))
    items.pop_back();
  return item;
}

/// Each line counts its own key up, so a response shows in which place its write was executed. The mutant's log drops `chained_bit`.
bool keeps_order(std::uint64_t seed, bool has_mutant) {
  prng random{seed};
  lone_role<edge> front{own_node, boot_id{1}};
  tally machine;
  memory_store state;
  executor back{machine, state};
  REQUIRE(!back.load());
  std::vector<command> proposed;
  std::vector<outcome> results;
  std::map<token, std::string> expected;
  auto is_in_order = true;
  const auto collect = [&] {
    for (const auto& one : front.sent<submission>())
      proposed.append_range(one.commands);
    for (const auto& replies : front.sent<client_replies>())
      for (const auto& reply : replies.list)
        is_in_order &= expected.extract(reply.id).mapped() == reply.body.view();
  };
  front.start();
  collect();
  std::array<std::uint64_t, line_count> written{};
  for (std::uint64_t requests = 0; requests < line_count * writes_per_line || !expected.empty();) {
    REQUIRE((expected.empty() || !proposed.empty() || !results.empty()));
    if (const auto line = random.below(line_count); written[line] < writes_per_line && random.chance(20)) {
      client_requests burst;
      for (auto left = random.between(1, 6); left > 0 && written[line] < writes_per_line; --left) {
        const auto key = "k" + std::to_string(line);
        burst.list.push_back(
            {token{++requests}, request_kind::write, key, payload{"+"}, std::chrono::hours{1}});
        burst.list.back().line = line + 1;
        expected[token{requests}] = key + "=" + std::to_string(++written[line]);
      }
      front.on(own_node, burst);
      collect();
    } else if (!proposed.empty() && random.chance(50)) {
      std::vector<command> batch;
      do
        batch.push_back(draw(proposed, random));
      while (!proposed.empty() && random.chance(60));
      for (auto& one : batch)
        one.done_below &= has_mutant ? ~chained_bit : UINT64_MAX;
      results.append_range(
          back.apply(encode_commands(batch).view(), epoch_id{0}, cursor{back.point().next.value + 1}));
    } else if (!results.empty()) {
      front.on(own_node, outcomes{{draw(results, random)}});
      collect();
    }
  }
  return is_in_order;
}

}  // namespace

TEST_CASE("the writes of a line are executed once and in order, however the log reorders them") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed)
    CHECK_MESSAGE(keeps_order(seed, false), seed);
  CHECK(!keeps_order(1, true));
}

}  // namespace quorate::testing::chained_writes_test
