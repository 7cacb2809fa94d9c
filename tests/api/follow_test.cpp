// SPDX-License-Identifier: BSD-3-Clause
// Following the events of one entity.
#include "tests/api/effects_bank.hpp"

#include <deque>

namespace api_test::effects {

namespace {

void credit_account(branch& b, const std::string& account, std::int64_t amount) {
  REQUIRE(b.cluster.call(b.accounts, Transfer{"payer", account, amount}));
  b.cluster.run_for(1s);
}

std::vector<std::int64_t> amounts_followed(const listener& one) {
  std::vector<std::int64_t> amounts;
  for (const auto& [credit, info] : *one.seen)
    amounts.push_back(credit.amount);
  CHECK(*one.end == "");
  return amounts;
}

}  // namespace

TEST_CASE("a follower gets one key's events from the next, the oldest or a given position on") {
  branch b;
  for (const auto amount : {1, 2})
    for (const auto* account : {"b", "c"})
      credit_account(b, account, amount);
  const listener next{b};
  const listener oldest{b};
  const listener resumed{b};
  REQUIRE((b.cluster.follow<bank, Credit>("bank", "b", next.actor)));
  REQUIRE((b.cluster.follow<bank, Credit>("bank", "b", oldest.actor, {.from = 0})));
  REQUIRE(b.cluster.run_until([&] { return oldest.seen->size() == 2; }));
  const auto from = oldest.seen->front().second.position + 1;
  REQUIRE((b.cluster.follow<bank, Credit>("bank", "b", resumed.actor, {.from = from})));
  credit_account(b, "c", 9);
  credit_account(b, "b", 3);
  CHECK(amounts_followed(next) == std::vector<std::int64_t>{3});
  CHECK(amounts_followed(oldest) == std::vector<std::int64_t>{1, 2, 3});
  CHECK(amounts_followed(resumed) == std::vector<std::int64_t>{2, 3});

  const auto unknown = b.cluster.follow<bank, Credit>("bnak", "b", next.actor);
  REQUIRE(!unknown);
  CHECK(mentions(quorate::error_message(unknown.error()), "no actor \"bnak\""));
}

TEST_CASE("many followers get each of their events once while nodes crash") {
  branch b;
  const auto account = [](std::size_t number) { return "k" + std::to_string(number); };
  std::deque<listener> followers;
  while (followers.size() < 32) {
    const auto key = account(followers.size());
    REQUIRE((b.cluster.follow<bank, Credit>("bank", key, followers.emplace_back(b).actor)));
  }
  for (auto node = 1; node <= 3; ++node) {
    for (std::size_t i = 0; i < followers.size(); ++i) {
      if (i == 16)
        b.cluster.crash(node);
      b.cluster.request(b.accounts, Transfer{"payer", account(i), node});
      b.cluster.run_for(20ms);
    }
    b.cluster.run_for(10s);
    b.cluster.restart(node);
    b.cluster.run_for(5s);
  }
  for (const auto& one : followers)
    CHECK(amounts_followed(one) == std::vector<std::int64_t>{1, 2, 3});
}

}  // namespace api_test::effects
