// SPDX-License-Identifier: BSD-3-Clause
// How administrators list and repair the stored timers and messages of replicated actors.
#include "runtime/framework/effects/effect_admin.hpp"

#include "actors/prng.hpp"
#include "actors/probe_view.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

#include <deque>

namespace quorate::testing::effect_admin_test {

using effect_wire::Repair;
using effect_wire::Selection;

struct group {
  explicit group(std::uint32_t level = actor_lifecycle_level) : rows{&nothing, level} {
    tables.head().set_source(1);
  }

  void add_dead(const std::string& actor) {
    effect_wire::Letter letter;
    letter.mutable_to()->set_actor(actor);
    tables.add_dead_letter(letter);
  }

  std::vector<std::uint64_t> dead_numbers(std::uint32_t page_size) {
    tables.save();
    effect_wire::Inspection wanted;
    wanted.mutable_of()->set_table(Selection::DEAD_LETTERS);
    wanted.set_limit(page_size);
    for (std::vector<std::uint64_t> numbers;;) {
      const auto page = list_effects(rows, wanted);
      for (const auto& letter : page.letters())
        numbers.push_back(letter.number());
      if (!page.has_next())
        return numbers;
      wanted.set_from(page.next());
    }
  }

  probe_view nothing;
  batch_state rows;
  effect_tables tables{rows};
};

TEST_CASE("dead letters are listed and counted like a set, whichever are deleted") {
  group one;
  prng random{5};
  std::vector<std::uint64_t> expected;
  for (auto step = 0; step < 600; ++step) {
    if (random.chance(40)) {
      expected.push_back(one.tables.head().dead_next());
      one.add_dead("a");
    } else {
      Repair repair;
      repair.mutable_of()->set_table(Selection::DEAD_LETTERS);
      repair.set_from(random.below(one.tables.head().dead_next() + 1));
      repair.set_before(repair.from() + random.below(6));
      const auto erased = std::erase_if(
          expected, [&](auto number) { return number >= repair.from() && number < repair.before(); });
      CHECK(repair_effects(one.rows, one.tables, repair, 1).count() == erased);
    }
    REQUIRE(one.dead_numbers(7) == expected);
    CHECK(dead_letters_in(one.tables.head()) == expected.size());
    CHECK(read_dead_letters(one.rows).letters_size() == std::ssize(expected));
  }
}

TEST_CASE("the inbox is a queue, whichever letters are deleted") {
  group one;
  prng random{7};
  std::deque<std::uint64_t> expected;
  for (auto step = 0; step < 2'000; ++step) {
    const auto& head = one.tables.head();
    if (random.chance(55)) {
      expected.push_back(head.inbox_next());
      one.tables.post({}, true);
    } else if (random.chance(50)) {
      const auto taken = one.tables.take_local_letter();
      REQUIRE(taken.has_value() == !expected.empty());
      if (taken) {
        CHECK(taken->number() == expected.front());
        expected.pop_front();
      }
    } else {
      Repair repair;
      repair.mutable_of()->set_table(Selection::INBOX);
      repair.set_from(random.between(head.inbox_first(), head.inbox_next()));
      repair.set_before(repair.from() + random.below(5));
      const auto erased = std::erase_if(
          expected, [&](auto number) { return number >= repair.from() && number < repair.before(); });
      CHECK(repair_effects(one.rows, one.tables, repair, 1).count() == erased);
    }
    CHECK(head.letters() == expected.size());
    CHECK((head.letter_bytes() == 0) == expected.empty());
  }
}

TEST_CASE("only a consumer at the oldest event of a full table blocks publishing") {
  effect_wire::Head head;
  head.set_event_erased(5);
  CHECK(!blocks_publishing(head, 5));
  head.set_events(event_retention{}.events_max);
  CHECK(blocks_publishing(head, 5));
  CHECK(!blocks_publishing(head, 6));
}

TEST_CASE("retrying all dead letters of an actor ends, although they fail again") {
  auto level = actor_lifecycle_level;
  SUBCASE("all are kept") {}
  SUBCASE("level 6 drops the oldest") {
    level = actor_effects_level;
  }
  group one{level};
  for (std::uint64_t i = 0; i < limits::dead_letters_max + 10; ++i)
    one.add_dead(i % 2 == 0 ? "a" : "b");
  Repair repair;
  repair.set_action(Repair::RETRY);
  repair.mutable_of()->set_table(Selection::DEAD_LETTERS);
  repair.mutable_of()->set_actor("a");
  std::uint64_t retried = 0;
  for (auto has_more = true; has_more;) {
    const auto result = repair_effects(one.rows, one.tables, repair, 1);
    CHECK(result.count() <= limits::inspected_rows_max);
    for (; const auto letter = one.tables.take_local_letter(); ++retried)
      one.add_dead(letter->to().actor());
    has_more = result.has_next();
    repair.set_from(result.next());
    repair.set_before(result.before());
  }
  CHECK(retried == limits::dead_letters_max / 2 + (level == actor_lifecycle_level ? 5 : 0));
  CHECK(one.dead_numbers(1'000).size() == dead_letters_in(one.tables.head()));
}

TEST_CASE("a failed timer can be cancelled or replaced, also after a retry") {
  for (const auto level : {actor_effects_level, actor_lifecycle_level})
    for (const std::string action : {"cancel", "clear", "replace", "retry"}) {
      INFO(action, " at level ", level);
      group one{level};
      effect_wire::Letter timer;
      timer.mutable_to()->set_actor("a");
      timer.set_timer("expiry");
      one.tables.add_dead_letter(timer);
      Repair retry;
      retry.set_action(Repair::RETRY);
      retry.mutable_of()->set_table(Selection::DEAD_LETTERS);
      if (action == "retry")
        CHECK(repair_effects(one.rows, one.tables, retry, 1).count() == 1);
      if (action == "clear")
        one.tables.cancel_all(timer.to());
      else if (action == "replace")
        one.tables.schedule(timer);
      else
        CHECK(one.tables.cancel(timer.to(), "expiry") == (level == actor_lifecycle_level));
      const auto& head = one.tables.head();
      CHECK(head.timers() == (action == "replace" ? 1 : 0));
      CHECK(dead_letters_in(head) + head.letters() == (level == actor_lifecycle_level ? 0 : 1));
    }
}

TEST_CASE("a failed timer is listed only as a dead letter, and its deletion frees its name") {
  group one;
  effect_wire::Letter timer;
  timer.mutable_to()->set_actor("a");
  timer.set_timer("pending");
  one.tables.schedule(timer);
  one.tables.add_dead_letter(timer);  // as a retry from level 6 can
  timer.set_timer("failed");
  one.tables.add_dead_letter(timer);
  one.tables.save();
  effect_wire::Inspection wanted;
  wanted.mutable_of()->set_actor("a");
  wanted.set_limit(10);
  CHECK(list_effects(one.rows, wanted).letters_size() == 1);
  CHECK(!one.tables.erase_dead_letter(0));
  CHECK(one.tables.erase_dead_letter(1));
  CHECK(!one.tables.cancel(timer.to(), "failed"));
  CHECK(one.tables.cancel(timer.to(), "pending"));
}

TEST_CASE("a reset of the time also ends the leases that were taken in the future") {
  group one;
  const auto claim = [&](std::uint64_t holder) {
    effect_wire::Request::Consume request;
    request.set_holder(holder);
    return std::get<effect_wire::Grant>(event_table{one.rows, one.tables.head()}.consume(request));
  };
  one.tables.advance_time(9'000'000);
  CHECK(claim(1).epoch() != 0);
  Repair reset;
  reset.set_action(Repair::RESET_TIME);
  CHECK(repair_effects(one.rows, one.tables, reset, 1'000).count() == 1);
  CHECK(one.tables.head().now_ms() == 1'000);
  CHECK(claim(2).wait_ms() == 10'000);
  CHECK(repair_effects(one.rows, one.tables, reset, 1'000).count() == 0);
}

}  // namespace quorate::testing::effect_admin_test
